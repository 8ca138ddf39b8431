package cli

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/topicrestore"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

const lostPath, lostConfig = "/brokers/topics/a.b", "/config/topics/a.b"

// lostTopic is a cluster with the topic a.b on brokers 1 and 2, and a snapshot of it.
type lostTopic struct {
	*toolCluster
	snapshot, restore string
	records           int
}

func startLostTopic(t *testing.T) *lostTopic {
	t.Parallel()
	c := &lostTopic{toolCluster: &toolCluster{Cluster: zktest.StartCluster(t, zktest.Release("3.9"), longSessions, noRebalance), t: t, way: "--zookeeper"}}
	c.want("topics create --topic a.b --replica-assignment 1:2 --config retention.ms=7000000", 0, "created")
	c.settle("topics describe", `a.b +0 +1 `)
	c.produce()
	c.snapshot = filepath.Join(t.TempDir(), "old.jsonl")
	c.want("snapshot save "+c.snapshot, 0, "")
	c.restore = "recover topic a.b --timeout 2m --from " + c.snapshot
	return c
}

func (c *lostTopic) lose() { c.want("zk delete -R --force "+lostPath, 0, "") }

func (c *lostTopic) produce() {
	c.t.Helper()
	client := c.Client(c.t, "", kgo.RecordDeliveryTimeout(time.Minute), kgo.MetadataMinAge(10*time.Millisecond), kgo.UnknownTopicRetries(-1))
	defer client.Close()
	if err := client.ProduceSync(c.t.Context(), &kgo.Record{Topic: "a.b"}).FirstErr(); err != nil {
		c.t.Fatal(err)
	}
	c.records++
}

// wantAllRecords writes one more record, which must follow all that were acknowledged.
func (c *lostTopic) wantAllRecords() {
	c.t.Helper()
	c.produce()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	client := c.Client(c.t, "", kgo.ConsumeTopics("a.b"))
	defer client.Close()
	for got := 0; got < c.records; got += client.PollFetches(ctx).NumRecords() {
		if ctx.Err() != nil {
			c.t.Fatalf("read %d of %d records", got, c.records)
		}
	}
}

func (c *lostTopic) kill(id kafka.BrokerID) {
	c.t.Helper()
	c.do(c.Kill(c.t.Context(), id))
	c.do(c.Await(c.t.Context(), func() bool { return !c.Registered(id) }))
}

func (c *lostTopic) start(id kafka.BrokerID) {
	c.t.Helper()
	c.do(c.Restart(c.t.Context(), id))
	if c.ZooKeeper.Exists(lostPath) {
		c.want(fmt.Sprint("wait --timeout 1m --broker ", id), 0, "")
		return
	}
	// "wait" would not return while brokers serve a topic that ZooKeeper lacks.
	testenv.Eventually(c.t, "the broker has heard from the controller", func() bool {
		state, err := c.Fault(c.t.Context(), zktest.FaultRequest{Broker: id, Op: "status"})
		return err == nil && state.Registered && state.ControllerEpoch > 0
	})
}

