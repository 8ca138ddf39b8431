package overview

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A stranger is an id that only a reassignment or a new topic names. It may be a typo, so the pages do not count it as
// a broker, and say "not registered" instead of "down".

// Stranger reports whether an id is not registered, and nothing shows that it ever was.
func (s *Summary) Stranger(id kafka.BrokerID) bool {
	b := s.broker(id)
	return b != nil && !b.lived && s.down(id)
}

// BrokerCount counts the brokers that are not strangers.
func (s *Summary) BrokerCount() (n int) {
	for _, b := range s.Brokers {
		if !s.Stranger(b.ID) {
			n++
		}
	}
	return n
}

// Absence returns the role of the replicas of a broker that is not registered.
func (s *Summary) Absence(id kafka.BrokerID) Role {
	if s.Stranger(id) {
		return Unregistered
	}
	return Down
}

// Refine returns a replica's role as the pages name it: Unregistered instead of Down for a stranger.
func (s *Summary) Refine(id kafka.BrokerID, r Role) Role {
	if r == Down {
		return s.Absence(id)
	}
	return r
}

// findTraces marks the brokers that have left a trace outside the partitions.
func (s *Summary) findTraces(c *zkmeta.Cluster, seen []kafka.BrokerID) {
	for i := range s.Brokers {
		b := &s.Brokers[i]
		b.lived = b.lived || b.Registered || slices.Contains(seen, b.ID) || c.BrokerConfigs[humanize.Number(b.ID)] != nil
	}
}

// showsLife reports whether a partition suggests that the broker of one of its replicas has run.
func (s *Summary) showsLife(t *zkmeta.Topic, p *zkmeta.Partition, id kafka.BrokerID) bool {
	state := p.State.Payload
	switch {
	case p.State.Status == zkmeta.Missing:
		return false
	case p.State.Status != zkmeta.Present, slices.Contains(state.ISR, id):
		return true
	case slices.Contains(s.assignment(t, p).Adding, id):
		return false
	}
	// The only trace of a dead follower is that the first state was rewritten.
	return p.State.Stat.Version > 0 || state.LeaderEpoch > 0
}
