package timeline

import (
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A standby has no znode, so only its own events show that it exists. Each election causes one, so a controller
// that was silent at the latest election has ended.

// electionSlack is how much earlier than the winner's event a standby's event for the same election may begin.
const electionSlack = 5 * time.Second

// role is what a controller was from an event on.
type role struct {
	ringSeq    uint64
	time       time.Time // of its latest event in this role
	controller kafka.BrokerID
	epoch      int32 // 0 unless it is active
	ended      bool
}

// roles has the latest changes of the controllers' roles, in order.
type roles struct {
	changes []*role
	latest  map[kafka.BrokerID]*role
	term    *role // of the latest active controller
}

func (r *roles) apply(e *Event) {
	const kept = 1000
	if e.Seq == 0 || e.Deduced() || e.Controller == unknown {
		return
	}
	now := &role{e.RingSeq, e.Time, e.Controller, e.Epoch, e.Name == events.Shutdown{}.Name() || e.Name == events.Expire{}.Name()}
	was := r.latest[e.Controller]
	switch same := was != nil && was.epoch == now.epoch && was.ended == now.ended; {
	case same && now.epoch > 0:
		return
	case same && (r.term == nil || was.ringSeq > r.term.ringSeq):
		was.time = e.Time
		return
	case was != nil && was.ended && now.epoch == 0 && e.Name != events.Startup{}.Name():
		return // it only empties its queue
	case now.epoch > 0:
		r.term = now
	}
	if r.latest == nil {
		r.latest = map[kafka.BrokerID]*role{}
	}
	r.latest[e.Controller], r.changes = now, append(r.changes[max(len(r.changes)+1-kept, 0):], now)
}

// Standbys returns the controllers that stood by after the event with a RingSeq. One that was killed stays among
// them until the next election.
func (r *Ring) Standbys(seq uint64) []kafka.BrokerID {
	r.mu.Lock()
	defer r.mu.Unlock()
	var elected time.Time
	latest := map[kafka.BrokerID]*role{}
	for _, change := range r.roles.changes {
		if change.ringSeq > seq {
			break
		}
		latest[change.controller] = change
		if change.epoch > 0 {
			elected = change.time
		}
	}
	maps.DeleteFunc(latest, func(_ kafka.BrokerID, last *role) bool {
		return last.epoch > 0 || last.ended || elected.Sub(last.time) > electionSlack
	})
	return slices.Sorted(maps.Keys(latest))
}
