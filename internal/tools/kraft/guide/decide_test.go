package guide

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/configs"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// letters stand for modes. A '?' is a server that runs and does not answer.
var letters = map[rune]readiness.Mode{'z': readiness.ZooKeeperMode, 'm': readiness.MigrationMode, 'k': readiness.KRaftMode, 'f': Final, '-': readiness.Down, '?': Unknown}

// cluster returns the facts of brokers 1 to 3 and controllers 3000 to 3002, of which the first ones
// are active. The check has no objection, so that each test shows what this package notices itself.
func cluster(t *testing.T, p phase.Phase, brokers, controllers string) *facts {
	tree := krafttest.Base()
	f := &facts{check: &readiness.Report{Phase: p}, answers: &brokermeta.Cluster{Topics: brokermeta.Known([]brokermeta.Topic{})}}
	f.check.MayFinalize = true
	for i, letter := range brokers {
		b := brokermeta.Broker{ID: kafka.BrokerID(i + 1), Address: fmt.Sprintf("b%d:9092", i+1), Settings: brokermeta.Known(map[string]brokermeta.Setting{
			"process.roles": {Value: map[rune]string{'k': "broker"}[letter]}, "zookeeper.metadata.migration.enable": {Value: fmt.Sprint(letter == 'm')}})}
		f.check.Brokers = append(f.check.Brokers, readiness.BrokerMode{ID: b.ID, Mode: letters[letter]})
		if letter != 'z' && letter != 'm' {
			tree.Delete(zkpaths.BrokerPath(b.ID))
		}
		if letter == '?' {
			b = brokermeta.Broker{ID: b.ID, Err: brokermeta.ErrNoAnswer}
		}
		if letter != '-' {
			f.answers.Brokers = append(f.answers.Brokers, b)
		}
	}
	var err error
	if f.zk, err = zkmeta.Read(t.Context(), tree.Tree); err != nil {
		t.Fatal(err)
	}
	f.zk.Controller.Payload.Broker = 1
	return withControllers(*f, controllers)
}

func withControllers(f facts, controllers string) *facts {
	q := quorum{3000, map[kafka.BrokerID]bool{}}
	for i, letter := range controllers {
		id := kafka.BrokerID(3000 + i)
		f.controllers, q.caughtUp[id] = append(f.controllers, Controller{Server: Server{ID: id, Mode: letters[letter]}}), true
	}
	if slices.ContainsFunc(f.check.Brokers, func(b readiness.BrokerMode) bool { return b.Mode == readiness.KRaftMode }) {
		f.quorum = brokermeta.Known(q)
	}
	return &f
}

func options() Options {
	dir := &configs.Directory{Path: "my dir", Files: map[configs.Stage][]*readiness.File{}}
	for _, stage := range configs.Stages {
		for i := range 3 {
			id := fmt.Sprint(map[string]int{"broker": 1, "controller": 3000}[stage.Server()] + i)
			dir.Files[stage] = append(dir.Files[stage], &readiness.File{Path: stage.Dir(dir.Path) + "/" + id, Keys: map[string]string{"node.id": id}})
		}
	}
	o := Options{Configs: dir, Client: &brokermeta.Client{Bootstrap: []string{"b1:9092"}}}
	o.Check.Connect, o.Client.Config.File = []string{"--zookeeper", "zk"}, "admin.properties"
	return o
}

func printed(t *testing.T, s *Status) string {
	var text strings.Builder
	if err := s.Print(&text, report.Style{}); err != nil {
		t.Fatal(err)
	}
	return strings.Join(strings.Fields(text.String()), " ")
}

