package reassignplan

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	_ "github.com/zkcontroller/zkcontroller/internal/tests/fixedseed"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// drawCluster returns brokers 1 to 5; broker 6 is down.
func drawCluster(t *rapid.T) *zkmeta.Tree {
	b := treetest.New()
	for id := range kafka.BrokerID(5) {
		b.Broker(id+1, rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "rack"))
	}
	lists := rapid.SliceOfN(rapid.SliceOfNDistinct(rapid.SampledFrom(ids{1, 2, 3, 4, 5, 6}), 1, 3, rapid.ID), 3, 12).Draw(t, "lists")
	b.Topic("pay", lists...)
	for i, list := range lists {
		if isr := kafka.Without(list, ids{6, kafka.BrokerID(rapid.IntRange(0, 12).Draw(t, "lagging"))}); len(isr) > 0 {
			b.State("pay", int32(i), rapid.SampledFrom(isr).Draw(t, "leader"), isr...)
		} else {
			b.State("pay", int32(i), kafka.NoLeader, list[0])
		}
	}
	b.Topic("gone", ids{1, 2})
	b.Set(zkpaths.DeleteTopics+"/gone", nil)
	b.Topic("busy", ids{1, 2})
	b.Set(zkpaths.ReassignPartitions, []byte(`{"version":1,"partitions":[{"topic":"busy","partition":0,"replicas":[3]}]}`))
	return b.Tree
}

func drawGoals(t *rapid.T) Goals {
	limit := func() Limit {
		return Limit{rapid.IntRange(0, 6).Draw(t, "moves"), 10 * rapid.Int64Range(0, 6).Draw(t, "bytes")}
	}
	g := Goals{Factor: rapid.IntRange(0, 3).Draw(t, "factor"), Balance: rapid.Make[placement.Options]().Draw(t, "balance"), Batch: limit(),
		Decommission: rapid.SliceOfN(rapid.SampledFrom(ids{1, 6, 2}), 0, 2).Draw(t, "leaving"),
		Conditions:   paySizes(rapid.SliceOfN(rapid.Int64Range(0, 9), 12, 12).Draw(t, "sizes")...)}
	if rapid.Bool().Draw(t, "limited") {
		g.Max = limit()
	}
	return g
}

func checkStep(t *rapid.T, c *zkmeta.Cluster, g Goals, s planfile.Step) {
	// uneven reports whether a replica could go to a rack that has two fewer.
	uneven := func(list, allowed ids) bool {
		in := map[string]int{}
		for _, id := range list {
			in[c.Broker(id).Payload.Rack]++
		}
		most := slices.Max(slices.Collect(maps.Values(in)))
		return slices.ContainsFunc(kafka.Without(allowed, list), func(id kafka.BrokerID) bool { return in[c.Broker(id).Payload.Rack]+1 < most })
	}
	allowed := kafka.Without(ids{1, 2, 3, 4, 5}, g.Decommission)
	for i, m := range s.Moves {
		p := c.Partition(m.Partition)
		n, inSync := cmp.Or(g.Factor, len(p.Replicas)), kafka.Without(p.State.Payload.ISR, g.Decommission)
		switch reordered := n == len(p.Replicas) && len(kafka.Without(m.Replicas, p.Replicas)) == 0; {
		case m.Partition.Topic != "pay" || p.Leader() < 0:
			t.Fatalf("%v should be left out", m)
		case len(m.Replicas) != n || len(kafka.Without(allowed, m.Replicas)) != len(allowed)-n:
			t.Fatalf("%v does not have %d different brokers of %v", m, n, allowed)
		case !reordered && uneven(m.Replicas, allowed):
			t.Fatalf("%v could be spread more evenly", m)
		case len(p.State.Payload.ISR) < len(p.Replicas) && len(inSync) > 0 && slices.Equal(kafka.Without(inSync, m.Replicas), inSync):
			t.Fatalf("%v loses its last in-sync replica", m)
		}
		equal(t, fmt.Sprint(m.Partition, p.Replicas), s.Back[i].Partition, s.Back[i].Replicas)
	}
}

func checkBatches(t *rapid.T, c *zkmeta.Cluster, g Goals, r *Report) {
	var joined []zkpaths.Reassignment
	inSync := func(m zkpaths.Reassignment) int { return len(c.Partition(m.Partition).State.Payload.ISR) }
	for _, s := range r.Folder.Batches {
		checkStep(t, c, g, s)
		var bytes int64
		for _, m := range s.Moves {
			bytes += r.Cost.ByPartition[m.Partition]
			if slices.ContainsFunc(joined, func(earlier zkpaths.Reassignment) bool { return inSync(earlier) > inSync(m) }) {
				t.Fatalf("%v comes too late", m)
			}
		}
		if len(s.Moves) > 1 && !g.Batch.allows(len(s.Moves), bytes) {
			t.Fatalf("%v exceeds the limit", s.Moves)
		}
		joined = append(joined, s.Moves...)
	}
	slices.SortFunc(joined, func(a, b zkpaths.Reassignment) int { return a.Partition.Compare(b.Partition) })
	equal(t, fmt.Sprint(r.Folder.All.Moves), joined)
}

func TestAnyPlanIsSound(t *testing.T) {
	t.Run("rules hold in every batch", rapid.MakeCheck(func(t *rapid.T) {
		tree, g := drawCluster(t), drawGoals(t)
		c, r := read(t, tree), generate(t, tree, g)
		equal(t, "true [gone busy-0] true", *r.Accepted, r.Skipped[:2], g.Max.allows(len(r.Folder.All.Moves), *r.Cost.Bytes))
		checkStep(t, c, g, r.Folder.All)
		if g.Batch != (Limit{}) {
			checkBatches(t, c, g, r)
		}
		if again := generate(t, tree, g); !reflect.DeepEqual(r, again) {
			t.Fatalf("first %+v, then %+v", r, again)
		}
	}))
}

func TestBatchesShareTheBrokers(t *testing.T) {
	moves := []move{{added: ids{1}}, {added: ids{1}}, {added: ids{2}}, {added: ids{2}}}
	batches := split(moves, Limit{Moves: 2})
	equal(t, "2 [1] [2]", len(batches), batches[0][0].added, batches[0][1].added)
}

func TestLargePlanIsSplitToFitZnodes(t *testing.T) {
	b := treetest.Large(2, 0)
	b.Topic(strings.Repeat("t", 249), slices.Repeat([]ids{{1}}, 3600)...)
	for _, limit := range []Limit{{}, {Bytes: 1 << 30}} {
		batches := generate(t, b.Tree, Goals{Decommission: ids{1}, Batch: limit}).Folder.Batches
		equal(t, "2 true", len(batches), len(zkpaths.EncodeReassignments(batches[0].Moves)) < 998_000)
	}
}
