package sim

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// searchWitnesses stands in for package dedicated when the controller asks for a witness. A broker answers as soon as
// the controller can reach it. No broker denies the question, and none runs without being registered.
type searchWitnesses struct {
	world *searchWorld

	asked    bool
	answered perBroker[bool]
	// outlasted means that the question is older than a session timeout. A broker that is still registered then has
	// reached ZooKeeper since, even if it has not answered.
	outlasted bool
	awaited   []kafka.Broker // the controller has been told that none of them is a witness yet
	late      bool           // the question has outlasted its event
}

func (s *searchWitnesses) Ask([]kafka.TopicPartition) {
	s.Withdraw()
	s.asked = true
	s.collectAnswers()
}

func (s *searchWitnesses) Withdraw() { *s = searchWitnesses{world: s.world} }

func (s *searchWitnesses) Witnessed(by []kafka.Broker, _ []kafka.BrokerID) bool {
	if len(by) == 0 {
		return false
	}
	s.collectAnswers()
	if slices.ContainsFunc(by, s.isWitness) {
		s.awaited = nil
		s.world.hasLateWitness = s.late
		return true
	}
	s.awaited, s.late = slices.Clone(by), true
	return false
}

func (s *searchWitnesses) AllRunning([]kafka.BrokerID) bool { return false }

func (s *searchWitnesses) collectAnswers() {
	for _, id := range searchBrokers {
		if s.asked && s.world.reachable(id) {
			s.answered[id] = true
		}
	}
}

func (s *searchWitnesses) isWitness(b kafka.Broker) bool {
	sameRegistration := s.world.Brokers[b.ID].Epoch == b.Epoch
	return sameRegistration && (s.answered[b.ID] || s.outlasted)
}

// answer notifies the controller if it waits for a witness and there is one now, and reports whether it did.
func (s *searchWitnesses) answer() bool {
	s.collectAnswers()
	if !slices.ContainsFunc(s.awaited, s.isWitness) {
		return false
	}
	s.awaited = nil
	s.world.candidate().Put(events.BrokerChange{})
	return true
}

// waitsForTime reports whether the question could outlast a session timeout now. That much time cannot pass while a
// dead broker is registered.
func (s *searchWitnesses) waitsForTime() bool {
	return s.asked && !s.outlasted && !slices.ContainsFunc(searchBrokers, s.world.deadButRegistered)
}

func (s *searchWitnesses) timePassed() { s.outlasted = s.outlasted || s.waitsForTime() }

// sessionEnded forgets the answer of a registration that is gone.
func (s *searchWitnesses) sessionEnded(id kafka.BrokerID) { s.answered[id] = false }