func (c *lostTopic) do(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func TestRecoverTopicFromAnOutdatedSnapshot(t *testing.T) {
	c := startLostTopic(t)
	c.stdin = `{"version":1,"partitions":[{"topic":"a.b","partition":0,"replicas":[1,3]}]}`
	c.want("reassign execute -", 0, "")
	c.settle("topics describe", `a.b +0 +1 .*1,3 +1,3`)
	c.want("topics alter --topic a.b --partitions 2 --replica-assignment 1:3,2:3", 0, "")
	c.kill(1) // the snapshot's leader falls behind
	c.settle("topics describe", `a.b +0 +3 .*\na.b +1 +2 `)
	for range 4 {
		c.produce()
	}
	c.lose()
	c.want("zk delete --force "+lostConfig, 0, "")
	before := c.tree()
	c.want(c.restore+" --dry-run", 0, `(?s)until started: broker 1.*older than 117 min.*topics alter a.b --unset cleanup.policy --set retention.ms=7000000 --unset retention.bytes --zookeeper .*a.b-0 with replicas \[1 3\] and leader 3\n.*a.b-1 with replicas \[2 3\] and leader 2`)
	if c.tree() != before {
		t.Error("the dry run has changed znodes")
	}
	c.start(1)
	c.want(c.restore, 0, "a.b-0  restored\na.b-1  restored")
	c.want("zk get --raw "+lostConfig, 0, `"retention.ms":"-1"`)
	c.want("wait --timeout 1m", 0, "")
	c.kill(3)
	c.settle("topics describe", `a.b +0 +1 `)
	c.wantAllRecords()
}

func TestRecoverTopicAfterItsLeaderRestarted(t *testing.T) {
	c := startLostTopic(t)
	c.want("topics alter --topic a.b --config retention.ms=9000000", 0, "")
	for range 2 { // the second restore must exceed the epochs and versions of the first
		leader := c.Leader("a.b", 0)
		c.lose()
		c.kill(leader)
		c.start(leader)
		c.want(c.restore, 0, "(?s)restored.*are kept")
		if c.Leader("a.b", 0) == leader {
			t.Errorf("broker %d leads, although it may have lost what was not flushed", leader)
		}
		c.want("wait --timeout 1m", 0, "")
		c.wantAllRecords()
		c.settle("topics describe", "")
	}
	c.want("zk get --raw "+lostConfig, 0, "9000000")
}

func TestRecoverTopicDefersCompaction(t *testing.T) {
	c := startLostTopic(t)
	c.want("zk set --force "+lostConfig+` {"version":1,"config":{"cleanup.policy":"compact","remote.storage.enable":"true"}}`, 0, "")
	c.want("snapshot save "+c.snapshot, 0, "")
	for _, test := range []struct{ flag, note, policy string }{
		{"", "last record of each key.*topics alter a.b --set cleanup.policy=compact --unset retention.ms --unset retention.bytes", "delete"},
		{" --restore-retention", "apply at once", "compact"},
	} {
		c.lose()
		c.want("zk delete --force "+lostConfig, 0, "")
		c.want(c.restore+" --tiered-storage on", 4, "would not start again")
		c.want(c.restore+test.flag, 0, "(?s)Tiered storage is off.*"+test.note)
		if got := c.ZooKeeper.Data(lostConfig); !strings.Contains(got, `"cleanup.policy":"`+test.policy) || strings.Contains(got, kafka.RemoteStorage) {
			t.Errorf("%q: the settings are %s", test.flag, got)
		}
		c.want("wait --timeout 1m", 0, "")
	}
}

func TestRecoverTopicBesideAnEmptyMigrationNode(t *testing.T) {
	c := startLostTopic(t)
	c.lose()
	c.want("zk create --force /migration", 0, "")
	c.want(c.restore, 0, "(?s)restored.*zookeeper-security-migration.sh.*zk delete /migration")
}

func TestRecoverTopicLargerThanOneTransaction(t *testing.T) {
	c := startLostTopic(t)
	c.want("topics alter --topic a.b --partitions 12", 0, "")
	c.settle("topics describe", `a.b +11 +\d `)
	c.lose()
	c.want(c.restore, 0, "a.b-11 +restored")
	c.wantAllRecords()
}

func TestRecoverTopicWaitsForTheLastReplicaInSync(t *testing.T) {
	c := startLostTopic(t)
	c.kill(1)
	c.settle("topics describe", `a.b +0 +2 `)
	c.produce()
	c.lose()
	c.kill(2)
	c.start(1)
	c.want(c.restore, 4, "only in-sync replica is on broker 2, which is down")
	c.start(2)
	c.want(c.restore, 0, "restored")
	c.wantAllRecords()
}

func TestRecoverTopicReportsABrokerThatIgnoresTheState(t *testing.T) {
	c := startLostTopic(t)
	const state = lostPath + "/partitions/0/state"
	data := c.ZooKeeper.Data(state)
	c.want("zk delete --force "+state, 0, "")
	c.want("zk create --at-version 3000 "+state+" "+data, 0, "")
	c.kill(2)
	c.settle("topics describe", `a.b +0 +1 .*1,2 +1( |$)`)
	c.lose()
	committed := make(chan struct{})
	apply, epoch := c.prepare(&interfering{answered: func(w zkpaths.Write) {
		if w.Path == lostConfig {
			close(committed)
		}
	}}), c.ControllerEpoch()
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	outcome := make(chan string, 1)
	go func() { outcome <- fmt.Sprintln(apply(ctx)) }()
	// Others can see the commit before its answer is read. To give up then would leave the outcome unknown.
	select {
	case <-committed:
	case got := <-outcome:
		t.Fatal(got)
	}
	c.do(c.Await(ctx, func() bool { return c.ControllerEpoch() > epoch }))
	c.settle("topics describe", `a.b +0 +1 `)
	giveUp()
	if got := <-outcome; !strings.Contains(got, "broker 1 has not taken the new state") {
		t.Fatal(got)
	}
	c.kill(1)
	c.start(1)
	c.wantAllRecords()
}

func TestRecoverTopicRefuses(t *testing.T) {
	t.Parallel()
	restart := func(c *lostTopic, ids ...kafka.BrokerID) {
		c.lose()
		for _, id := range ids {
			c.kill(id)
			c.start(id)
		}
	}
	deleteTopic := func(c *lostTopic) {
		c.want("topics delete --topic a.b", 0, "")
		c.settle("status -o json", `(?s)"topics": 0.*"deletions": \[\]`)
	}
	for want, cause := range map[string]func(*lostTopic){
		"a topic a.b exists":       func(*lostTopic) {},
		"no usable topic other":    func(c *lostTopic) { c.restore = strings.Replace(c.restore, "a.b", "other", 1) },
		"cannot bring them back":   deleteTopic,
		"snapshot is of the clust": func(c *lostTopic) { c.lose(); c.want(`zk set --force /cluster/id {"version":"1","id":"other"}`, 0, "") },
		"more than a topic":        func(c *lostTopic) { c.lose(); c.want("zk delete --force /cluster/id", 0, "") },
		"migration to KRaft": func(c *lostTopic) {
			c.lose()
			c.want("zk create --force /migration "+string(krafttest.Unclaimed()), 0, "")
		},
		"topic a_b has taken":   func(c *lostTopic) { c.lose(); c.want("topics create --topic a_b", 0, "") },
		"remembers who led":     func(c *lostTopic) { restart(c, 1, 2, 3) },
		"no running replica is": func(c *lostTopic) { restart(c, 1, 2) },
		"may have missed an elect": func(c *lostTopic) {
			for id := range kafka.BrokerID(3) {
				c.kill(id + 1)
				c.start(id + 1)
			}
			c.settle("topics describe", "")
			restart(c, 1)
		},
		"would delete the restored": func(c *lostTopic) {
			c.lose()
			c.want("zk set --force /controller "+`{"version":1,"brokerid":77,"timestamp":"1"}`, 0, "") // nobody acts on the marker
			c.want("zk create --force "+zkpaths.DeleteTopicPath("a.b"), 0, "")
		},
		"neither ZooKeeper nor": func(c *lostTopic) {
			c.want("zk delete --force "+lostConfig, 0, "")
			c.want("snapshot save "+c.snapshot, 0, "")
			c.lose()
		},
		"but the snapshot at 7": func(c *lostTopic) {
			c.want("zk set --force "+lostPath+`/partitions/0/state {"version":1,"controller_epoch":1,"leader":2,"leader_epoch":7,"isr":[2]}`, 0, "")
			c.want("snapshot save "+c.snapshot, 0, "")
			c.lose()
		},
		"broker 1 is registered": func(c *lostTopic) { c.lose(); c.do(c.Crash(c.t.Context(), 1)) },
		"by the id": func(c *lostTopic) {
			deleteTopic(c)
			c.want("topics create --topic a.b", 0, "")
			c.settle("topics describe", `a.b +0 +\d `)
			c.lose()
		},
		"created after the snapshot": func(c *lostTopic) {
			c.lose()
			c.want("zk delete --force "+lostConfig, 0, "")
			c.want("zk create "+lostConfig+` {"version":1,"config":{}}`, 0, "")
		},
	} {
		t.Run(want, func(t *testing.T) {
			c := startLostTopic(t)
			cause(c)
			before := c.ZooKeeper.Dump(lostPath)
			c.want(c.restore, 4, want)
			if c.ZooKeeper.Dump(lostPath) != before {
				t.Error("the topic's znodes have changed")
			}
		})
	}
}

func TestRecoverTopicUsage(t *testing.T) {
	c := startLostTopic(t)
	c.want("recover topic a.b", 2, "give --from")
	c.want("recover topic a/b --from "+c.snapshot, 2, "topic name has the character")
	c.want("recover topic a.b --from "+c.snapshot+".missing", 2, "--from: ")
	c.way = "--bootstrap-server"
	c.want(c.restore, 2, "give --zookeeper")
}

// interfering makes a write of its own before one of the transactions, and reports the writes that were answered.
type interfering struct {
	adminzk.Store
	before   func(zkpaths.Write) bool
	write    *zkpaths.Write
	answered func(zkpaths.Write)
}

func (z *interfering) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	for _, w := range writes {
		if z.write != nil && z.before(w) {
			if _, err := z.Store.Transact(ctx, []zkpaths.Write{*z.write}); err != nil {
				return nil, err
			}
			z.write = nil
		}
	}
	outcomes, err := z.Store.Transact(ctx, writes)
	if err == nil && z.answered != nil {
		for _, w := range writes {
			z.answered(w)
		}
	}
	return outcomes, err
}

