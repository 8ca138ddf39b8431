package rehearsal

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// asked returns options under which the registered brokers answer as healthy ones of 3.9, after the edits.
func asked(edits ...func(*brokermeta.Cluster)) Options {
	return Options{InferRelease: true, Ask: func(_ context.Context, zk *zkmeta.Cluster, _ brokermeta.Parts) *brokermeta.Cluster {
		c := &brokermeta.Cluster{Topics: brokermeta.Known([]brokermeta.Topic(nil))}
		for _, t := range zk.Topics {
			topic := brokermeta.Topic{Name: t.Name}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, brokermeta.Partition{Partition: p.Partition, Leader: p.Leader(), Replicas: p.Replicas, ISR: p.State.Payload.ISR})
			}
			c.Topics.Value = append(c.Topics.Value, topic)
		}
		for _, b := range zk.Brokers {
			c.Brokers = append(c.Brokers, brokermeta.Broker{ID: b.ID, Release: kafka.V3_9IV0, LogDirs: brokermeta.Known([]brokermeta.LogDir{{Path: "/a"}}),
				Settings: brokermeta.Known(map[string]brokermeta.Setting{versionKey: {Value: "3.9"}, uncleanKey: {Value: "false"}, minISRKey: {Value: "1"}, deleteKey: {Value: "true"}})})
		}
		for _, edit := range edits {
			edit(c)
		}
		return c
	}}
}

func static(key, value string, on ...kafka.BrokerID) func(*brokermeta.Cluster) {
	return func(c *brokermeta.Cluster) {
		for _, id := range on {
			c.Broker(id).Settings.Value[key] = brokermeta.Setting{Value: value}
		}
	}
}

// failedDir leaves a broker only the given replicas.
func failedDir(id kafka.BrokerID, left ...kafka.TopicPartition) func(*brokermeta.Cluster) {
	return func(c *brokermeta.Cluster) {
		dirs := []brokermeta.LogDir{{Path: "/a"}, {Path: "/b", Error: kafka.KafkaStorageError}}
		for _, tp := range left {
			dirs[0].Replicas = append(dirs[0].Replicas, brokermeta.Replica{TopicPartition: tp})
		}
		c.Broker(id).LogDirs.Value = dirs
	}
}

func answers(t *testing.T, r *Report, want string) {
	t.Helper()
	if !strings.HasPrefix(r.Says, want) {
		t.Errorf("got %q, want %q", r.Says, want)
	}
}

func TestStaticSettingsOfBrokers(t *testing.T) {
	r := run(t, given(), Stop{ids{12}}, asked())
	answers(t, r, "safe: ")
	equal(t, "null", r.NotChecked)

	r = run(t, given(), Stop{ids{12}}, asked(static(minISRKey, "2", 11, 12, 13, 14)))
	found(t, r, "error under-min-isr log-0")
	equal(t, "{key:min.insync.replicas,value:2,from:brokers 11, 12, 13 and 14}", r.Assumed[2])

	r = run(t, given(state(log0, 11, 11)), Stop{ids{11}}, asked(static(uncleanKey, "true", 13)))
	found(t, r, "error unclean-election log-0", "warning settings-differ "+uncleanKey+": false (brokers 11, 12 and 14) or true (broker 13)")

	o := asked()
	o.Settings = Settings{Version: kafka.V3_9IV0, MinISR: 2, Origins: map[string]string{minISRKey: "file"}}
	found(t, run(t, given(), Stop{ids{12}}, o), "error under-min-isr log-0", "warning settings-differ "+minISRKey+": 2 (file) or 1")
}