func TestNextStep(t *testing.T) {
	for _, c := range []struct {
		phase                           phase.Phase
		brokers, controllers, step, has string
	}{
		{phase.None, "zzz", "---", StartControllers, "kafka-storage.sh format --cluster-id=" + krafttest.ClusterID + " --config 'my dir/1-controllers-migrating/3002'"},
		{phase.None, "zzz", "mmm", Wait, "have not created /migration"},
		{phase.None, "zzz", "fmm", Repair, "controller 3000: running without the migration's settings"},
		{phase.Prepared, "zzz", "mm-", StartControllers, "unless controller 3002 has run before"},
		{phase.Prepared, "zzz", "mmm", MigrateBroker, "zkcontroller rehearse stop 2 --bootstrap-server b1:9092,b2:9092,b3:9092 --command-config admin.properties --zookeeper zk 2. restart broker 2 with this file my dir/2-brokers-migrating/2"},
		{phase.Prepared, "zmm", "mmm", MigrateBroker, "restart broker 1 in migration mode (1 of 3 left); then the copy begins"},
		{phase.Prepared, "zmm", "mmm", MigrateBroker, "my dir/2-brokers-migrating/1 may I finalize? no"}, // without wait
		{phase.Prepared, "z-m", "mmm", Repair, "wait --broker 2 --bootstrap-server b1:9092,b3:9092 --command-config admin.properties"},
		{phase.Prepared, "zkm", "mmm", Repair, "no finished copy"},
		{phase.Prepared, "mmm", "mmm", Wait, "the copy begins"},
		{phase.Copying, "mmm", "mmm", Wait, "is copying"},
		{phase.Copying, "mmm", "-mm", Repair, "down during the copy"},
		{phase.DualWrite, "mzm", "mmm", MigrateBroker, "2-brokers-migrating/2"},
		{phase.DualWrite, "kkm", "mmm", KRaftBroker, "3-brokers-kraft/3"},
		{phase.DualWrite, "kkm", "mm-", Repair, "do not format it"},
		{phase.DualWrite, "kkm", "mfm", Repair, "1-controllers-migrating/3001"},
		{phase.DualWrite, "kkk", "mmm", Finalize, "4-controllers-final/3001 not checked: "},
		{phase.DualWrite, "kkk", "mff", Finalize, "4-controllers-final/3000"},
		{phase.Silent, "kkk", "fmf", Finalize, "4-controllers-final/3001"},
		{phase.Silent, "kkk", "mmm", Repair, "nothing is written"},
		{phase.Silent, "kkk", "???", Repair, "no answer"},
		{phase.Silent, "kkm", "fff", Repair, "there is no rollback 1. restart broker 3 with this file my dir/3-brokers-kraft/3"},
		{phase.Silent, "kk-", "fff", Repair, "broker 3: down"},
		{phase.Silent, "kkk", "fff", Done, "phase finished"},
		{phase.RolledBack, "mmm", "---", Repair, "would delete every topic"},
	} {
		s := decide(cluster(t, c.phase, c.brokers, c.controllers), options())
		if text := printed(t, s); s.Next.Name != c.step || !strings.Contains(text, c.has) || s.MayFinalize != (c.step == Finalize) ||
			s.Finished != (c.step == Done) || (s.Exit == report.Findings) != (c.step == Repair) {
			t.Errorf("%v: got %s, %s: %s", c, s.Next.Name, s.Exit, text)
		}
	}
}

// In no combination of modes may an unsafe step be proposed.
func TestEveryCombination(t *testing.T) {
	for _, p := range []phase.Phase{phase.None, phase.Prepared, phase.Copying, phase.DualWrite, phase.Silent, phase.Split, phase.HalfCleared, phase.Unreadable} {
		for _, brokers := range pairs("zmk-?", "k") {
			f, o := cluster(t, p, brokers, ""), options()
			for _, controllers := range append(pairs("mf-?", "m"), "fff", "") {
				s := decide(withControllers(*f, controllers), o)
				copied, healthy := p == phase.DualWrite || p == phase.Silent, !strings.ContainsAny(brokers+controllers, "-?")
				formats := slices.ContainsFunc(s.Next.Actions, func(a Action) bool { return strings.Contains(a.Run, "format") })
				if s.MayFinalize && (brokers != "kkk" || !healthy || !copied || controllers == "") || s.Next.Name == Finalize && !s.MayFinalize ||
					s.Next.Name == KRaftBroker && (!healthy || p != phase.DualWrite) || formats && p != phase.None && p != phase.Prepared {
					t.Errorf("%s %s %s: %s", p, brokers, controllers, printed(t, s))
				}
			}
		}
	}
}

