package servecmd

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Bound listeners are advertised with their protocols.
func TestControllerListeners(t *testing.T) {
	load := func(listeners, advertised string) *config.Config {
		t.Helper()
		flags := map[string]config.Flag{"listeners": {Name: "listener", Value: listeners}}
		if advertised != "" {
			flags["advertised.listeners"] = config.Flag{Name: "advertised-listener", Value: advertised}
		}
		flags["listener.security.protocol.map"] = config.Flag{Name: "x", Value: "IN:PLAINTEXT,OUT:PLAINTEXT,TLS:SSL"}
		c, err := config.Load(config.Source{Flags: flags})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	got := controllerListeners(load("IN://127.0.0.1:0,TLS://127.0.0.1:0,OUT://127.0.0.1:7", "IN://127.0.0.1:0,OUT://out.example:9999,TLS://tls.example:1"))
	want := []nodenet.Listener{{Name: "IN", Bind: "127.0.0.1:0", Advertise: []kafka.Endpoint{{Listener: "IN", Host: "127.0.0.1"}}},
		{Name: "TLS", Bind: "127.0.0.1:0", Advertise: []kafka.Endpoint{{Listener: "TLS", Protocol: kafka.SSL, Host: "tls.example", Port: 1}}},
		{Name: "OUT", Bind: "127.0.0.1:7", Advertise: []kafka.Endpoint{{Listener: "OUT", Host: "out.example", Port: 9999}}}}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

// A configuration names only the protocol version; what the broker does besides is
// what the release does that most likely has it. A profile names the release itself.
func TestReleaseOfBrokers(t *testing.T) {
	for _, tc := range []struct{ version, config, ids string }{
		{"0.10.1", "0.10.1-IV2", "0.10.1-IV2"}, // 0.10.1.1
		{"0.10.2.2", "0.10.2-IV0", "0.10.2-IV0"},
		{"2.3", "2.3-IV1", "2.3-IV1"},
		{"2.4-IV0", "2.8-IV0", "2.4-IV0"},
		{"2.6", "2.8-IV0", "2.6-IV0"},
		{"2.7-IV2", "2.8-IV0", "2.7-IV2"},
		{"2.8", "2.8-IV1", "2.8-IV1"},
		{"3.5", "3.5-IV2", "3.5-IV2"},
		{"3.9", "3.9-IV0", "3.9-IV0"},
		{"", "3.9-IV0", "3.9-IV0"},
	} {
		flags := map[string]config.Flag{"broker.id": {Name: "x", Value: "1"}, "listeners": {Name: "x", Value: "PLAINTEXT://127.0.0.1:9092"}}
		if tc.version != "" {
			flags["inter.broker.protocol.version"] = config.Flag{Name: "x", Value: tc.version}
		}
		c, err := config.Load(config.Source{Flags: flags})
		if err != nil {
			t.Fatal(err)
		}
		plans, err := planOfConfig(c)
		if err != nil {
			t.Fatal(err)
		}
		if got := releaseIn(t, plans[0]); got != tc.config {
			t.Errorf("with --config, %q is of release %s, want %s", tc.version, got, tc.config)
		}
		if tc.version == "" {
			continue
		}
		if plans, err = plansOfIDs("1", 0, tc.version, c); err != nil {
			t.Fatal(err)
		}
		if got := releaseIn(t, plans[0]); got != tc.ids {
			t.Errorf("with --ids, %q is of release %s, want %s", tc.version, got, tc.ids)
		}
	}
}

// releaseIn returns the release of a broker that is created from p.
func releaseIn(t *testing.T, p brokernode.BrokerOptions) string {
	t.Helper()
	b, err := brokers.New(p.Broker, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return brokers.NewNode(b, brokers.World{}).Options().Release.String()
}

// TestDefaultsOfRelease: what is not given has the default of the release that a
// configuration names.
func TestDefaultsOfRelease(t *testing.T) {
	for _, tc := range []struct {
		version, session, unclean string
		wantSession               time.Duration
		wantUnclean               bool
	}{
		{"0.10.2", "", "", 6 * time.Second, true},
		{"0.10.2", "9000", "false", 9 * time.Second, false},
		{"0.11.0", "", "", 6 * time.Second, false},
		{"2.3", "", "", 6 * time.Second, false},
		{"2.6", "", "", 18 * time.Second, false},
		{"3.9", "", "true", 18 * time.Second, true},
	} {
		flags := map[string]config.Flag{}
		for key, value := range map[string]string{"broker.id": "1", "listeners": "PLAINTEXT://127.0.0.1:9092", "zookeeper.connect": "z:2181",
			"inter.broker.protocol.version": tc.version, "zookeeper.session.timeout.ms": tc.session, "unclean.leader.election.enable": tc.unclean} {
			if value != "" {
				flags[key] = config.Flag{Name: "x", Value: value}
			}
		}
		c, err := config.Load(config.Source{Flags: flags})
		if err != nil {
			t.Fatal(err)
		}
		candidate, err := controllerOptions(c, logging.Discard(logrus.InfoLevel))
		if err != nil {
			t.Fatal(err)
		}
		o := brokernode.BrokersOptions{Candidate: &candidate}
		if o.Brokers, err = planOfConfig(c); err != nil {
			t.Fatal(err)
		}
		if o.ZooKeeper, err = cmdutil.StoreOptions(c, logging.Discard(logrus.InfoLevel)); err != nil {
			t.Fatal(err)
		}
		defaultsOfRelease(c, &o)
		if o.ZooKeeper.SessionTimeout != tc.wantSession || candidate.Rules.UncleanElection != tc.wantUnclean {
			t.Errorf("%+v: a session of %v, unclean %v", tc, o.ZooKeeper.SessionTimeout, candidate.Rules.UncleanElection)
		}
	}
}

// What server.properties says about logs, groups and replication
// has its effect; what means nothing here is kept to be shown.
func TestBrokersKeys(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.properties")
	text := "broker.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092\nlog.dir=/d\nlog.retention.minutes=2\nmessage.max.bytes=77\nlog.segment.bytes=4096\n" +
		"log.cleanup.policy=compact\nlog.message.timestamp.type=LogAppendTime\nproducer.id.expiration.ms=60000\nlog.retention.check.interval.ms=1000\n" +
		"num.replica.fetchers=3\nreplica.fetch.max.bytes=10\nreplica.fetch.min.bytes=2\nreplica.fetch.response.max.bytes=11\nreplica.fetch.backoff.ms=12\n" +
		"replica.high.watermark.checkpoint.interval.ms=13\nmin.insync.replicas=2\n" +
		"group.min.session.timeout.ms=14\ngroup.max.session.timeout.ms=15\ngroup.max.size=16\ngroup.initial.rebalance.delay.ms=17\n" +
		"offsets.retention.minutes=18\noffsets.retention.check.interval.ms=19\noffsets.commit.timeout.ms=20\noffset.metadata.max.bytes=21\n" +
		"num.network.threads=8\nmy.key=x\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(config.Source{File: file})
	if err != nil {
		t.Fatal(err)
	}
	plans, err := planOfConfig(c)
	if err != nil {
		t.Fatal(err)
	}
	keepRecords(plans)
	p := plans[0]
	topic := brokers.DefaultTopicConfig()
	topic.Retention, topic.MaxMessageBytes, topic.SegmentBytes, topic.Delete, topic.Compact = 2*time.Minute, 77, 4096, false, true
	topic.LogAppendTime, topic.ProducerIDExpiration, topic.MinISR = true, time.Minute, 2
	if d := cmp.Diff(brokers.LogOptions{Dirs: []string{"/d"}, Topic: topic, Fetchers: 3, FetchMinBytes: 2, FetchMaxBytes: 11, FetchPartitionBytes: 10,
		FetchBackoff: 12 * time.Millisecond, Checkpoint: 13 * time.Millisecond, RetentionCheck: time.Second, InitialTaskDelay: 30 * time.Second,
		CleanerBackoff: 15 * time.Second}, *p.Broker.Logs); d != "" {
		t.Error("logs", d)
	}
	if d := cmp.Diff(groups.Options{MinSessionTimeout: 14 * time.Millisecond, MaxSessionTimeout: 15 * time.Millisecond, MaxSize: 16, InitialRebalanceDelay: 17 * time.Millisecond,
		OffsetsRetention: 18 * time.Minute, RetentionCheck: 19 * time.Millisecond, CommitTimeout: 20 * time.Millisecond, MaxOffsetMetadata: 21}, *p.Broker.Groups); d != "" {
		t.Error("groups", d)
	}
	if p.Settings["my.key"] != "x" || p.Settings["num.network.threads"] != "8" || p.LogDirs[0] != "/d" {
		t.Errorf("%v, %v", p.Settings, p.LogDirs)
	}
}

// A broker of 3.9.1 reported these keys. None is fatal,
// all are known, and what is used has no other default here.
func TestAllKeysOfABroker(t *testing.T) {
	c, err := config.Load(config.Source{File: "testdata/kafka-3.9.1.properties"})
	if err != nil {
		t.Fatal(err)
	}
	plans, err := planOfConfig(c)
	if err != nil {
		t.Fatal(err)
	}
	keepRecords(plans)
	if err := plans[0].Settings.Check(); err != nil {
		t.Error(err)
	}
	if len(plans[0].Settings) != 254 {
		t.Errorf("%d keys, want 254", len(plans[0].Settings))
	}
	for _, name := range c.GivenKeys() {
		if _, ok := configkeys.OfKafka(name); !ok {
			t.Errorf("%s is not in the table", name)
		}
	}
	for _, check := range []func(*config.Config, configkeys.Parts) error{cmdutil.CheckValues, checkServerKeys} {
		if err := check(c, configkeys.Everything); err != nil {
			t.Error(err)
		}
	}
	if d := cmp.Diff(brokers.DefaultTopicConfig(), plans[0].Broker.Logs.Topic); d != "" {
		t.Error("Kafka's defaults are", d)
	}
	want := groups.DefaultOptions()
	want.InitialRebalanceDelay = 0 // it was started so
	if d := cmp.Diff(want, *plans[0].Broker.Groups); d != "" {
		t.Error("Kafka's defaults are", d)
	}
}

// run and broker --controller read the keys through package config, but dev and zktest through fixture.Keys.
func TestEachKeyGivesEveryControllerTheSameOptions(t *testing.T) {
	compared := map[string]bool{}
	for key := range configkeys.All() {
		if key.By&(configkeys.Controller|configkeys.Run|configkeys.ZooKeeperClient) == 0 || key.Security() {
			continue
		}
		for _, value := range []string{"1", "7", "true", "false"} {
			flags := map[string]config.Flag{key.Name: {Name: "set", Value: value}, "zookeeper.connect": {Name: "set", Value: "127.0.0.1:1"}}
			c, err := config.Load(config.Source{Flags: flags})
			if err != nil || key.Check(value) != "" {
				continue // not a value of this key
			}
			run, err := controllerOptions(c, logging.Discard(logrus.InfoLevel))
			if err != nil {
				continue // the key needs others
			}
			run.Rules.ControlListener = "" // dev chooses its listeners
			dev := cluster.ClusterOptions{ControllerID: run.Rules.ID, Version: run.Rules.Version}
			givenKeys(c).Configure(&dev)
			if d := cmp.Diff(run.Rules, *dev.Rules); d != "" {
				t.Errorf("%s=%s (-run +dev):\n%s", key.Name, value, d)
			}
			if run.ZooKeeper.Batch != dev.ZooKeeper.Batch {
				t.Errorf("%s=%s: batches of %d under run, and of %d under dev", key.Name, value, run.ZooKeeper.Batch, dev.ZooKeeper.Batch)
			}
			compared[key.Name] = true
		}
		ofController := key.By&configkeys.Controller != 0 && key.By != configkeys.Everything
		if ofController && !compared[key.Name] {
			t.Errorf("%s was not compared; add a value that it accepts", key.Name)
		}
	}
}
