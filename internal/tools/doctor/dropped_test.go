package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// withDropped checks a cluster in which the znode of the topic cut has lost the partition that the brokers know as cut-1.
func withDropped(t *testing.T, g tree, editedSinceElection bool) *Report {
	g.Topic("cut", ids{11, 12})
	g.State("cut", 1, 12, 12, 11)
	controller, _ := g.Get(zkpaths.Controller)
	g.edit(zkpaths.TopicPath("cut"), func(z *zkmeta.Znode) {
		if z.Stat.Mzxid = controller.Stat.Czxid - 1; editedSinceElection {
			z.Stat.Mzxid += 2
		}
	})
	o := Options{}
	answerScenario{brokers: func(a answers) {
		a.views(func(v *brokermeta.View) {
			v.Partitions = map[kafka.TopicPartition]*brokermeta.PartitionView{parsed("cut-1"): {Leader: 12, Replicas: ids{12, 11}, ISR: ids{12, 11}}}
		}, 11, 12, 13)
	}}.stage(g, &o)
	return mustCheck(t, g.Tree, o)
}

func TestDroppedPartitionsComeBeforeAnyElection(t *testing.T) {
	for _, s := range scenarios {
		g := healthy()
		s.change(g)
		r := withDropped(t, g, true)
		if !slices.ContainsFunc(r.Answers.Brokers, func(b brokermeta.Broker) bool { return b.View.Known }) {
			continue
		}
		if text := printed(t, r, true); strings.Contains(text, "zk delete /controller") || strings.Contains(text, "zk delete /brokers/topics/cut") {
			t.Errorf("%s:\n%s", s.name, text)
		}
	}
	expectText(t, withDropped(t, healthy(), true), "1. state-without-partition", `"partitions":{"0":[11,12],"1":[12,11]}`)
}

// Broker 11 is the controller.
func TestOnlyTheControllersRestartWaitsForDroppedPartitions(t *testing.T) {
	for id, waits := range map[kafka.BrokerID]bool{11: true, 12: false} {
		g := healthy()
		g.text(zkpaths.BrokerPath(id), "{")
		text := strings.Join(strings.Fields(printed(t, withDropped(t, g, true), true)), " ")
		if strings.Contains(text, "Only after that: look at the registration") != waits {
			t.Errorf("broker %d: %s", id, text)
		}
	}
}

// The write alone would end all findings, and the partition would never get a new leader.
func TestForgottenPartitionsNeedAnElection(t *testing.T) {
	expectText(t, withDropped(t, healthy(), false), `"partitions":{"0":[11,12],"1":[12,11]}`, "zk delete /controller")
}

func TestACorrectedPayloadDropsNoPartition(t *testing.T) {
	g := healthy()
	g.text(logPath, `{"version":1,"partitions":{"0":["11","12"]}}`)
	expectText(t, mustCheck(t, g.Tree, Options{}), "there are znodes for partitions 0, 1", "- if the brokers can be reached from here", "!zk delete /controller")
}

func TestWithoutAnswersPartitionsMayBeDropped(t *testing.T) {
	g := healthy()
	g.text(logPath, `{"version":1,"partitions":{"0":[11]}}`)
	r := mustCheck(t, g.Tree, Options{})
	expectText(t, r, "overwritten by mistake, and topic log never had partition 1: add the members", "zk delete /controller",
		"- if topic log never had partition 1: delete the node", "zk delete /brokers/topics/log/partitions/1")

	g.text(logPath, `{"version":1,"partitions":{"0":[11,12]}}`)
	if text := printed(t, mustCheck(t, g.Tree, Options{}), false); !strings.Contains(text, "Do this: ask the brokers") || strings.Contains(text, "zk delete") {
		t.Error(text)
	}
}

func TestEveryElectionAsksAboutDroppedPartitions(t *testing.T) {
	for want, change := range map[string]func(tree){
		"topic log never had any of the partitions 1, 2: write a list": func(g tree) {
			g.State("log", 2, 11, 11)
			g.text(logPath, `{"version":1,"partitions":{"0":[11,12]}}`)
			g.onePartition("other", "11,11", 11, 11)
		},
		"topic log never had partition 3: add what is missing": func(g tree) {
			g.State("log", 2, 11, 11)
			g.State("log", 3, 11, 11)
			g.text(logPath, `{"version":1,"partitions":{"0":[11,12],"2":[11]}}`)
		},
	} {
		g := healthy()
		change(g)
		expectText(t, mustCheck(t, g.Tree, Options{}), want)
	}
}

func TestLeftoverStatesKeepTheirAdvice(t *testing.T) {
	g, o := healthy(), Options{}
	answerScenario{znodes: func(g tree) { g.State("pay", 7, 11, 11) }, brokers: func(a answers) { a.views(func(*brokermeta.View) {}, 11, 12, 13) }}.stage(g, &o)
	r := mustCheck(t, g.Tree, o)
	expect(t, r, "w state-without-partition|/brokers/topics/pay/partitions/7|")
	expectText(t, r, "- if topic pay never had partition 7: delete the node", "zk delete /brokers/topics/pay/partitions/7")
}

// Broker 11 has missed the reassignment of cut-1 from [11] to [12,13].
func TestDroppedPartitionGetsItsNewestReplicas(t *testing.T) {
	g, o := healthy(), Options{}
	g.Topic("cut", ids{11, 12})
	g.State("cut", 1, 12, 12, 13)
	knows := func(p brokermeta.PartitionView) func(*brokermeta.View) {
		return func(v *brokermeta.View) {
			v.Partitions = map[kafka.TopicPartition]*brokermeta.PartitionView{parsed("cut-1"): &p}
		}
	}
	answerScenario{brokers: func(a answers) {
		a.views(knows(brokermeta.PartitionView{Leader: 12, LeaderEpoch: 3, Replicas: ids{12, 13}, ISR: ids{12, 13}}), 12, 13)
		knows(brokermeta.PartitionView{Leader: 11, Replicas: ids{11}, ISR: ids{11}})(&a.Broker(11).View.Value)
	}}.stage(g, &o)
	expectText(t, mustCheck(t, g.Tree, o), `"partitions":{"0":[11,12],"1":[12,13]}`)
}
