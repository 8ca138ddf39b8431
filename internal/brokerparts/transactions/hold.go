package transactions

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A producer begins its next transaction while the markers of the last are being written. Kafka
// refuses it, and the producer sleeps. Here the request waits until the id is free. To the protocol
// that is a delay in the network, so it is as safe. Even so, an EndTxn that has waited ends no transaction:
// the one that is open by then may be the next. With zkc.unkind, no request waits.

const (
	// holdTime is far below any client's request timeout.
	holdTime = 200 * time.Millisecond
	// maxHeld is per id. One producer has one request in flight, and a few may compete.
	maxHeld = 8
)

// attempt tries to serve a request. It returns the busy transaction that is in its way, or nil if
// the request is taken care of.
type attempt func(now time.Time) *transaction

// heldRequest is a request that waits for a transactional id.
type heldRequest struct {
	on     *transaction // nil once it waits no more
	until  time.Time
	try    attempt
	refuse func(kafka.ErrorCode)
}

// serve runs try now, and again whenever the id in its way may be free. If that takes too long, it
// calls refuse.
func (c *Coordinator) serve(now time.Time, try attempt, refuse func(kafka.ErrorCode)) {
	t := try(now)
	switch {
	case t == nil:
	case c.broker.Unkind() || len(t.held) >= maxHeld:
		refuse(apierror.ConcurrentTransactions)
	default:
		h := &heldRequest{on: t, until: now.Add(holdTime), try: try, refuse: refuse}
		t.held, c.holds = append(t.held, h), append(c.holds, h)
	}
}

// release repeats the requests that wait for t, in their order.
func (c *Coordinator) release(now time.Time, t *transaction) {
	held := t.held
	t.held = nil
	for _, h := range held {
		if h.on = h.try(now); h.on != nil {
			h.on.held = append(h.on.held, h)
		}
	}
	c.expireHolds(now)
}

// expireHolds refuses the requests that have waited long enough, and forgets those that were served.
func (c *Coordinator) expireHolds(now time.Time) {
	for len(c.holds) > 0 && (c.holds[0].on == nil || !c.holds[0].until.After(now)) {
		h := c.holds[0]
		c.holds[0], c.holds = nil, c.holds[1:]
		if t := h.on; t != nil {
			t.held = slices.DeleteFunc(t.held, func(other *heldRequest) bool { return other == h })
			h.on = nil
			h.refuse(apierror.ConcurrentTransactions)
		}
	}
}
