package reassignplan

import (
	"context"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// withPay returns brokers 1 to n, of which only the first has a rack, and a topic with these lists.
func withPay(n kafka.BrokerID, lists ...ids) *treetest.Builder {
	b := treetest.New()
	b.Broker(1, "a")
	for id := range n - 1 {
		b.Broker(id+2, "")
	}
	b.Controller(1)
	b.Topic("pay", lists...)
	return b
}

// leaders returns how often each broker is first after the plan.
func leaders(r *Report) (n []int) {
	for _, id := range slices.Sorted(maps.Keys(r.Spread)) {
		n = append(n, r.Spread[id].After.Leaders)
	}
	return n
}

func TestDemote(t *testing.T) {
	three := Goals{Demote: ids{3}}
	t.Run("the successors take turns", func(t *testing.T) {
		r := generate(t, withPay(3, slices.Repeat([]ids{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}, 4)...).Tree, three)
		equal(t, "[6 6 0] 0 4 true []", leaders(r), r.Cost.Copies, r.Cost.Leaders, r.NeedsElection, r.Findings)
	})
	t.Run("other leaders stay unless they are balanced too", func(t *testing.T) {
		tree := withPay(3, ids{1, 2, 3}, ids{1, 2, 3}, ids{1, 3, 2}, ids{3, 1, 2}).Tree
		equal(t, "[{pay-2 [1 2 3]} {pay-3 [2 1 3]}]", generate(t, tree, three).Folder.All.Moves)
		equal(t, "[2 2 0]", leaders(generate(t, tree, Goals{Demote: ids{3}, Balance: placement.Options{Leaders: true}})))
	})
	t.Run("only demoted replicas", func(t *testing.T) {
		r := generate(t, withPay(3, ids{3, 2}, ids{3, 2, 1}).Tree, Goals{Demote: ids{2, 3}})
		found(t, r, "only-demoted-replicas", "pay-0", "add a replica")
		equal(t, "[{pay-1 [1 3 2]}]", r.Folder.All.Moves)
	})
	t.Run("all brokers", func(t *testing.T) {
		r := generate(t, withPay(2, ids{1, 2}).Tree, Goals{Demote: ids{1, 2}})
		found(t, r, "only-demoted-replicas", "pay-0", "")
		equal(t, "[] false", r.Folder.All.Moves, r.NeedsElection)
	})
	t.Run("replicas out of sync", func(t *testing.T) {
		b := withPay(3, ids{3, 1, 2}, ids{1, 2, 3}, ids{3, 1})
		b.State("pay", 0, 3, 3, 2)
		b.State("pay", 1, 3, 3, 2)
		b.State("pay", 2, 3, 3)
		r := generate(t, b.Tree, three)
		found(t, r, "no-successor-in-sync", "pay-2", "repeat the election")
		equal(t, "[{pay-0 [2 1 3]} {pay-1 [2 1 3]} {pay-2 [1 3]}] 1", r.Folder.All.Moves, len(r.Findings))

		old := Goals{Demote: ids{3}, Conditions: Conditions{Settings: rehearsal.DefaultSettings()}}
		old.Settings.Version, old.Settings.Origins = kafka.V2_3IV0, map[string]string{"inter.broker.protocol.version": "--config"}
		r = generate(t, b.Tree, old)
		found(t, r, "under-replicated", "pay-0", "before protocol version 2.4")
		equal(t, "[] [pay-0 pay-1 pay-2]", r.Folder.All.Moves, r.Skipped)
	})
	t.Run("it is last, but leads", func(t *testing.T) {
		b := withPay(3, ids{1, 2, 3})
		b.State("pay", 0, 3, 1, 2, 3)
		r := generate(t, b.Tree, three)
		equal(t, "[] true", r.Folder.All.Moves, r.NeedsElection)
	})
	t.Run("it is down", func(t *testing.T) {
		b := withPay(2, ids{3, 1, 2})
		b.State("pay", 0, 1, 1, 2)
		r := generate(t, b.Tree, three)
		equal(t, "[{pay-0 [1 2 3]}] []", r.Folder.All.Moves, r.Findings)
		execute(t, b.Tree, r.Folder.All.Moves)
	})
	t.Run("it is unknown", func(t *testing.T) {
		r := generate(t, withPay(2, ids{1, 2}).Tree, three)
		found(t, r, "unknown-broker", "broker 3", "check --demote")
		equal(t, "false", *r.Accepted)
	})
}

func TestAnyDemotionIsSound(t *testing.T) {
	t.Run("it only reorders, and lets a replica in sync lead", rapid.MakeCheck(func(t *rapid.T) {
		tree := drawCluster(t)
		goals := Goals{Demote: rapid.SliceOfNDistinct(rapid.SampledFrom(ids{1, 2, 3}), 1, 3, rapid.ID).Draw(t, "demoted")}
		goals.Balance.Leaders = rapid.Bool().Draw(t, "balance")
		c, r := read(t, tree), generate(t, tree, goals)
		after := map[int32]ids{}
		for _, m := range r.Folder.All.Moves {
			after[m.Partition.Partition] = m.Replicas
		}
		for _, p := range c.Topic("pay").Partitions {
			list, changed := after[p.Partition]
			if !changed {
				list = p.Replicas
			}
			others, able := kafka.Without(list, goals.Demote), kafka.Without(p.State.Payload.ISR, goals.Demote)
			mustHandOver := slices.Contains(goals.Demote, p.Leader()) && len(able) > 0
			switch {
			case p.Leader() == kafka.NoLeader:
				equal(t, "false", changed)
			case !slices.Equal(slices.Sorted(slices.Values(list)), slices.Sorted(slices.Values(p.Replicas))):
				t.Fatalf("%v is no reordering of %v", list, p.Replicas)
			case !slices.Equal(list[:len(others)], others):
				t.Fatalf("%v has a demoted broker before another", list)
			case mustHandOver && !slices.Contains(able, list[0]):
				t.Fatalf("the first of %v cannot lead", list)
			}
		}
	}))
}

func TestGeneratedPlansDoNotConcentrateLeaders(t *testing.T) {
	t.Run("on Kafka's placement", rapid.MakeCheck(func(t *rapid.T) {
		n := rapid.IntRange(2, 6).Draw(t, "brokers")
		leaving := ids{1, 2}[:rapid.IntRange(1, min(2, n-1)).Draw(t, "leaving")]
		goals, most := Goals{Demote: leaving}, n
		if rapid.Bool().Draw(t, "decommission") {
			goals, most = Goals{Decommission: leaving}, n-len(leaving)
		}
		b := treetest.New()
		var brokers []placement.BrokerRack
		for id := range kafka.BrokerID(n) {
			b.Broker(id+1, "")
			brokers = append(brokers, placement.BrokerRack{ID: id + 1})
		}
		b.Controller(1)
		rows, err := placement.AutoAssign(brokers, rapid.IntRange(1, 18).Draw(t, "partitions"), rapid.IntRange(1, min(3, most)).Draw(t, "factor"),
			rapid.IntRange(0, n-1).Draw(t, "start"), rapid.IntRange(0, n-1).Draw(t, "shift"), 0)
		equal(t, "<nil>", err)
		lists := make([]ids, len(rows))
		for p, row := range rows {
			lists[p] = row
		}
		b.Topic("pay", lists...)
		moves := generate(t, b.Tree, goals).Folder.All.Moves
		r, err := rehearsal.Run(context.Background(), b.Tree, rehearsal.Reassign{Moves: moves}, rehearsal.Options{Settings: rehearsal.DefaultSettings()})
		equal(t, "<nil> 0", err, count(r.Findings, "concentrated-leaders"))
	}))
}
