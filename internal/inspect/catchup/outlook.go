package catchup

import (
	"cmp"
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// TooLong is the time beyond which copying is Slow.
const TooLong = 24 * time.Hour

// State is a verdict on a broker's copying. A later one is worse.
type State int

const (
	Fine      State = iota // as far as is known
	Undecided              // the last two readings look bad, but that may be a pause or a burst of writes
	Slow                   // it would need over TooLong
	Outrun                 // the replicas grow, but no faster than their leaders
	Stopped                // they do not grow
)

// Stalled reports whether there is no progress.
func (s State) Stalled() bool { return s >= Outrun }

// Outlook is a verdict with its reasons.
type Outlook struct {
	State  State
	Broker kafka.BrokerID
	Left   int64   // bytes
	Rate   float64 // bytes a second by which Left shrinks at best; set if the state is Slow

	Throttle bool          // Rate is the broker's throttle, and was not measured
	Sends    bool          // the throttle limits the broker as a leader
	Watched  time.Duration // how long it was measured
}

// String says what is wrong, or returns "".
func (o Outlook) String() string { return o.Describe(humanize.Broker(o.Broker)) }

// Describe is like String, with another word for the broker.
func (o Outlook) Describe(broker string) string {
	left, watched, takes := humanize.Bytes(o.Left), o.Watched.Round(time.Second), humanize.Seconds(o.seconds())
	switch {
	case o.State == Stopped:
		return fmt.Sprintf("the replicas that %s is copying did not grow in %v", broker, watched)
	case o.State == Outrun:
		return fmt.Sprintf("%s has %s left to copy, and for %v the leaders' logs grew faster than it copied", broker, left, watched)
	case o.State != Slow:
		return ""
	case o.Throttle:
		return fmt.Sprintf("%s has %s left to %s, which would take %s at its throttle of %s", broker, left, o.verb(), takes, o.PerSecond())
	}
	return fmt.Sprintf("%s has %s left to copy and gains at most %s, which would take %s", broker, left, o.PerSecond(), takes)
}

func (o Outlook) verb() string {
	if o.Sends {
		return "send"
	}
	return "copy"
}

// PerSecond returns the rate. It spells out "bytes", since a tiny rate was probably meant in another unit.
func (o Outlook) PerSecond() string {
	n := max(1, int64(o.Rate))
	if n < 1024 {
		return humanize.Counted(int(n), "byte") + " a second"
	}
	return humanize.Bytes(n) + " a second"
}

func (o Outlook) seconds() float64 {
	if o.Rate == 0 {
		return 0
	}
	return float64(o.Left) / o.Rate
}

// Worse returns the outlook that needs attention first.
func Worse(a, b Outlook) Outlook {
	// The last two only break ties, in favor of the broker that copies and of the lower id.
	order := cmp.Or(cmp.Compare(a.State, b.State), cmp.Compare(a.seconds(), b.seconds()), cmp.Compare(b.verb(), a.verb()), cmp.Compare(b.Broker, a.Broker))
	if order < 0 {
		return b
	}
	return a
}

// ByThrottle returns the throttle that would need longest for the bytes behind it, if that is over TooLong.
//
// It takes the rate at its word. Kafka lets one fetch pass in each window however low the rate is,
// so a rate of a few bytes is exceeded. Nobody means such a rate, and it is worth a warning anyway.
func ByThrottle(r Reading) (worst Outlook) {
	behind := map[Outlook]int64{}
	for at, p := range r.copies {
		if p.receiveRate > 0 {
			behind[Outlook{Broker: at.broker, Rate: float64(p.receiveRate)}] += p.lacks()
		}
		if p.sendRate > 0 {
			behind[Outlook{Broker: p.leader, Rate: float64(p.sendRate), Sends: true}] += p.lacks()
		}
	}
	for o, left := range behind {
		o.State, o.Left, o.Throttle = Slow, left, true
		if o.seconds() > TooLong.Seconds() {
			worst = Worse(worst, o)
		}
	}
	return worst
}
