package quota

import (
	"math"
	"time"
)

// Window says how a rate is measured: over Samples periods of Seconds each. The zero value is
// Kafka's default, 11 periods of one second.
type Window struct{ Samples, Seconds int }

// largest bounds both numbers of a Window, so that their product is a valid Duration.
const largest = 1 << 16

func (w Window) samples() int64 {
	if w.Samples <= 0 {
		return 11
	}
	return int64(min(w.Samples, largest))
}

func (w Window) millis() int64 { return int64(min(max(w.Seconds, 1), largest)) * 1000 }

// Period returns the length of one sample. It bounds the delays for request time and connections.
func (w Window) Period() time.Duration { return time.Duration(w.millis()) * time.Millisecond }

// Span returns how long a recorded amount counts.
func (w Window) Span() time.Duration { return time.Duration(w.samples()) * w.Period() }

// Allowance returns how much a client that has been idle may use at once without a delay.
func (w Window) Allowance(bound float64) float64 { return bound * (w.Span() - w.Period()).Seconds() }

// MaxDelay is the longest delay that throttle_time_ms can express.
const MaxDelay = math.MaxInt32 * time.Millisecond

func delayOf(millis float64) time.Duration {
	if !(millis > 0) { // also NaN
		return 0
	}
	return time.Duration(math.Round(min(millis, math.MaxInt32))) * time.Millisecond
}

// Rate measures an amount per second. The zero value is ready. All calls must pass the same Window.
type Rate struct {
	origin  time.Time // of the samples' times
	samples []sample  // a ring
	current int
}

type sample struct {
	start, last int64 // ms
	sum         float64
}

// at returns now on the rate's own scale, and begins the first sample.
func (r *Rate) at(now time.Time) int64 {
	if r.samples == nil {
		r.origin, r.samples = now, make([]sample, 1)
	}
	return now.Sub(r.origin).Milliseconds()
}

// Record adds an amount. A negative one takes back what was just recorded.
func (r *Rate) Record(w Window, now time.Time, amount float64) {
	ms := r.at(now)
	if ms-r.samples[r.current].start >= w.millis() {
		// The ring has one more sample than the window, for the one that only reaches into it.
		if r.current = (r.current + 1) % int(w.samples()+1); r.current == len(r.samples) {
			r.samples = append(r.samples, sample{})
		}
		r.samples[r.current] = sample{start: ms}
	}
	s := &r.samples[r.current]
	s.sum, s.last = s.sum+amount, ms
}

// total forgets the samples that have left the window. It returns the sum of the others and the
// milliseconds since the oldest began.
func (r *Rate) total(w Window, now time.Time) (sum float64, elapsed int64) {
	ms := r.at(now)
	for i := range r.samples {
		s := &r.samples[i]
		if ms-s.last >= w.samples()*w.millis() {
			*s = sample{start: ms, last: ms}
		}
		sum, elapsed = sum+s.sum, max(elapsed, ms-s.start)
	}
	return sum, elapsed
}

// Delay returns the pause that brings the rate down to bound, or 0 if it is not above it. A short
// history counts as if idle periods had filled the window before it.
func (r *Rate) Delay(w Window, now time.Time, bound float64) time.Duration {
	sum, elapsed := r.total(w, now)
	elapsed += max(0, w.samples()-1-elapsed/w.millis()) * w.millis()
	over := float64(max(elapsed, 1))
	rate := sum / (over / 1000)
	if rate <= bound {
		return 0
	}
	return delayOf((rate - bound) / bound * over)
}

// Idle reports whether everything recorded has left the window, so that r may be dropped.
func (r *Rate) Idle(w Window, now time.Time) bool {
	return r.samples == nil || r.at(now)-r.samples[r.current].last >= w.Span().Milliseconds()
}
