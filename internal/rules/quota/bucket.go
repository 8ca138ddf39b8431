package quota

import "time"

// Bucket is a token bucket that may be overdrawn. It fills at bound tokens a second and holds
// those of a whole Window. The zero value is full.
type Bucket struct {
	tokens float64
	filled time.Time
}

func (b *Bucket) refill(w Window, now time.Time, bound float64) (capacity float64) {
	capacity = w.Span().Seconds() * bound
	if b.filled.IsZero() {
		b.tokens, b.filled = capacity, now
	}
	passed := max(now.Sub(b.filled).Truncate(time.Millisecond), 0)
	b.tokens, b.filled = min(capacity, b.tokens+bound*passed.Seconds()), b.filled.Add(passed)
	return capacity
}

// Take removes tokens, even more than there are. A negative number gives them back.
func (b *Bucket) Take(w Window, now time.Time, bound, tokens float64) {
	capacity := b.refill(w, now, bound)
	b.tokens = min(capacity, b.tokens-tokens)
}

// Debt reports whether the bucket is overdrawn, and for how much longer. One that never fills
// names a whole Window, where Kafka's result overflows.
func (b *Bucket) Debt(w Window, now time.Time, bound float64) (time.Duration, bool) {
	b.refill(w, now, bound)
	switch {
	case b.tokens >= 0:
		return 0, false
	case bound <= 0:
		return w.Span(), true
	}
	return delayOf(-b.tokens / bound * 1000), true
}

// bucketLife is how long Kafka keeps the state of a silent client, debts included.
const bucketLife = time.Hour

// Idle reports whether b has been unused for so long that it may be dropped.
func (b *Bucket) Idle(now time.Time) bool { return b.filled.IsZero() || now.Sub(b.filled) > bucketLife }
