package nodes

import (
	"cmp"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// uncleanLevels has the value of unclean.leader.election.enable in each place: "true", "false" or "".
type uncleanLevels struct {
	topic, broker1, broker2, cluster, file1, file2, given string

	release string // of the brokers; the default is 3.9
}

// allow is the rule as docs/running.md states it.
func (l uncleanLevels) allow() bool {
	on := func(values ...string) bool { return cmp.Or(values...) == "true" }
	switch {
	case l.topic != "":
		return on(l.topic)
	case l.given != "":
		return on(l.cluster, l.given) && l.broker1 != "false" && l.broker2 != "false"
	}
	return on(l.broker1, l.cluster, l.file1) && on(l.broker2, l.cluster, l.file2)
}

// uncleanRig has a partition with 40 acknowledged records on broker 2, of which broker 1 has 10.
type uncleanRig struct {
	runRig
	levels     uncleanLevels
	dirs       [3]string // by broker
	stop       [3]func()
	controller runningController
}

var uncleanPartition = kafka.TopicPartition{Topic: "t"}

// withUncleanRig calls test when both brokers are down, and no dynamic value is set yet.
func withUncleanRig(t *testing.T, l uncleanLevels, test func(*uncleanRig)) {
	withRunRig(t, func(run runRig) {
		r := &uncleanRig{runRig: run, levels: l, dirs: [3]string{1: run.TempDir(), 2: run.TempDir()}}
		r.start(1, l.file1)
		r.start(2, l.file2)
		r.startRun()
		r.untilReady(r.controller, 2)
		must(r.send(r.controller, &kmsg.CreateTopicsRequest{Version: 2, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{{
			Topic: "t", NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{2, 1}}}}}}))
		r.produce(10)
		r.stop[1]()
		r.produce(30)
		r.stop[2]()
		synctest.Wait()
		test(r)
	})
}

func (r *uncleanRig) start(id kafka.BrokerID, file string) {
	r.stop[id] = r.startBroker(id, cmp.Or(r.levels.release, "3.9"), brokerport.Settings{setting.UncleanKey: file}, func(o *brokernode.BrokersOptions) {
		p := &o.Brokers[0]
		p.LikeReal, p.LogDirs, p.Broker.ControlledShutdown.Disabled = true, []string{r.dirs[id]}, true
		p.KeepRecords()
	})
	synctest.Wait()
}

func (r *uncleanRig) startRun() {
	r.controller = r.startController(900, func(o *controllernode.ControllerOptions) {
		if given := r.levels.given; given != "" {
			o.Settings, o.Rules.UncleanElection = brokerport.Settings{setting.UncleanKey: given}, given == "true"
		}
	})
}

func (r *uncleanRig) addressOf(id kafka.BrokerID) string {
	return nodenet.Address(must(zkpaths.DecodeBroker(id, r.node(zkpaths.BrokerPath(id)).Data)).Endpoints[0])
}

func (r *uncleanRig) produce(n int) {
	synctest.Wait()
	client := must(kgo.NewClient(kgo.SeedBrokers(r.addressOf(2)), kgo.Dialer(r.net.Dial), kgo.DefaultProduceTopic("t"), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchCompression(kgo.NoCompression())))
	defer client.Close()
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = kgo.StringRecord("record")
	}
	r.check(client.ProduceSync(r.ctx, records...).FirstErr())
}

// storeLevels writes the dynamic values. It leaves out the notifications, as if they were still on their way.
func (r *uncleanRig) storeLevels() {
	l := r.levels
	r.write(zkpaths.Set, zkpaths.TopicConfigPath("t"), string(zkpaths.EncodeConfig(uncleanConfig(l.topic))))
	for path, value := range map[string]string{zkpaths.BrokerConfigPath(1): l.broker1, zkpaths.BrokerConfigPath(2): l.broker2, adminzk.AllBrokers: l.cluster} {
		if value != "" {
			r.write(zkpaths.Create, path, string(zkpaths.EncodeConfig(uncleanConfig(value))))
		}
	}
}

func uncleanConfig(value string) map[string]string {
	if value == "" {
		return nil
	}
	return map[string]string{setting.UncleanKey: value}
}

// alter sets or removes a dynamic value as kafka-configs.sh does. No time passes.
func (r *uncleanRig) alter(path, value string) {
	r.check(adminzk.AlterConfigs(r.ctx, r.zk, adminzk.Edit{Path: path, Change: func(map[string]string) (map[string]string, error) { return uncleanConfig(value), nil }}))
	synctest.Wait()
}

func (r *uncleanRig) state() kafka.Leadership {
	n := r.node(zkpaths.PartitionStatePath(uncleanPartition))
	return must(zkpaths.DecodePartitionState(uncleanPartition, n.Data, n.Stat.Version))
}

