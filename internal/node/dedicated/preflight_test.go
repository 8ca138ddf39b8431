package dedicated

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestOnlyUncheckedBrokersCauseACheck(t *testing.T) {
	seen := kafka.Broker{ID: 1, Epoch: 7, Endpoints: []kafka.Endpoint{{Port: 9092}}}
	for name, change := range map[string]func(*kafka.Broker){
		"same": func(*kafka.Broker) {}, "other": func(b *kafka.Broker) { b.ID++ },
		"restarted": func(b *kafka.Broker) { b.Epoch++ }, "moved": func(b *kafka.Broker) { b.Endpoints = nil },
	} {
		f, b := &Preflight{woken: make(chan struct{}, 1)}, seen
		f.checked.Store(&[]brokerFacts{{registration: registration{Registration: zkpaths.Registration{Broker: seen}}}})
		change(&b)
		if f.Meet(b); (len(f.woken) == 0) != (name == "same") {
			t.Errorf("%s broker: %d checks", name, len(f.woken))
		}
	}
}