func TestGuessedMinISRIsIncomplete(t *testing.T) {
	denied := func(tree *zkmeta.Tree, ids ...kafka.BrokerID) Options {
		o := liveWithSilent(tree, nil)
		ask := o.Ask
		o.Ask = func(ctx context.Context, zk *zkmeta.Cluster, parts brokermeta.Parts) *brokermeta.Cluster {
			c := ask(ctx, zk, parts)
			for _, id := range ids {
				c.Broker(id).Settings.Known, c.Broker(id).Settings.Value = false, nil
			}
			return c
		}
		return o
	}
	ofTopic := func(name string) edit { return configured("topics/"+name, minISRKey, "1") }
	all := ids{11, 12, 13, 14}
	for name, c := range map[string]struct {
		tree   *zkmeta.Tree
		denied ids
		tune   func(*Options)
		stop   kafka.BrokerID
		exit   report.Exit
		says   string
	}{
		"one replica is left":   {given(), all, nil, 12, report.Incomplete, "possible, if min.insync.replicas is 1 "},
		"two replicas are left": {given(ofTopic("log"), configured("topics/pay", "retention.ms", "1")), all, nil, 12, report.Incomplete, "possible, if min.insync.replicas is at most 2 "},
		"no ISR shrinks":        {given(), all, nil, 14, report.OK, "safe: "},
		"one broker describes":  {given(), ids{11, 12, 13}, nil, 12, report.OK, "safe: "},
		"the topics have it":    {given(ofTopic("log"), ofTopic("pay")), all, nil, 12, report.OK, "safe: "},
		"the cluster has it":    {given(configured("brokers/<default>", minISRKey, "1")), all, nil, 12, report.OK, "safe: "},
		"a file has it": {given(), all, func(o *Options) {
			o.Settings = Settings{Version: kafka.V3_9IV0, MinISR: 1, Origins: map[string]string{minISRKey: "file"}}
		}, 12, report.OK, "safe: "},
		"no broker is asked": {given(), all, func(o *Options) { o.Ask = nil }, 12, report.OK, "safe, if min.insync.replicas is 1 "},
		"a snapshot":         {given(), all, func(o *Options) { o.ReadAgain = nil }, 12, report.OK, "safe, if min.insync.replicas is 1 "},
	} {
		t.Run(name, func(t *testing.T) {
			o := denied(c.tree, c.denied...)
			if c.tune != nil {
				c.tune(&o)
			}
			r := run(t, c.tree, Stop{ids{c.stop}}, o)
			if answers(t, r, c.says); r.Exit != c.exit {
				t.Errorf("exit %s, want %s", r.Exit, c.exit)
			}
		})
	}
}

func TestStaticSettingsUnderADedicatedController(t *testing.T) {
	dedicated := func(g *treetest.Builder) { g.Controller(1000) }
	r := run(t, given(dedicated), Stop{ids{12}}, asked(static(uncleanKey, "true", 13), static(deleteKey, "false", 14)))
	equal(t, "{key:unclean.leader.election.enable,value:false,from:brokers 11, 12 and 14}", r.Assumed[1])
	equal(t, "{key:delete.topic.enable,value:false,from:broker 14}", r.Assumed[3])

	// Only broker 14's file forbids unclean elections, and its dynamic value hides that.
	r = run(t, given(dedicated, state(log0, 11, 11), configured("brokers/14", uncleanKey, "true")), Stop{ids{11}}, asked(static(uncleanKey, "true", 11, 12, 13)))
	found(t, r, "error unclean-election log-0")

	o := asked()
	o.Settings = Settings{Version: kafka.V3_9IV0, MinISR: 1, Origins: map[string]string{deleteKey: "file"}}
	found(t, run(t, given(dedicated), Stop{ids{12}}, o), "warning settings-differ "+deleteKey+": controller 1000 applies false, and the result may change if broker 11 becomes")
}

func TestNotChecked(t *testing.T) {
	notChecked := func(r *Report, want string) {
		t.Helper()
		if len(r.NotChecked) != 1 || !strings.Contains(text(r.NotChecked), want) || !*r.Accepted || len(r.Moves) == 0 {
			t.Errorf("%s: not checked: %v, want %q", r.Says, r.NotChecked, want)
		}
	}
	notChecked(run(t, given(), Stop{ids{12}}, Options{}), "--probe")
	notChecked(run(t, given(), Stop{ids{12}}, asked(func(c *brokermeta.Cluster) {
		*c.Broker(13) = brokermeta.Broker{ID: 13, Err: brokermeta.ErrNoAnswer}
	})), "of broker 13 (it does not answer)")
	notChecked(run(t, given(func(g *treetest.Builder) { g.Controller(1000) }), Stop{ids{12}}, asked()), "controller 1000")
}