func pairs(alphabet, suffix string) (all []string) {
	for _, a := range alphabet {
		for _, b := range alphabet {
			all = append(all, string(a)+string(b)+suffix)
		}
	}
	return all
}

func TestObstacles(t *testing.T) {
	for want, spoil := range map[string]func(*facts, *Options){
		"broker 2: cut off":            func(f *facts, _ *Options) { f.cutOff = map[kafka.BrokerID]bool{2: true} },
		"broker 2: mode not confirmed": func(f *facts, _ *Options) { f.answers.Brokers[1].Settings.Known = false },
		"broker 3: not in KRaft mode":  func(f *facts, _ *Options) { f.zk.Brokers = []zkmeta.Broker{{ID: 3}} },
		"broker 9: down":               func(f *facts, _ *Options) { f.check.Brokers = append(f.check.Brokers, readiness.BrokerMode{ID: 9}) },
		"1 partition is not fully":     func(f *facts, _ *Options) { f.zk.Topics[0].Partitions[0].State.Payload.ISR = nil },
		"2 partitions are not fully": func(f *facts, _ *Options) {
			f.answers.Topics.Value = []brokermeta.Topic{{Partitions: []brokermeta.Partition{{Leader: -1}, {Replicas: []kafka.BrokerID{1}}}}}
		},
		"no broker has listed":   func(f *facts, _ *Options) { f.answers.Topics.Known = false },
		"was not heard: refused": func(f *facts, _ *Options) { f.quorum = brokermeta.Answer[quorum]{Err: errors.New("refused")} },
		"3001 has not caught up": func(f *facts, _ *Options) { f.quorum.Value.caughtUp[3001] = false },
		"could not all be asked": func(f *facts, _ *Options) { f.controllers = f.controllers[:2] },
		"kraft check finds 1 ": func(f *facts, _ *Options) {
			f.check.Findings = []report.Finding{report.NewFinding("x", report.Error, "y", "z")}
		},
		"a topic is hidden": func(f *facts, _ *Options) {
			f.check.MayFinalize, f.check.Obstacles = false, []string{"a topic is hidden"}
		},
		"lacks a file of controll": func(_ *facts, o *Options) { delete(o.Configs.Files, configs.ControllersFinal) },
	} {
		f, o := cluster(t, phase.DualWrite, "kkk", "mmm"), options()
		spoil(f, &o)
		if s := decide(f, o); s.MayFinalize || s.Next.Name == Finalize || !strings.Contains(strings.Join(s.Obstacles, "\n"), want) {
			t.Errorf("want the obstacle %q: %s", want, printed(t, s))
		}
	}
}

// The znodes of this outage look like a healthy dual write.
func TestCutOffBrokerStopsTheRestarts(t *testing.T) {
	f := cluster(t, phase.DualWrite, "mmm", "mmm")
	f.cutOff = map[kafka.BrokerID]bool{1: true, 3: true}
	if s := decide(f, options()); s.Next.Name != Repair || !strings.HasPrefix(s.Next.Says, "brokers 1 and 3: cut off") {
		t.Error(printed(t, s))
	}
}

func TestQuorumOf(t *testing.T) {
	type voter = kmsg.DescribeQuorumResponseTopicPartitionReplicaState
	resp := &kmsg.DescribeQuorumResponse{Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{LeaderID: 1,
		CurrentVoters: []voter{{ReplicaID: 1, LastCaughtUpTimestamp: 20000}, {ReplicaID: 2, LastCaughtUpTimestamp: 19000}, {ReplicaID: 3, LastCaughtUpTimestamp: 9000}, {ReplicaID: 4, LastCaughtUpTimestamp: -1}}}}}}}
	if got := fmt.Sprint(quorumOf(resp).Value); got != "{1 map[1:true 2:true 3:false 4:false]}" {
		t.Errorf("got %s", got)
	}
	resp.Topics[0].Partitions[0].ErrorCode = 6
	if quorumOf(resp).Known || quorumOf(new(kmsg.DescribeQuorumResponse)).Known {
		t.Error("an error counts as an answer")
	}
}
