package transactions

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// rewritePause is the time between attempts to record that a transaction is complete.
const rewritePause = 100 * time.Millisecond

// endTxn answers as soon as the decision is committed. The markers follow.
func (c *Coordinator) endTxn(now time.Time, req *kmsg.EndTxnRequest, reply func(kmsg.Response)) {
	answer := func(code kafka.ErrorCode) {
		resp := req.ResponseKind().(*kmsg.EndTxnResponse)
		resp.ErrorCode = int16(apierror.ForVersion(code, kmsg.EndTxn, req.Version))
		reply(resp)
	}
	prepared, complete := prepareAbort, completeAbort
	if req.Commit {
		prepared, complete = prepareCommit, completeCommit
	}
	waited := false
	c.serve(now, func(now time.Time) *transaction {
		t, code := c.owned(producer{req.TransactionalID, req.ProducerID, req.ProducerEpoch})
		switch {
		case code != kafka.NoError:
			answer(code)
		case t.writing || t.state == prepared:
			waited = true
			return t
		case t.state == ongoing && waited: // it may be a late copy, and this the producer's next transaction
			answer(apierror.ConcurrentTransactions)
		case t.state == ongoing:
			c.decide(now, t, prepared, func(_ time.Time, code kafka.ErrorCode) { answer(code) })
		case t.state == complete: // it has missed the answer
			answer(kafka.NoError)
		default:
			answer(kafka.InvalidTxnState)
		}
		return nil
	}, answer)
}

// decide records the outcome of an open transaction, and then has its markers written.
func (c *Coordinator) decide(now time.Time, t *transaction, outcome state, done func(time.Time, kafka.ErrorCode)) {
	next := t.stored
	next.state = outcome
	c.write(now, t, next, func(now time.Time, code kafka.ErrorCode) {
		if code == kafka.NoError {
			t.fenceFailed = false
			c.sendMarkers(now, t)
		}
		done(now, code)
	})
}

// fence aborts an open transaction under a higher epoch, so that its producer can do no more. The
// epoch counts at once and stays if the record fails, which may be in the log all the same.
func (c *Coordinator) fence(now time.Time, t *transaction, done func(time.Time, kafka.ErrorCode)) {
	if !t.fenceFailed && t.epoch < math.MaxInt16 {
		t.epoch++
	}
	t.lastEpoch, t.fenceFailed = none, true
	c.decide(now, t, prepareAbort, done)
}

// rewrite is a completion that is to be recorded again.
type rewrite struct {
	t  *transaction
	at time.Time
}

// complete records that all markers are written. It tries until that succeeds or the broker resigns.
func (c *Coordinator) complete(now time.Time, t *transaction) {
	if t.home.gone {
		return
	}
	next := t.stored
	if next.state, next.partitions = completeAbort, nil; t.state == prepareCommit {
		next.state = completeCommit
	}
	c.write(now, t, next, func(now time.Time, code kafka.ErrorCode) {
		if code != kafka.NoError {
			c.rewrites = append(c.rewrites, rewrite{t, now.Add(rewritePause)})
		}
	})
}
