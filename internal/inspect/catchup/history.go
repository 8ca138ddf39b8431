package catchup

import (
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	// window is that of Kafka's throttles by default. After a large fetch, a throttle stops all
	// copying until it has passed.
	window = 11 * time.Second
	// Interval is the least time between readings of throttled replicas, so that a fetch falls in between.
	Interval = 15 * time.Second
	// maxSteps limits a verdict to the last five minutes at that interval.
	maxSteps = 20
)

// History compares successive readings. The zero value has none.
type History struct {
	last  Reading
	steps map[kafka.BrokerID][]step // of the brokers in the last reading, oldest first
}

// step is what happened to one broker's replicas between two readings.
type step struct {
	took            time.Duration
	copied, written int64 // bytes: the growth of the replicas, and of their leaders
}

// Add takes a reading that was made some time after the last one.
func (h *History) Add(r Reading, after time.Duration) {
	changes, shrunk := map[kafka.BrokerID]step{}, map[kafka.BrokerID]bool{}
	for at, before := range h.last.copies {
		s := changes[at.broker]
		now, lags := r.copies[at]
		switch {
		case !lags:
			s.copied += max(1, before.lacks()) // an empty replica that is done counts too
		case now.size < before.size:
			shrunk[at.broker] = true
		default:
			s.copied += now.size - before.size
			if now.leader == before.leader && before.leaderSize != unknownSize {
				s.written += max(0, now.leaderSize-before.leaderSize)
			}
		}
		changes[at.broker] = s
	}
	steps := map[kafka.BrokerID][]step{}
	for at := range r.copies {
		steps[at.broker] = nil
	}
	for id := range steps {
		// Retention, compaction or a truncation hides how much was copied, so the measurement starts again.
		if s, ok := changes[id]; ok && !shrunk[id] {
			s.took = after
			all := append(h.steps[id], s)
			steps[id] = all[max(0, len(all)-maxSteps):]
		}
	}
	h.last, h.steps = r, steps
}

// Of judges one broker by its measured progress. A verdict needs three readings, since one pause may be a
// garbage collection. For any but Stopped they must also span twice the Interval. It is up to the caller not
// to read throttled replicas more often than that.
func (h *History) Of(id kafka.BrokerID) Outlook {
	o, steps := Outlook{Broker: id}, h.steps[id]
	if len(steps) == 0 {
		return o
	}
	for at, p := range h.last.copies {
		if at.broker == id {
			o.Left += p.lacks()
		}
	}
	last, lastTwo, all := steps[len(steps)-1], sum(steps[max(0, len(steps)-2):]), sum(steps)
	tooSlow := func(rate float64) bool { return float64(o.Left) > rate*TooLong.Seconds() }
	switch measured := len(steps) >= 2 && all.took >= 2*Interval; {
	case len(steps) >= 2 && lastTwo.copied == 0:
		o.State, o.Watched = Stopped, lastTwo.took
	case last.copied > 0 && o.Left == 0: // the sizes tell no more
	case measured && o.Left > 0 && all.bestGain() <= 0:
		o.State, o.Watched = Outrun, all.took
	case measured && o.Left > 0 && tooSlow(all.bestGain()):
		o.State, o.Watched, o.Rate = Slow, all.took, all.bestGain()
	case last.copied == 0 || tooSlow(last.gain()):
		o.State = Undecided
	}
	return o
}

// Worst returns the worst outlook of all brokers, by their throttles and by their measured progress.
func (h *History) Worst() Outlook {
	worst := ByThrottle(h.last)
	for id := range h.steps {
		worst = Worse(worst, h.Of(id))
	}
	return worst
}

func sum(steps []step) (all step) {
	for _, s := range steps {
		all.took += s.took
		all.copied += s.copied
		all.written += s.written
	}
	return all
}

// gain returns the bytes a second by which the distance shrank.
func (s step) gain() float64 { return float64(s.copied-s.written) / s.took.Seconds() }

// bestGain is like gain, but allows for readings that begin just after one fetch and end just before another.
func (s step) bestGain() float64 {
	return float64(s.copied)/(s.took-window).Seconds() - float64(s.written)/s.took.Seconds()
}
