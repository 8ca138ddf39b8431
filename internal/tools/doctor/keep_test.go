package doctor

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// two adds the partition two-0, and then applies more changes. Brokers 11 to 13 run, and broker 15 does not.
func two(replicas ids, leader kafka.BrokerID, isr ids, more ...func(tree)) func(tree) {
	return func(g tree) {
		g.Topic("two", replicas)
		g.State("two", 0, leader, isr...)
		for _, change := range more {
			change(g)
		}
	}
}

func (g tree) deleteStateOfTwo() { g.Delete(zkpaths.PartitionStatePath(parsed("two-0"))) }
func (g tree) allowUncleanTwo()  { g.config("topics/two", "unclean.leader.election.enable", "true") }
func (g tree) addIdleBroker()    { g.Broker(14, "d") }

func (a answers) forgetTwo() {
	a.views(func(v *brokermeta.View) { v.Missing = []string{"two"} }, 11, 12, 13)
}

// seeTwo has all brokers describe two-0 differently than the znodes, at the same leader epoch.
func (a answers) seeTwo(replicas ids, leader kafka.BrokerID, isr ids) {
	seen := &brokermeta.PartitionView{Leader: leader, LeaderEpoch: treetest.LeaderEpoch, Replicas: replicas, ISR: isr}
	a.views(func(v *brokermeta.View) {
		v.Partitions = map[kafka.TopicPartition]*brokermeta.PartitionView{parsed("two-0"): seen}
	}, 11, 12, 13)
}

func (a answers) endTwoAt(id kafka.BrokerID, offset int64) {
	a.Broker(id).Leaderless.Ends = map[kafka.TopicPartition]int64{parsed("two-0"): offset}
}

