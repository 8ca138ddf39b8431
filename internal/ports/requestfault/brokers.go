package requestfault

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/transactions"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Broker is what faults need from a broker besides the one that has received a request. Its
// functions do not block, and may be nil.
type Broker struct {
	// EndFetchWaits answers the fetches of consumers that wait for a topic, or for any if that is "".
	EndFetchWaits func(topic string)
	// CoordinateTransaction passes a request to the transaction coordinator.
	CoordinateTransaction func(transactions.Request)
}

// Register adds a broker, or replaces it.
func (s *Set) Register(id kafka.BrokerID, b Broker) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.brokers == nil {
		s.brokers = map[kafka.BrokerID]Broker{}
	}
	s.brokers[id] = b
}

// Broker returns a broker of this process, or the zero value.
func (s *Set) Broker(id kafka.BrokerID) Broker {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.brokers[id]
}

// endFetchWaits makes the fetches that wait meet a new fault now, and not when records arrive.
func (s *Set) endFetchWaits(f *fault) {
	for id, b := range s.brokers {
		if !f.isFor(kmsg.Fetch) || !f.ActsOn(id) || b.EndFetchWaits == nil {
			continue
		}
		topics := f.scope.topics()
		if topics == nil {
			b.EndFetchWaits("")
		}
		for _, topic := range topics {
			b.EndFetchWaits(topic)
		}
	}
}