// prepare plans the restore as the command does, and returns the rest of it.
func (c *lostTopic) prepare(z *interfering) func(context.Context) ([]clusteradmin.Result, error) {
	ctx := c.t.Context()
	session, err := zkstore.Dial(ctx, zkstore.Options{Servers: []string{c.ZooKeeper.Connect()}}, func(zkpaths.Notice) {})
	c.do(err)
	c.t.Cleanup(func() { _ = session.Close(context.WithoutCancel(ctx)) })
	tree, _, err := snapshot.Open(c.snapshot)
	c.do(err)
	r := topicrestore.Restore{Topic: "a.b", Probe: brokermeta.Client{Probe: true, Timeout: time.Minute}}
	r.Snapshot, err = zkmeta.Read(ctx, tree)
	c.do(err)
	z.Store = session
	admin := clusteradmin.ByZnode{Store: z}
	change, err := r.Prepare(ctx, admin)
	c.do(err)
	return func(ctx context.Context) ([]clusteradmin.Result, error) { return change.Apply(ctx, admin) }
}

func TestRecoverTopicMeetsAnotherWriter(t *testing.T) {
	t.Parallel()
	claim := func(w zkpaths.Write) bool { return w.Path == lostPath }
	commit := func(w zkpaths.Write) bool { return w.Path == lostConfig }
	other := []byte(`{"version":2,"partitions":{"0":[9]}}`)
	marker := zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.DeleteTopicPath("a.b")}
	for name, test := range map[string]struct {
		before func(zkpaths.Write) bool
		write  zkpaths.Write
		want   string
		resume bool
	}{
		"the name is taken":     {claim, zkpaths.Write{Op: zkpaths.Create, Path: lostPath, Data: other}, lostPath, false},
		"a deletion is pending": {commit, marker, "refused a write", false},
		"a twin is created":     {claim, zkpaths.Write{Op: zkpaths.Create, Path: "/brokers/topics/a_b", Data: other}, "a_b has taken", false},
		"the settings change":   {commit, zkpaths.Write{Op: zkpaths.Set, Path: lostConfig, Data: zkpaths.EncodeConfig(nil)}, lostConfig, true},
	} {
		t.Run(name, func(t *testing.T) {
			c := startLostTopic(t)
			c.lose()
			c.want("zk delete /controller", 0, "")
			apply := c.prepare(&interfering{before: test.before, write: &test.write})
			if _, err := apply(t.Context()); err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(c.ZooKeeper.Data(lostPath), "[1,2]") {
				t.Fatalf("error %v, want %q; the topic is %s", err, test.want, c.ZooKeeper.Data(lostPath))
			}
			if test.resume {
				c.want(c.restore, 0, "restored")
				c.wantAllRecords()
			}
		})
	}
}