// In each case the obvious repair could erase records, so the advice must ask first or offer a way that keeps them.
func TestAdviceKeepsRecords(t *testing.T) {
	for _, c := range []struct {
		name    string
		znodes  func(tree)
		brokers func(answers)
		want    []string // for expectText
	}{
		{"a candidate for an unclean election is silent", two(ids{12, 11, 15}, -1, ids{15}),
			func(a answers) { a.silence(12, brokermeta.ErrUnreachable) },
			[]string{"FIRST get broker 12 to answer doctor", "!zkcontroller elect unclean"}},
		{"a restart has a known and an unknown risk", two(ids{12, 13, 15}, 12, ids{13}, func(g tree) {
			g.Topic("zoo", ids{11, 15, 12})
			g.State("zoo", 0, -1, 11)
		}), func(a answers) { a.withhold(12, "two-0"); a.remove(11, "zoo-0") },
			[]string{"FIRST deal with the steps for zoo-0, since the elections after a restart could ERASE"}},
		{"the leader's folder may be in a failed directory", two(ids{13, 12, 15}, -1, ids{12}, tree.addIdleBroker),
			func(a answers) { a.withhold(12, "two-0"); a.seeTwo(ids{13, 12}, -1, ids{15}) },
			[]string{"broker 12 has lost its folders of two-0 or their records: FIRST leave only broker 15 in the ISR, since broker 12 would lead two-0"}},
		{"a deletion was called off", two(ids{15, 13}, -1, ids{13, 15}), answers.forgetTwo,
			[]string{"elect a new controller, since the present one may still be deleting two-0"}},
		{"the controller does not know all replicas", two(ids{15, 11, 13}, 15, ids{15}),
			func(a answers) { a.seeTwo(ids{15}, 15, ids{11}) },
			[]string{"FIRST elect a new controller, since the present one does not know that broker 11 or 13 has a replica", "!zkcontroller elect unclean"}},
		{"a leader that restarts has not listed its folder", two(ids{11, 15, 13}, 13, ids{13}),
			func(a answers) { a.store(11, "two-0", 900); a.fail(13) },
			[]string{"FIRST find out whether broker 13 has the records of two-0", "go on only if it has"}},
		{"an empty broker could take the old id", two(ids{13, 15, 12}, 15, ids{15, 12}, tree.addIdleBroker), nil,
			[]string{"do NOT give it the old id"}},
		{"the state is gone", two(ids{13, 11}, 13, ids{13}, tree.deleteStateOfTwo), nil,
			[]string{"FIRST write the state of two-0 again", "!zk delete /controller"}},
		{"the state is gone, and a replica is down", two(ids{12, 15}, 12, ids{12}, tree.deleteStateOfTwo), nil,
			[]string{"FIRST copy the folders of two-0 from broker 15", "the records of two-0 that the new leader lacks are lost"}},
		{"the state is gone, and the first replica has no folder", two(ids{12, 13, 11}, 12, ids{12, 13}, tree.deleteStateOfTwo),
			func(a answers) { a.remove(12, "two-0") },
			[]string{"FIRST make the replica with the latest records (kafka-dump-log.sh) the only member of the ISR", "!zk delete /controller"}},
		{"an unclean election is allowed", two(ids{15, 13, 11}, 15, ids{15}, tree.allowUncleanTwo), nil,
			[]string{"FIRST turn unclean.leader.election.enable off for two-0, or broker 13 would be elected", "!zk delete /controller"}},
		{"the only member of the ISR is not a replica", two(ids{15, 12}, -1, ids{13}), nil,
			[]string{"FIRST leave only broker 15 in the ISR, since broker 13 would lead two-0", "FIRST leave only broker 12 in the ISR, since broker 13 would lead two-0", "!leave only broker 13"}},
		{"a leader outside the ISR serves, and must restart", two(ids{12, 13}, 12, ids{13}), func(a answers) { a.fail(12) },
			[]string{"FIRST leave only broker 12 in the ISR, since broker 13 would lead two-0", "!leave only broker 13"}},
		{"an unclean election would undo the new ISR", two(ids{11, 15, 12}, -1, ids{11, 15}, tree.allowUncleanTwo),
			func(a answers) { a.remove(11, "two-0") },
			[]string{"FIRST turn unclean.leader.election.enable off for two-0, since broker 11 would lead", "!zk set"}},
		{"a replica outside the ISR has the longest log", two(ids{12, 13, 11}, 11, ids{11, 12}),
			func(a answers) { a.withhold(11, "two-0"); a.endTwoAt(12, 0); a.endTwoAt(13, 100) },
			[]string{"of brokers 13 and 12, broker 13 has the latest records of two-0", "FIRST leave only broker 13 in the ISR, since broker 12 would lead two-0"}},
		{"the brokers have another ISR", two(ids{13, 15, 12}, -1, ids{15, 13}), func(a answers) { a.seeTwo(ids{13, 15}, -1, ids{12}) },
			[]string{"FIRST leave only broker 12 in the ISR, since broker 13 would lead two-0", "next, elect a new controller"}},
		{"the member of the ISR has an empty log", two(ids{11, 12, 13}, -1, ids{12}), func(a answers) { a.store(12, "two-0", 0) },
			[]string{"FIRST leave only broker 11 in the ISR, since broker 12 would lead two-0", "FIRST leave only broker 13 in the ISR, since broker 12 would lead two-0", "!leave only broker 12"}},
		{"a replica outside the ISR has a larger folder", two(ids{12, 15, 11}, -1, ids{12}), func(a answers) { a.store(11, "two-0", 900) },
			[]string{"FIRST find out whether broker 12 has the records of two-0", "!zk delete /controller"}},
		{"a member of the ISR is down and not a replica", two(ids{12, 13, 11}, -1, ids{12, 15}), nil,
			[]string{"FIRST copy the folders of two-0 from broker 15", "go on only if those have no records that broker 12 lacks"}},
		{"a member of the ISR has returned unchecked", two(ids{12, 15}, -1, ids{12}, func(g tree) {
			g.edit(zkpaths.BrokerPath(12), func(z *zkmeta.Znode) { z.Stat.Czxid = 1_000_000 })
		}), nil,
			[]string{"FIRST copy the folders of two-0 from broker 15", "go on only if those have no records that broker 12 lacks"}},
		{"a move is requested while the leader is outside the ISR", two(ids{11, 13}, 11, ids{13}, func(g tree) {
			g.text(request, `{"version":1,"partitions":[{"topic":"two","partition":0,"replicas":[12]}]}`)
		}), nil,
			[]string{"make the leader the only member of the ISR"}},
		{"a leader outside the ISR refuses to lead", two(ids{12, 15}, 12, ids{15}),
			func(a answers) { a.Broker(12).Leaders.Value[parsed("two-0")] = kafka.NotLeaderOrFollower },
			[]string{"FIRST leave only broker 15 in the ISR, since broker 12 would lead two-0", "elect a new controller before any broker starts"}},
		{"the repair of a registration comes before any election", two(ids{12, 13}, 12, ids{13}, func(g tree) { g.text(zkpaths.BrokerPath(12), "{") }), nil,
			[]string{"FIRST leave only broker 12 in the ISR, since broker 13 would lead two-0"}},
		{"the election that would keep records waits for the guard", two(ids{15, 12, 11}, -1, ids{12, 11}),
			func(a answers) { a.withhold(11, "two-0"); a.forgetTwo(); a.GuardsLostDisks = brokermeta.Known(true) },
			[]string{"but not before there is a leader of two-0", "!zk delete /controller"}},
		{"a deletion may wait for a silent broker", func(g tree) { g.mark(time.Hour) },
			func(a answers) { a.silence(12, brokermeta.ErrUnreachable) },
			[]string{"leave the election until broker-unreachable is gone"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			g, o := healthy(), Options{}
			answerScenario{znodes: c.znodes, brokers: c.brokers}.stage(g, &o)
			expectText(t, mustCheck(t, g.Tree, o), c.want...)
		})
	}
}

func TestNoReplicaListIsGuessedWithoutTheBrokers(t *testing.T) {
	g := healthy()
	two(ids{12, 11}, 15, ids{15})(g)
	expectText(t, mustCheck(t, g.Tree, Options{}), "FIRST find out which brokers have folders of two-0", "!zk set /brokers/topics/two ")
}

func TestIllegalNameComesBeforeTheStepThatItHoldsBack(t *testing.T) {
	g := healthy()
	g.Topic("a b", ids{15, 12})
	g.State("a b", 0, -1, 15)
	expectText(t, mustCheck(t, g.Tree, Options{}), "1. illegal-topic-name", "no commands, because they refuse a topic's name", "!zkcontroller elect unclean")
}
