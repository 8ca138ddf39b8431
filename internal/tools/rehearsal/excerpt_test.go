package rehearsal

import (
	"math/rand/v2"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Options.After makes a rehearsal load the whole tree.
func TestExcerptGivesTheSameReport(t *testing.T) {
	wide := func(g *treetest.Builder) { g.Topic("wide", ids{11, 12}, ids{13, 14}, ids{12}, ids{14, 11}, ids{13}) }
	troubles := []edit{moving, solo(19), state(log0, 11, 11), state(log0, -1, 11, 12), state(pay0, 14, 11, 12, 13),
		without("/brokers/ids/12"), without(zkpaths.PartitionStatePath(log0)), without(zkpaths.ControllerEpoch),
		set("/admin/delete_topics/log", ""), set(zkpaths.ReassignPartitions, requested),
		configured("topics/wide", minISRKey, "2"), configured("topics/log", uncleanKey, "true")}
	random := rand.New(rand.NewPCG(sampling.Seed(1), 2))
	for _, v := range []kafka.ProtocolVersion{kafka.V2_2IV0, kafka.V3_9IV0} {
		part := Options{Settings: Settings{Version: v, MinISR: 1, DeleteTopics: true}, Steps: true, Writes: true}
		whole := part
		whole.After = true
		for _, trouble := range troubles {
			g := treetest.New()
			g.Tree = run(t, given(wide), Failover{}, whole).After // gives the topics ids
			trouble(g)
			troubles[random.IntN(len(troubles))](g)
			for _, c := range []Change{Stop{ids{14}}, Lose{ids{11}}, Stop{ids{13, 14}}} {
				equal(t, text(run(t, g.Tree, c, whole)), run(t, g.Tree, c, part))
			}
		}
	}
}

func TestExcerptLeavesOutOtherBrokers(t *testing.T) {
	run(t, given(), changeFunc(func(r *rehearsal) {
		part := r.excerpt(Stop{ids{13}})
		_, hasPay := part.Get(zkpaths.PartitionStatePath(pay0))
		_, hasLog := part.Get(zkpaths.PartitionStatePath(log0))
		equal(t, "true,false", hasPay, hasLog)
	}), Options{Settings: old})
}
