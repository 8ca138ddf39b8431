package brokers_test

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (s *seededRules) writeConfirmed(tp kafka.TopicPartition) {
	s.waiting[tp], s.lastChange = true, s.r.zk.Now
	s.r.meet(seededWriteInFlight, slices.Contains(s.inFlight, tp))
}

// checkTiming checks rule 2.
func (s *seededRules) checkTiming(announcements int) {
	r, now, times := s.r, s.r.zk.Now, s.r.announcements
	isCheck := r.profile != brokers.ProfileC && now >= s.nextCheck
	if !isCheck {
		if announcements > 0 {
			r.violate("rule 2", "broker %d announces without a check", s.id)
		}
		return
	}
	if now > s.nextCheck {
		r.violate("rule 2", "broker %d had no deadline for its check at %v", s.id, s.nextCheck)
	}
	s.nextCheck += times.CheckPeriod

	lingered := now-s.lastChange > times.Linger
	overdue := now-s.lastAnnouncement > times.MaxDelay
	released := lingered || overdue
	want := 0
	switch {
	case s.inFlight != nil:
		r.meet(seededCheckInFlight, released)
	case len(s.waiting) == 0:
	case released:
		want = 1
		r.meet(seededByLinger, !overdue)
		r.meet(seededByMaxDelay, !lingered)
	default:
		r.met[seededLingers]++
		r.meet(seededAtLinger, now-s.lastChange == times.Linger)
		r.meet(seededAtMaxDelay, now-s.lastAnnouncement == times.MaxDelay)
	}
	if announcements != want {
		r.violate("rule 2", "broker %d makes %d announcements, not %d: %v wait, %v are in flight, the last change was at %v and the last announcement at %v",
			s.id, announcements, want, s.sortedWaiting(), s.inFlight, s.lastChange, s.lastAnnouncement)
	}
}

// checkNames checks rules 1 and 3 when an announcement begins.
func (s *seededRules) checkNames(named []kafka.TopicPartition) {
	for _, tp := range named {
		if !s.waiting[tp] {
			s.r.violate("rule 3", "broker %d announces %s without a new confirmed write", s.id, tp)
		}
		delete(s.waiting, tp)
		s.everNamed[tp] = true
	}
	if len(s.waiting) > 0 {
		s.r.violate("rule 1", "broker %d announces %v, but not %v", s.id, named, s.sortedWaiting())
	}
	s.r.meet(seededLeftOut, len(s.everNamed) > len(named))
	s.inFlight, s.inFlightSince = named, s.r.zk.Now
}

// checkAllAnnounced checks rule 1 at the end of a run.
func (s *seededRules) checkAllAnnounced() {
	if len(s.waiting) > 0 {
		s.r.violate("rule 1", "broker %d never announces %v", s.id, s.sortedWaiting())
	}
}

func (s *seededRules) sortedWaiting() []kafka.TopicPartition {
	return slices.SortedFunc(maps.Keys(s.waiting), kafka.TopicPartition.Compare)
}

func (s *seededRules) announcementAnswered(stored bool) {
	if stored {
		s.lastAnnouncement = s.inFlightSince
	} else {
		s.r.met[seededFailedAnnouncement]++
		for _, tp := range s.inFlight {
			s.waiting[tp] = true
		}
	}
	s.inFlight = nil
}
