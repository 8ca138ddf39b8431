package throttling

import (
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
)

// Bill is what one request costs its client. It belongs to the connection's goroutine, except
// that the handler may call Limits, FetchBytes and the Mutate methods on its own until it answers.
type Bill struct {
	meters         *Meters
	table          *quota.Table
	user, clientID string

	working time.Time     // since when the node works on the request; zero while that waits
	worked  time.Duration // not charged yet
	timed   bool          // the request counts against request_percentage
	charged bool
	debt    time.Time // until when the client's mutations are overdrawn
	delay   time.Duration
	until   time.Time // the end of the delay
}

// To names the client, by a wire.Request's principal and client id.
func (b *Bill) To(principal, clientID string) {
	if b != nil {
		b.user, b.clientID = userOf(principal), clientID
	}
}

// Pause stops counting the node's time, while the request waits for its answer.
func (b *Bill) Pause() {
	if b != nil && !b.working.IsZero() {
		b.worked, b.working = b.worked+time.Since(b.working), time.Time{}
	}
}

// Resume counts the node's time again.
func (b *Bill) Resume() {
	if b != nil {
		b.working = time.Now()
	}
}

func (b *Bill) share(k quota.Kind) (quota.Share, bool) {
	if b == nil {
		return quota.Share{}, false
	}
	return b.table.OfClient(k, b.user, b.clientID)
}

// Limits reports whether the client has a quota of a kind.
func (b *Bill) Limits(k quota.Kind) bool {
	_, ok := b.share(k)
	return ok
}

// record counts an amount and returns the delay that the client has then earned.
func (b *Bill) record(k quota.Kind, amount float64) (delay time.Duration) {
	share, ok := b.share(k)
	if !ok {
		return 0
	}
	w := b.meters.o.Window
	b.meters.use(share, func(u *meter, now time.Time) {
		u.rate.Record(w, now, amount)
		delay = u.rate.Delay(w, now, share.Bound)
	})
	switch {
	case k == quota.Request:
		return min(delay, w.Period())
	case share.Bound == 0: // Kafka's endless delay overflows into none
		return 0
	}
	return delay
}

// recordTime counts the node's work so far, in percent of a second.
func (b *Bill) recordTime() time.Duration {
	b.Pause()
	percent := 100 * b.worked.Seconds()
	b.worked, b.timed = 0, true
	b.Resume()
	return b.record(quota.Request, percent)
}

func (b *Bill) impose(delay time.Duration) time.Duration {
	b.charged, b.delay, b.until = true, delay, time.Now().Add(delay)
	return delay
}

// Charge settles an ordinary request and returns its delay. That is at least owed, the delay that
// another node has put into the response.
func (b *Bill) Charge(owed time.Duration) time.Duration {
	switch {
	case b == nil:
		return owed
	case b.charged:
		return b.delay
	}
	return b.impose(max(owed, b.recordTime(), time.Until(b.debt).Truncate(time.Millisecond)))
}

// ChargeProduce settles a Produce request of the given size. Without a response (acks=0), only
// the size counts.
func (b *Bill) ChargeProduce(size int, answered bool) time.Duration {
	if b == nil {
		return 0
	}
	delay := b.record(quota.Produce, float64(size))
	if answered {
		delay = max(delay, b.recordTime())
	}
	return b.impose(delay)
}

// ChargeFetch settles a consumer's fetch whose response would have the given size. If withhold is
// set, the response must be sent without partitions, and its size has not been counted.
func (b *Bill) ChargeFetch(size int) (delay time.Duration, withhold bool) {
	if b == nil {
		return 0, false
	}
	delay = b.impose(max(b.recordTime(), b.record(quota.Fetch, float64(size))))
	if withhold = delay > 0 && !b.HoldsResponse(); withhold {
		b.record(quota.Fetch, -float64(size))
	}
	return delay, withhold
}

// FetchBytes lowers the size limit of a fetch to what the client's quota allows in a whole window.
// A larger response would be withheld every time.
func (b *Bill) FetchBytes(most int) int {
	share, ok := b.share(quota.Fetch)
	if !ok {
		return most
	}
	return int(max(0, min(float64(most), b.meters.o.Window.Allowance(share.Bound))))
}

// Mutate counts partitions that are about to be created or deleted. If strict is set and the
// client's quota is already overdrawn, it counts nothing and returns false.
func (b *Bill) Mutate(partitions int, strict bool) (admitted bool) {
	share, ok := b.share(quota.Mutation)
	if !ok {
		return true
	}
	w := b.meters.o.Mutations
	b.meters.use(share, func(u *meter, now time.Time) {
		debt, overdrawn := u.bucket.Debt(w, now, share.Bound)
		if admitted = !strict || !overdrawn; admitted {
			u.bucket.Take(w, now, share.Bound, float64(partitions))
		}
		if !strict { // an old client cannot be refused, so it waits for what it took
			debt, _ = u.bucket.Debt(w, now, share.Bound)
		}
		b.debt = now.Add(debt)
	})
	return admitted
}

// MutateUnasked counts partitions that were created as a side effect. As in Kafka, they use up the
// client's quota but do not delay this request. A negative number takes partitions back.
func (b *Bill) MutateUnasked(partitions int) {
	if b != nil {
		b.Mutate(partitions, false)
		b.debt = time.Time{}
	}
}

// HoldsResponse reports whether the delay comes before the response, as in releases before 2.0,
// instead of after it.
func (b *Bill) HoldsResponse() bool { return b != nil && b.meters.before(2, 0) }

// Close counts the time that encoding the response took, which delays only later requests. It
// returns when the delay ends, or the zero time if there is none.
func (b *Bill) Close() (until time.Time) {
	if b == nil {
		return time.Time{}
	}
	if b.timed {
		b.recordTime()
	}
	if b.delay == 0 {
		return time.Time{}
	}
	return b.until
}