// expect checks whether broker 1 has been elected, brings broker 2 back, and counts the records.
func (r *uncleanRig) expect(elected bool) {
	r.Helper()
	leader, records := kafka.NoLeader, int64(40)
	if elected {
		leader, records = 1, 10
	}
	if got := r.state().Leader; got != leader {
		r.Errorf("while broker 2 is down, the leader is %d, want %d", got, leader)
	}
	r.start(2, r.levels.file2)
	r.until("both replicas are in sync", func() bool { return len(r.state().ISR) == 2 })
	resp := must(r.request(r.addressOf(r.state().Leader), nil, &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: -1,
		Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1}}}}}))
	if got := resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset; got != records {
		r.Errorf("%d of 40 acknowledged records are left, want %d", got, records)
	}
}

func TestUncleanElectionsAtAllLevels(t *testing.T) {
	t.Parallel()
	values := []string{"true", "false", ""}
	const combinations = 3 * 3 * 3 * 3 * 3 * 2 * 2 * 2
	for i := range combinations {
		rest := i
		pick := func(n int) (value string) {
			value, rest = values[rest%n], rest/n
			return value
		}
		l := uncleanLevels{broker1: pick(3), broker2: pick(3), cluster: pick(3), given: pick(3), topic: pick(3), file1: pick(2), file2: pick(2)}
		restarted := pick(2) == "true"
		if i%sampling.Every(61) != 0 || l.topic != "" && i%sampling.Every(7) != 0 { // a topic's value hides all others
			continue
		}
		t.Run(fmt.Sprintf("%+v restarted:%v", l, restarted), func(t *testing.T) {
			t.Parallel()
			withUncleanRig(t, l, func(r *uncleanRig) {
				r.storeLevels()
				if restarted {
					r.controller.stop()
				}
				r.start(1, l.file1)
				if restarted {
					r.startRun()
					l.file2 = l.file1 // it has never heard from broker 2
				}
				time.Sleep(3 * time.Second)
				r.expect(l.allow())
			})
		})
	}
}

func TestUncleanElectionsTurnedOffBrokerByBroker(t *testing.T) {
	t.Parallel()
	for name, l := range map[string]uncleanLevels{
		"over the files":           {file1: "true", file2: "true", broker1: "false", broker2: "false"},
		"over the cluster's value": {file1: "false", file2: "false", cluster: "true", broker1: "false", broker2: "false"},
		"over the given value":     {file1: "true", file2: "true", given: "true", broker1: "false", broker2: "false"},
		"only the one that's down": {file1: "true", file2: "true", broker2: "false"},
	} {
		t.Run(name, func(t *testing.T) {
			withUncleanRig(t, l, func(r *uncleanRig) {
				r.controller.stop()
				r.storeLevels()
				r.start(1, l.file1)
				r.logged.Reset()
				r.startRun()
				time.Sleep(3 * time.Second)
				if l.broker1 != "" && r.lines("have unclean.leader.election.enable=true") != nil {
					r.Errorf("the log misleads: %q", r.lines("unclean"))
				}
				r.expect(false)
			})
		})
	}
}

func TestUncleanElectionFollowsTheLastVeto(t *testing.T) {
	t.Parallel()
	for name, lift := range map[string]func(*uncleanRig){
		"removed from the broker": func(r *uncleanRig) { r.alter(zkpaths.BrokerConfigPath(2), "") },
		"overridden by the topic": func(r *uncleanRig) { r.alter(zkpaths.TopicConfigPath("t"), "true") },
		"removed from the topic": func(r *uncleanRig) {
			r.alter(zkpaths.TopicConfigPath("t"), "false")
			r.alter(zkpaths.BrokerConfigPath(2), "true")
			r.alter(zkpaths.TopicConfigPath("t"), "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withUncleanRig(t, uncleanLevels{file1: "true", file2: "true"}, func(r *uncleanRig) {
				r.alter(zkpaths.BrokerConfigPath(1), "false")
				r.alter(zkpaths.BrokerConfigPath(2), "false")
				r.alter(zkpaths.BrokerConfigPath(9), "false") // it has left for good
				r.start(1, "true")
				time.Sleep(3 * time.Second)
				r.alter(zkpaths.BrokerConfigPath(1), "")
				if r.state().Leader != kafka.NoLeader || r.lines("no unclean election", "broker 2") == nil {
					r.Fatalf("leader %d; the log: %q", r.state().Leader, r.lines("unclean"))
				}
				lift(r)
				r.expect(true)
			})
		})
	}
}

// The controller sees the registration before it can have asked the broker.
func TestBrokerRestartsWithUncleanElectionsOff(t *testing.T) {
	t.Parallel()
	withUncleanRig(t, uncleanLevels{file1: "true", file2: "true"}, func(r *uncleanRig) {
		r.start(1, "false")
		time.Sleep(3 * time.Second)
		r.expect(false)
	})
}

func TestBrokersWithoutDynamicSettingsKeepUncleanElectionsOff(t *testing.T) {
	t.Parallel()
	withUncleanRig(t, uncleanLevels{file1: "false", file2: "false", cluster: "true", release: "1.0"}, func(r *uncleanRig) {
		r.storeLevels()
		r.start(1, "false")
		time.Sleep(3 * time.Second)
		r.expect(false)
	})
}