func TestFailedLogDirectory(t *testing.T) {
	pay1, log1 := kafka.TopicPartition{Topic: "pay", Partition: 1}, kafka.TopicPartition{Topic: "log", Partition: 1}
	lostLog0 := asked(failedDir(12, pay0, pay1))
	deleting := given(state(log0, 11, 11), set("/admin/delete_topics/log", ""))
	r := run(t, deleting, Failover{}, lostLog0)
	found(t, r, "warning deletion-waits log: broker 12 has a failed log directory /b")
	equal(t, "{}", r.Destroys)
	answers(t, run(t, deleting, Failover{}, Options{}), "destructive, if no log directory has failed: ")
	answers(t, run(t, deleting, Failover{}, asked()), "destructive: ")
	found(t, run(t, given(state(log0, 11, 11)), Delete{Topics: []string{"log"}}, lostLog0), "error deletion-waits log: failed log directory")

	// An offline replica is no copy, even while the ISR still names it, and it never catches up.
	found(t, run(t, given(), Stop{ids{11}}, lostLog0), "error would-lose-leader broker 11: log-0")
	lostLog0.CatchUp = CatchUpAll
	found(t, run(t, given(state(log0, 11, 11)), Stop{ids{11}}, lostLog0), "error would-lose-leader broker 11: log-0")
	found(t, run(t, given(), Stop{ids{11}}, asked(failedDir(13, pay0, pay1, log1))))

	r = run(t, given(state(log0, 11, 11)), Wipe{ids{12}}, lostLog0)
	equal(t, "[11,12]", r.Moves["log-0"].ISRAfter)
}

func TestDefaultsFollowTheRelease(t *testing.T) {
	registered := func(version int) edit {
		return func(g *treetest.Builder) {
			for z := range g.Below(zkpaths.BrokerIDs) {
				b, _ := zkpaths.DecodeBroker(0, z.Data)
				b.Version = version
				g.Set(z.Path, zkpaths.EncodeBroker(b))
			}
		}
	}
	stated := func(v kafka.ProtocolVersion) Options {
		return Options{InferRelease: true, Settings: Settings{Version: v, MinISR: 1, DeleteTopics: true, Origins: map[string]string{versionKey: "flag"}}}
	}
	infer := Options{InferRelease: true}
	v011 := []edit{registered(4), without(zkpaths.LogDirNotifications)}
	v010 := append(slices.Clone(v011), without(zkpaths.ProducerIDBlock))
	cleanByFile := stated(kafka.V0_10_2IV0)
	cleanByFile.Settings.Origins[uncleanKey] = "file"
	for name, c := range map[string]struct {
		given []edit
		opts  Options
		want  string // version, unclean election with its origin, deletion
	}{
		"2.4":             {[]edit{registered(4)}, infer, "2.6-IV0,false,default,true"},
		"0.11":            {v011, infer, "0.11.0-IV0,false,default,false"},
		"0.10":            {v010, infer, "0.10.2-IV0,true,default of Kafka 0.10.2,false"},
		"0.10, stated":    {v010, stated(kafka.V0_10_2IV0), "0.10.2-IV0,true,default of Kafka 0.10.2,false"},
		"0.10 with files": {v010, cleanByFile, "0.10.2-IV0,false,file,false"},
		"upgrade":         {[]edit{registered(4)}, stated(kafka.V0_10_2IV0), "0.10.2-IV0,true,the riskier default, since the release is uncertain,true"},
		"an old broker":   {[]edit{registered(3)}, infer, "0.10.2-IV0,true,the riskier default, since the release is uncertain,true"},
		"by its answers": {[]edit{registered(4)}, asked(func(c *brokermeta.Cluster) {
			for i, b := range c.Brokers {
				c.Brokers[i] = brokermeta.Broker{ID: b.ID, Release: kafka.V0_10_2IV0}
			}
		}), "0.10.2-IV0,true,default of Kafka 0.10.2,false"},
	} {
		t.Run(name, func(t *testing.T) {
			a := run(t, given(c.given...), Failover{}, c.opts).Assumed
			equal(t, c.want, a[0].Value, a[1].Value, a[1].From, a[3].Value)
		})
	}

	// The only in-sync replica fails while a second one is being added.
	one0 := kafka.TopicPartition{Topic: "one"}
	copying := append(v010, func(g *treetest.Builder) { g.Topic("one", ids{12, 13}) }, state(one0, 12, 12),
		set(zkpaths.ReassignPartitions, string(zkpaths.EncodeReassignments(plan(one0, 12, 13).Moves))))
	r := run(t, given(copying...), Lose{ids{12}}, stated(kafka.V0_10_2IV0))
	equal(t, "{one-0:truncated},13,false", r.Destroys, r.Moves["one-0"].LeaderAfter, r.Accepted)
}