// If the command deleted /controller, a broker could win, and it has no guard against lost disks.
func TestRecoverTopicLeavesTheRoleToRun(t *testing.T) {
	for name, flags := range map[string][]string{"unregistered": nil, "registered": {"--register"}} {
		t.Run(name, func(t *testing.T) {
			c := startLostTopic(t)
			takeOver := func(id string) {
				args := []string{"run", "--take-over", "--zookeeper", c.ZooKeeper.Connect(), "--broker-id", id, "--listener", "PLAINTEXT://127.0.0.1:0"}
				testenv.Start(t, "run", exec.Command(installed(t), append(args, flags...)...)).AwaitMatch(`msg=(ready)`)
			}
			takeOver("1000")
			c.lose()
			epoch := c.ControllerEpoch()
			c.want(c.restore+" --dry-run", 0, "--take-over")
			c.want(c.restore, 5, "restored, but not in use yet.*--take-over")
			c.want(c.restore, 4, "never overwritten.*--take-over")
			if c.ControllerEpoch() != epoch || !c.ZooKeeper.Exists(zkpaths.Controller) {
				t.Fatal("the command has ended the controller's term")
			}
			takeOver("1001")
			c.want("wait --timeout 1m", 0, "")
			c.wantAllRecords()
		})
	}
}
