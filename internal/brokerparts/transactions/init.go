package transactions

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// initRequest is an InitProducerId. Its producer is the one that asks for a new epoch (KIP-360), or
// has no id and no epoch if it is a new instance.
type initRequest struct {
	producer
	timeoutMillis int32
	newID         *int64
	needID        func()
	answer        func(id int64, epoch int16, code kafka.ErrorCode)
}

func (r *initRequest) refuse(code kafka.ErrorCode) { r.answer(none, none, code) }

func (r *initRequest) continues() bool { return r.id != none }

func (c *Coordinator) initProducerID(now time.Time, req *kmsg.InitProducerIDRequest, from Request) {
	r := &initRequest{producer: producer{id: none, epoch: none}, timeoutMillis: req.TransactionTimeoutMillis, newID: from.NewID, needID: from.NeedID}
	if req.TransactionalID != nil {
		r.transactionalID = *req.TransactionalID
	}
	if req.Version >= 3 {
		r.id, r.epoch = req.ProducerID, req.ProducerEpoch
	}
	r.answer = func(id int64, epoch int16, code kafka.ErrorCode) {
		resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
		resp.ProducerID, resp.ProducerEpoch, resp.ErrorCode = id, epoch, int16(apierror.ForVersion(code, kmsg.InitProducerID, req.Version))
		from.Reply(resp)
	}
	switch {
	case r.transactionalID == "" || (r.id == none) != (r.epoch == none):
		r.refuse(kafka.InvalidRequest)
	case r.timeoutMillis <= 0 || int64(r.timeoutMillis) > c.config.MaxTimeout.Milliseconds():
		r.refuse(apierror.InvalidTransactionTimeout)
	default:
		c.serve(now, func(now time.Time) *transaction { return c.tryInit(now, r) }, r.refuse)
	}
}

func (c *Coordinator) tryInit(now time.Time, r *initRequest) *transaction {
	p, t, code := c.find(r.transactionalID)
	switch {
	case code != kafka.NoError:
		r.refuse(code)
	case t == nil && r.newID == nil:
		r.needID()
	case t == nil:
		t = newTransaction(r.transactionalID, p, stored{producerID: *r.newID, epoch: none, timeoutMillis: r.timeoutMillis, started: none, updated: c.millis(now)})
		p.ids[t.id] = t
		c.raiseEpoch(now, t, r)
	case t.busy():
		return t
	case r.continues() && !t.hasHad(r.producer):
		r.refuse(apierror.ProducerFenced)
	case t.state == ongoing:
		c.fence(now, t, func(now time.Time, code kafka.ErrorCode) {
			if code != kafka.NoError {
				r.refuse(code)
				return
			}
			c.serve(now, func(now time.Time) *transaction { return c.tryInit(now, r) }, r.refuse)
		})
	default:
		c.raiseEpoch(now, t, r)
	}
	return nil
}

// hasHad reports whether the producer id is t's, or was until its epochs ran out. Any id will do if t
// has never been given out: its producer may have outlived the expiry of its state.
func (t *transaction) hasHad(who producer) bool {
	return t.epoch == none || who.id == t.producerID || who.id == t.lastProducerID && exhausted(who.epoch)
}

// raiseEpoch gives the producer of an idle id its next epoch, or a new producer id if there is none.
func (c *Coordinator) raiseEpoch(now time.Time, t *transaction, r *initRequest) {
	next := stored{producerID: t.producerID, epoch: t.epoch, timeoutMillis: r.timeoutMillis, state: empty, started: none}
	lastID, lastEpoch := t.producerID, int16(none)
	if r.continues() {
		lastEpoch = t.epoch
	}
	current := !r.continues() || t.epoch == none || r.epoch == t.epoch
	switch {
	case !current && r.epoch == t.lastEpoch: // it has missed the answer
		lastID, lastEpoch = t.lastProducerID, t.lastEpoch
	case !current:
		r.refuse(apierror.ProducerFenced)
		return
	case !exhausted(t.epoch):
		next.epoch++
	case r.newID == nil:
		r.needID()
		return
	default:
		next.producerID, next.epoch = *r.newID, 0
	}
	c.write(now, t, next, func(_ time.Time, code kafka.ErrorCode) {
		if code != kafka.NoError {
			r.refuse(code)
			return
		}
		t.lastProducerID, t.lastEpoch = lastID, lastEpoch
		r.answer(t.producerID, t.epoch, kafka.NoError)
	})
}
