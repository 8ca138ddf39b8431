package placement

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// roundRobin returns a topic whose partition p starts at broker p, among the first n.
func roundRobin(partitions, replicas, n, factor int) (all []Partition) {
	for p := range partitions {
		list := make([]kafka.BrokerID, replicas)
		for i := range list {
			list[i] = kafka.BrokerID((p + i) % n)
		}
		all = append(all, Partition{Topic: "t", Replicas: list, Factor: factor, Size: 1})
	}
	return all
}

func propose(t *testing.T, before []Partition, brokers []BrokerRack, o Options) (after [][]kafka.BrokerID, copies int) {
	t.Helper()
	after, err := Propose(before, brokers, o)
	if err != nil {
		t.Fatal(err)
	}
	for i, p := range before {
		copies += len(kafka.Without(after[i], p.Replicas))
	}
	return after, copies
}

func TestTwoDataCentersKeepTwoReplicasEach(t *testing.T) {
	lopsided := []Partition{{Topic: "t", Replicas: []kafka.BrokerID{0, 2, 4, 1}}}
	for name, c := range map[string]struct {
		before  []Partition
		brokers []BrokerRack
		Options
		copies int
	}{
		"two more brokers":        {roundRobin(24, 4, 6, 0), brokersIn(8, 2), Options{Replicas: true}, 24},
		"by bytes":                {roundRobin(24, 4, 6, 0), brokersIn(8, 2), Options{Bytes: true}, 24},
		"two more in one rack":    {roundRobin(24, 4, 6, 0), slices.Delete(brokersIn(9, 2), 7, 8), Options{Replicas: true}, 18},
		"from two replicas":       {roundRobin(24, 2, 6, 4), brokersIn(6, 2), Options{}, 48},
		"from six replicas":       {roundRobin(24, 6, 6, 4), brokersIn(6, 2), Options{}, 0},
		"one broker less":         {roundRobin(24, 4, 6, 0), brokersIn(5, 2), Options{}, 16},
		"three and one is mended": {lopsided, brokersIn(6, 2), Options{Racks: true}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			after, copies := propose(t, c.before, c.brokers, c.Options)
			if i := slices.IndexFunc(after, func(list []kafka.BrokerID) bool { return crowding(c.brokers, list) != 2*2+2*2 }); i >= 0 {
				t.Errorf("%v becomes %v", c.before[i].Replicas, after[i])
			}
			if copies != c.copies {
				t.Errorf("%d copies, want %d", copies, c.copies)
			}
		})
	}
}

// successors counts the second replicas of the lists that a broker leads, in ascending order.
func successors(lists [][]kafka.BrokerID, leader kafka.BrokerID) []int {
	counts := map[kafka.BrokerID]int{}
	for _, list := range lists {
		if list[0] == leader {
			counts[list[1]]++
		}
	}
	return slices.Sorted(maps.Values(counts))
}

func TestEverySurvivorTakesOverItsShare(t *testing.T) {
	for factor := 2; factor <= 3; factor++ {
		after, copies := propose(t, roundRobin(60, 1, 6, factor), brokersIn(6, 1), Options{})
		for leader := range kafka.BrokerID(6) {
			if got := successors(after, leader); fmt.Sprint(got) != "[2 2 2 2 2]" || copies != 60*(factor-1) {
				t.Errorf("factor %d: after %d copies, the partitions of %d go to %v", factor, copies, leader, got)
			}
		}
	}
}

func TestLeadersOfARemovedBrokerAreShared(t *testing.T) {
	after, copies := propose(t, roundRobin(48, 3, 3, 0), slices.Delete(brokersIn(6, 1), 2, 3), Options{})
	var load, leads [6]int
	for _, list := range after {
		leads[list[0]]++
		for _, id := range list {
			load[id]++
		}
	}
	slices.Sort(leads[3:])
	if got, want := fmt.Sprint(copies, load, leads), "48 [48 48 0 16 16 16] [16 16 0 5 5 6]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, leader := range []kafka.BrokerID{0, 1, 3, 4, 5} {
		if got := successors(after, leader); len(got) < 2 || got[len(got)-1]-got[0] > 1 {
			t.Errorf("the partitions of %d go to %v", leader, got)
		}
	}
}

