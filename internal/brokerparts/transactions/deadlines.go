package transactions

import (
	"time"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	// tombstoneTimeout is the default of request.timeout.ms.
	tombstoneTimeout = 30 * time.Second
	// Upper bounds of what a batch and a tombstone take besides the keys.
	batchOverhead, tombstoneOverhead = 61, 16
)

// Deadline returns when Tick must be called next, or false if there is no such time.
func (c *Coordinator) Deadline() (time.Time, bool) {
	first := c.abortAt
	sooner := func(at time.Time) {
		if first.IsZero() || !at.IsZero() && at.Before(first) {
			first = at
		}
	}
	sooner(c.expireAt)
	sooner(c.markers.retryAt)
	if len(c.holds) > 0 {
		sooner(c.holds[0].until)
	}
	if len(c.rewrites) > 0 {
		sooner(c.rewrites[0].at)
	}
	return first, !first.IsZero()
}

// Tick does what is due.
func (c *Coordinator) Tick(now time.Time) {
	due := func(at time.Time) bool { return !at.IsZero() && !at.After(now) }
	c.expireHolds(now)
	if due(c.markers.retryAt) {
		c.markers.retry(now)
	}
	for len(c.rewrites) > 0 && due(c.rewrites[0].at) {
		t := c.rewrites[0].t
		c.rewrites[0], c.rewrites = rewrite{}, c.rewrites[1:]
		c.complete(now, t)
	}
	if due(c.abortAt) {
		c.abortAt = now.Add(c.config.AbortCheck)
		c.abortTimedOut(now)
	}
	if due(c.expireAt) {
		c.expireAt = now.Add(c.config.ExpiryCheck)
		c.expireIDs(now)
	}
}

// abortTimedOut fences the producers whose transactions have lasted too long. After a failure the
// next check tries again.
func (c *Coordinator) abortTimedOut(now time.Time) {
	wall := c.millis(now)
	for _, t := range c.matching(func(t *transaction) bool {
		return t.state == ongoing && !t.writing && t.started < wall-int64(t.timeoutMillis)
	}) {
		c.fence(now, t, func(_ time.Time, code kafka.ErrorCode) {
			if code == kafka.NoError {
				c.broker.Warn(t.id, "a transaction outlasted its transaction.timeout.ms and is aborted", nil)
			} else {
				c.broker.Warn(t.id, "a transaction that has timed out could not be aborted yet", code)
			}
		})
	}
}

// expireIDs forgets the ids that have been idle for transactional.id.expiration.ms.
func (c *Coordinator) expireIDs(now time.Time) {
	before := c.millis(now) - c.config.IDExpiration.Milliseconds()
	old := c.matching(func(t *transaction) bool { return t.state.idle() && !t.writing && t.updated <= before })
	limit := c.broker.MaxBatchBytes()
	for len(old) > 0 {
		n, size := 0, batchOverhead
		for ; n < len(old) && old[n].home == old[0].home; n++ {
			if size += len(old[n].id) + 4 + tombstoneOverhead; n > 0 && limit > 0 && size > limit {
				break
			}
		}
		c.bury(now, old[:n])
		old = old[n:]
	}
}

// bury writes one batch of tombstones for ids of one partition.
func (c *Coordinator) bury(now time.Time, ids []*transaction) {
	records := make([]commitlog.Record, len(ids))
	for i, t := range ids {
		t.writing = true
		records[i] = commitlog.Record{Timestamp: c.millis(now), Key: encodeKey(t.id)}
	}
	c.append(ids[0].home, Append{Timeout: tombstoneTimeout, Batch: commitlog.Encode(records...)}, func(now time.Time, code kafka.ErrorCode) {
		for _, t := range ids {
			if t.writing = false; code == kafka.NoError {
				delete(t.home.ids, t.id)
			}
			c.release(now, t)
		}
	})
}
