package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestRackRuleAgreesWithTryingAllSets(t *testing.T) {
	for seed := range sampling.Seeds(seeds) {
		random := rand.New(rand.NewPCG(seed, 0))
		brokers := randomBrokers(random)
		racks, factor := NewRacks(brokers), 1+random.IntN(len(brokers))
		legal := legalSets(brokers, factor)
		least := crowding(brokers, legal[0])
		for _, set := range allSets(brokers, factor) {
			obeys := crowding(brokers, set) == least
			if racks.Improvable(set) == obeys || slices.Equal(racks.Spread(set), racks.Best(factor)) != obeys {
				t.Fatalf("seed %d: %v on %v is spread %v, at best %v", seed, set, brokers, racks.Spread(set), racks.Best(factor))
			}
		}
		have := legal[random.IntN(len(legal))][:random.IntN(factor)]
		if got := racks.TopUp(have, factor, int(seed)); len(got) != factor || crowding(brokers, got) != least || !slices.Equal(got[:len(have)], have) {
			t.Fatalf("seed %d: %v is topped up to %v on %v", seed, have, got, brokers)
		}
	}
}

func TestUnknownBrokers(t *testing.T) {
	racks, list := NewRacks(brokersIn(6, 2)), []kafka.BrokerID{0, 2, 4, 9}
	if racks.Improvable(list) || racks.Spread(list).Uneven() {
		t.Error("a verdict without the rack of broker 9")
	}
	if got := fmt.Sprint(racks.TopUp([]kafka.BrokerID{9, 0, 9}, 3, 2), racks.TopUp(nil, 7, 0), NewRacks(nil).TopUp(nil, 1, 5)); got != "[9 0 3] [0 1 2 3 4 5] []" {
		t.Error(got)
	}
}

func TestMostByKafka(t *testing.T) {
	for _, c := range []struct {
		brokers      []BrokerRack
		factor, want int
	}{{brokersIn(7, 3), 3, 1}, {brokersIn(8, 2), 4, 2}, {brokersIn(5, 2), 4, 3}, {brokersIn(9, 3), 6, 3}} {
		if got := NewRacks(c.brokers).MostByKafka(c.factor); got != c.want {
			t.Errorf("%d replicas on %v: %d, want %d", c.factor, c.brokers, got, c.want)
		}
	}
}