// seeds is the number of random layouts in each test.
const seeds = 150

func randomBrokers(random *rand.Rand) []BrokerRack {
	brokers, racks := brokersIn(3+random.IntN(6), 1), 1+random.IntN(4)
	for i := range brokers {
		brokers[i].Rack = fmt.Sprint(random.IntN(racks))
	}
	return brokers
}

// The test that no plan is better leaves out bytes, pinned replicas and Kafka's placement.
func TestEveryGoalObeysTheRackRule(t *testing.T) {
	for seed := range sampling.Seeds(seeds) {
		random := rand.New(rand.NewPCG(seed, 0))
		all := randomBrokers(random)
		brokers := all[random.IntN(2):]
		size, factor := 1+random.IntN(len(brokers)), random.IntN(2)*random.IntN(len(brokers)+1)
		sets := allSets(all, size)
		var before []Partition
		for range 20 {
			list := slices.Clone(sets[random.IntN(len(sets))])
			random.Shuffle(size, func(i, j int) { list[i], list[j] = list[j], list[i] })
			before = append(before, Partition{Topic: "t", Replicas: list, Factor: factor, Size: random.Int64N(9), Keep: list[:random.IntN(2)]})
		}
		best := crowding(brokers, legalSets(brokers, before[0].factor())[0])
		for _, o := range []Options{{}, {Leaders: true}, {Racks: true}, {Replicas: true}, {Bytes: true}, {FromScratch: true}} {
			after, _ := propose(t, before, brokers, o)
			for i, list := range after {
				p := before[i]
				stays := len(list) == size && len(kafka.Without(list, p.Replicas)) == 0 && !o.Racks && !o.Replicas && !o.Bytes
				if len(list) != p.factor() || !stays && crowding(brokers, list) != best {
					t.Fatalf("seed %d, %+v: %v becomes %v on %v", seed, o, p.Replicas, list, brokers)
				}
			}
		}
	}
}

// More replicas for topics of one: what a failed broker led goes to all survivors
// in other racks.
func TestSuccessorsAreBalanced(t *testing.T) {
	for seed := range sampling.Seeds(seeds) {
		random := rand.New(rand.NewPCG(seed, 0))
		racks := 1 + random.IntN(3)
		n := racks * (3 + random.IntN(3))
		brokers, before := brokersIn(n, racks), roundRobin(n*(1+random.IntN(20)), 1, n, 2+random.IntN(2))
		perTopic := 1 + random.IntN(len(before))
		for i := range before {
			before[i].Topic = fmt.Sprint(i / perTopic)
		}
		after, _ := propose(t, before, brokers, Options{})
		survivors := n - n/racks
		if racks == 1 {
			survivors = n - 1
		}
		share := (len(before)/n + survivors - 1) / survivors
		for _, b := range brokers {
			if got := successors(after, b.ID); slices.Max(got) > share+1 {
				t.Fatalf("seed %d: the partitions of %d go to %v of %d survivors", seed, b.ID, got, survivors)
			}
		}
	}
}

func TestEmptyBrokersShareTheLeadersOfARemovedOne(t *testing.T) {
	for seed := range sampling.Seeds(seeds) {
		random := rand.New(rand.NewPCG(seed, 0))
		n, empty := 3+random.IntN(3), 2+random.IntN(3)
		before := roundRobin(n*(2+random.IntN(20)), 1+random.IntN(3), n, 0)
		after, copies := propose(t, before, brokersIn(n+empty, 1)[1:], Options{})
		leads := make([]int, n+empty)
		for _, list := range after {
			leads[list[0]]++
		}
		if slices.Max(leads[n:])-slices.Min(leads[n:]) > 1 || copies != len(before)/n*len(before[0].Replicas) {
			t.Fatalf("seed %d: after %d copies, the brokers lead %v", seed, copies, leads)
		}
	}
}
