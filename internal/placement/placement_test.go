package placement

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
)

func brokersIn(n, racks int) (brokers []reassign.BrokerRack) {
	for i := range n {
		brokers = append(brokers, reassign.BrokerRack{ID: kafka.BrokerID(i), Rack: fmt.Sprint(i % racks), HasRack: true})
	}
	return brokers
}

// created returns topics of three replicas as Kafka places them.
func created(t testing.TB, brokers []reassign.BrokerRack, topics, partitions int) (all []Partition) {
	for n := range topics {
		rows, err := reassign.AutoAssign(brokers, partitions, 3, n, n, 0)
		if err != nil {
			t.Fatal(err)
		}
		for p := range int32(partitions) {
			all = append(all, Partition{fmt.Sprint("t", n), rows[p]})
		}
	}
	return all
}

func TestRemovingABrokerCopiesOnlyItsReplicas(t *testing.T) {
	before := created(t, brokersIn(10, 1), 1, 30)
	after, err := Propose(before, brokersIn(9, 1))
	if err != nil {
		t.Fatal(err)
	}
	copies := 0
	for i, p := range before {
		copies += len(kafka.Without(after[i], p.Replicas))
		if p.Replicas[0] != 9 && after[i][0] != p.Replicas[0] {
			t.Errorf("%v becomes %v: its leader could have stayed", p.Replicas, after[i])
		}
	}
	if copies != 9 {
		t.Errorf("%d copies, want 9", copies)
	}
}

func TestNewBrokerGetsItsShareOfTopicsAndLeaders(t *testing.T) {
	before := created(t, brokersIn(3, 1), 4, 12)
	after, err := Propose(before, brokersIn(4, 1))
	if err != nil {
		t.Fatal(err)
	}
	share, leads := map[string]int{}, 0
	for i, list := range after {
		if slices.Contains(list, 3) {
			share[before[i].Topic]++
		}
		if list[0] == 3 {
			leads++
		}
	}
	counts := slices.Sorted(maps.Values(share)) // the spread only breaks ties, so it may be off by one
	if len(counts) != 4 || counts[0] < 8 || counts[3] > 10 || leads < 11 || leads > 13 {
		t.Errorf("it has %v and leads %d of 48", share, leads)
	}
}

func TestRefusals(t *testing.T) {
	partitions := created(t, brokersIn(3, 1), 1, 1)
	if _, err := Propose(partitions, brokersIn(2, 1)); err == nil {
		t.Error("three replicas fit on two brokers")
	}
	if _, err := Propose(partitions, append(brokersIn(3, 1), reassign.BrokerRack{ID: 7})); !errors.Is(err, ErrMixedRacks) {
		t.Errorf("mixed racks: %v", err)
	}
}

// legalSets returns all sorted sets of a size that reach as many racks as possible.
func legalSets(brokers []reassign.BrokerRack, size int) (sets [][]kafka.BrokerID) {
	for mask := range 1 << len(brokers) {
		var set []kafka.BrokerID
		all, used := map[string]bool{}, map[string]bool{}
		for i, b := range brokers {
			all[b.Rack] = true
			if mask>>i&1 == 1 {
				set, used[b.Rack] = append(set, b.ID), true
			}
		}
		if len(set) == size && len(used) == min(size, len(all)) {
			sets = append(sets, set)
		}
	}
	return sets
}

// bestScore tries all choices. An even load counts first, then few copies.
func bestScore(partitions []Partition, choices func(i int) [][]kafka.BrokerID) int {
	copiesByLoad := map[[6]int]int{{}: 0}
	for i, p := range partitions {
		next := map[[6]int]int{}
		for _, set := range choices(i) {
			added := len(kafka.Without(set, p.Replicas))
			for load, copies := range copiesByLoad {
				for _, id := range set {
					load[id]++
				}
				if known, ok := next[load]; !ok || copies+added < known {
					next[load] = copies + added
				}
			}
		}
		copiesByLoad = next
	}
	best := math.MaxInt
	for load, score := range copiesByLoad {
		for _, n := range load {
			score += 1000 * n * n
		}
		best = min(best, score)
	}
	return best
}

func TestNoPlanIsBetter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		brokers := brokersIn(rapid.IntRange(2, 6).Draw(t, "brokers"), 1)
		for i := range brokers {
			brokers[i].Rack = fmt.Sprint(rapid.IntRange(0, 3).Draw(t, "rack"))
		}
		id := rapid.SampledFrom([]kafka.BrokerID{0, 1, 7, 2, 3, 4, 5, 6})
		list := rapid.SliceOfNDistinct(id, 1, min(4, len(brokers)), rapid.ID)
		var before, again []Partition
		for _, replicas := range rapid.SliceOfN(list, 1, 6).Draw(t, "partitions") {
			before = append(before, Partition{"t", replicas})
		}
		after, err := Propose(before, brokers)
		if err != nil {
			t.Fatal(err)
		}
		legal := func(i int) [][]kafka.BrokerID { return legalSets(brokers, len(before[i].Replicas)) }
		for i, list := range after {
			set := slices.Sorted(slices.Values(list))
			if !slices.ContainsFunc(legal(i), func(s []kafka.BrokerID) bool { return slices.Equal(s, set) }) {
				t.Fatalf("%v is not legal", list)
			}
			again = append(again, Partition{"t", list})
		}
		got := bestScore(before, func(i int) [][]kafka.BrokerID { return after[i : i+1] })
		if want := bestScore(before, legal); got != want {
			t.Fatalf("%v scores %d, the best plan %d", after, got, want)
		}
		if second, _ := Propose(again, brokers); !slices.EqualFunc(second, after, slices.Equal) {
			t.Fatalf("a second run changes %v to %v", after, second)
		}
	})
}

func BenchmarkPropose(b *testing.B) {
	for _, brokers := range []int{99, 150} {
		for _, topics := range []int{100, 1000} {
			b.Run(fmt.Sprintf("100-to-%d-brokers/%d-partitions", brokers, 100*topics), func(b *testing.B) {
				before := created(b, brokersIn(100, 4), topics, 100)
				for b.Loop() {
					if _, err := Propose(before, brokersIn(brokers, 4)); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