func TestAssumedShowsDynamicValues(t *testing.T) {
	defaults := set("/config/brokers/<default>", string(zkpaths.EncodeConfig(map[string]string{uncleanKey: "true", minISRKey: "1"})))
	file := Options{Settings: Settings{Version: kafka.V3_9IV0, MinISR: 2, Origins: map[string]string{minISRKey: "file"}}}
	a := run(t, given(defaults, configured("brokers/13", minISRKey, "2"), configured("topics/pay", minISRKey, "2")), Stop{ids{12}}, file).Assumed
	equal(t, "{key:unclean.leader.election.enable,value:true,from:/config/brokers/\\u003cdefault\\u003e}", a[1])
	equal(t, "1,1,2,/config/brokers/13", a[2].Value, a[2].Topics, a[4].Value, a[4].From)
	a = run(t, given(defaults, configured("brokers/11", uncleanKey, "false")), Stop{ids{12}}, file).Assumed
	equal(t, "false,/config/brokers/11", a[1].Value, a[1].From)
}

func TestBrokerWouldNotStart(t *testing.T) {
	invalid := given(configured("topics/log", "retention.ms", "7d"))
	const want = "error would-not-start /config/topics/log: retention.ms"
	for _, c := range []Change{Stop{ids{14}}, Restart{ids{14}}, Wipe{ids{14}}} {
		found(t, run(t, invalid, c, Options{}), want)
	}
	r := run(t, invalid, Restart{ids{12, 13}}, Options{})
	equal(t, "[11,13]", r.Moves["pay-0"].ISRAfter) // 12 stays down, and 13 is not stopped

	from33 := given(configured("topics/log", "flush.messages", "0"))
	found(t, run(t, from33, Restart{ids{12}}, Options{}), "warning would-not-start /config/topics/log: from Kafka 3.3")
	found(t, run(t, from33, Restart{ids{12}}, asked()), "error would-not-start /config/topics/log")

	of13 := given(configured("brokers/13", "log.flush.interval.ms", "-5"))
	found(t, run(t, of13, Restart{ids{12}}, Options{}))
	found(t, run(t, of13, Restart{ids{13}}, Options{}), "error would-not-start /config/brokers/13")
}

func TestUnquotedValueStopsEveryBrokerButNoFailover(t *testing.T) {
	const payload = `{"version":1,"config":{"a":2}}`
	for _, path := range []string{"/config/topics/log", "/config/brokers/13"} {
		tree := given(set(path, payload))
		found(t, run(t, tree, Restart{ids{14}}, Options{}), "warning wrong-type "+path, "error would-not-start "+path)
		found(t, run(t, tree, Failover{}, Options{}), "warning wrong-type "+path)
	}
	for _, path := range []string{"/config/topics/gone", "/config/clients/app", "/config/users/ann", "/config/users/ann/clients/app"} {
		tree := given(set(path, payload))
		found(t, run(t, tree, Restart{ids{14}}, Options{}), "error would-not-start "+path)
		found(t, run(t, tree, Failover{}, Options{}))
	}
	ip := given(set("/config/ips/192.0.2.1", payload))
	found(t, run(t, ip, Restart{ids{12}}, Options{}), "warning would-not-start /config/ips/192.0.2.1: from Kafka 2.8")
	found(t, run(t, ip, Restart{ids{12}}, asked()), "error would-not-start /config/ips/192.0.2.1")
}

