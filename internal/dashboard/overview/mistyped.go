package overview

import "github.com/zkcontroller/zkcontroller/kafka"

// MayBeMistyped reports whether an id is not registered, and nothing suggests that it ever was. The pages do not count
// it as a broker, and say "not registered" instead of "down".
func (s *Summary) MayBeMistyped(id kafka.BrokerID) bool {
	b := s.broker(id)
	return b != nil && !b.trace.Lived && !b.trace.Unclear && s.down(id)
}

// BrokerCount counts the brokers, without ids that may be mistyped.
func (s *Summary) BrokerCount() (n int) {
	for _, b := range s.Brokers {
		if !s.MayBeMistyped(b.ID) {
			n++
		}
	}
	return n
}

// Absence returns the role of the replicas of a broker that is not registered.
func (s *Summary) Absence(id kafka.BrokerID) Role { return s.Refine(id, Down) }

// Refine returns a replica's role as the pages name it: Unregistered instead of Down if the id may be mistyped.
func (s *Summary) Refine(id kafka.BrokerID, r Role) Role {
	if r == Down && s.MayBeMistyped(id) {
		return Unregistered
	}
	return r
}