func TestDualWrite(t *testing.T) {
	migrating := func(edits ...edit) *zkmeta.Tree {
		return given(append(edits, without("/brokers/ids/12"), without("/brokers/ids/14"), // 12 runs in KRaft mode
			set(zkpaths.Controller, `{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":9}`),
			set(zkpaths.Migration, string(zkpaths.EncodeMigration(zkpaths.MigrationState{KRaftController: 3000, KRaftEpoch: 9, MetadataOffset: 9, MetadataEpoch: 9}))),
			set(zkpaths.PartitionStatePath(pay0), `{"version":1,"controller_epoch":9,"leader":11,"leader_epoch":2,"isr":[11,12,13]}`),
			set("/admin/delete_topics/log", ""))...)
	}
	withAnswers := asked()
	withAnswers.DualWrite = true
	for _, o := range []Options{{DualWrite: true}, withAnswers} {
		r := run(t, migrating(), Stop{ids{11}}, o)
		found(t, r)
		equal(t, "12,12", r.Moves["pay-0"].LeaderAfter, r.Moves["log-0"].LeaderAfter)
		found(t, run(t, migrating(), Restart{ids{12, 13}}, o))
		found(t, run(t, migrating(state(log0, 11, 11)), Stop{ids{11}}, o), "error would-lose-leader broker 11: log-0")
		found(t, run(t, migrating(), Failover{}, o), "error kraft-controller /controller")
	}
	found(t, run(t, migrating(without("/brokers/ids/11"), without("/brokers/ids/13")), Stop{ids{12}}, Options{DualWrite: true}))

	r := run(t, migrating(), Stop{ids{11}}, Options{})
	found(t, r, "error kraft-controller /controller: out of date")
	equal(t, "true", strings.Contains(r.Findings[0].Remedy[0].Do, "zkcontroller wait"))

	for about, edit := range map[string]func(*brokermeta.Cluster){
		"log-0":     func(c *brokermeta.Cluster) { c.Topics.Value[0].Partitions[0].ISR = ids{11} },
		"topic log": func(c *brokermeta.Cluster) { c.Topics.Value = c.Topics.Value[1:] },
	} {
		o := asked(edit)
		o.DualWrite = true
		found(t, run(t, migrating(), Stop{ids{11}}, o), "error kraft-controller /controller: differ on "+about)
	}
}
func TestOtherVendorsProtocol(t *testing.T) {
	tree := given(func(g *treetest.Builder) {
		for z := range g.Below(zkpaths.BrokerIDs) {
			g.Set(z.Path, fmt.Appendf(nil, `{"version":3,"host":null,"port":-1,"jmx_port":-1,"timestamp":"%d","endpoints":["PLAINTEXTSASL://w%s.test:6667"]}`,
				treetest.Mtime, z.Path[len(z.Path)-2:]))
		}
	})
	r := run(t, tree, Restart{ids{12}}, Options{InferRelease: true})
	found(t, r)
	equal(t, "13,[13,11,12]", r.Moves["pay-1"].LeaderAfter, r.Moves["pay-1"].ISRAfter)
}

// A dedicated controller remembers the file of a broker that is down. Only a partition that it leaves waiting shows what that says.
func TestFileOfABrokerThatIsDown(t *testing.T) {
	allowed := asked(static(uncleanKey, "true", 11, 13, 14))
	waiting := append([]edit{underRun}, offline...)
	r := run(t, given(waiting...), Failover{}, allowed)
	found(t, r, "warning settings-differ "+uncleanKey+": false (broker 12, down) or true", "error unclean-election log-0: would elect nobody")
	if strings.Contains(text(r.Moves), "leader_before:-1,leader_after:11") {
		t.Errorf("a leader is predicted: %s", text(r.Moves))
	}

	wantUnclean := func(name string, change Change, edits ...edit) {
		t.Helper()
		if r := run(t, given(edits...), change, allowed); !strings.Contains(text(r.Findings), "unclean-election") {
			t.Errorf("%s: no unclean election: %s", name, text(r.Findings))
		}
	}
	wantUnclean("no partition waits", Stop{ids{11}}, underRun, without("/brokers/ids/12"), state(kafka.TopicPartition{Topic: "log", Partition: 1}, 11, 11))
	wantUnclean("the change is not a failover", Stop{ids{14}}, waiting...)
	wantUnclean("a dynamic value hides the file", Failover{}, append(waiting, unclean("12", "true"))...)
	wantUnclean("the controller is a broker", Failover{}, offline...)
}

func TestRestartWithoutTieredStorage(t *testing.T) {
	const system = "remote.log.storage.system.enable"
	tiered := given(configured("topics/log", kafka.RemoteStorage, "true"))
	o := asked(static(system, "true", 11, 12, 13), static(system, "false", 14))
	found(t, run(t, tiered, Restart{ids{14}}, o), "error would-not-start /config/topics/log: "+system) // it has no replica of the topic
	answers(t, run(t, tiered, Restart{ids{12}}, o), "safe: ")
	answers(t, run(t, given(), Restart{ids{14}}, o), "safe: ")
}
