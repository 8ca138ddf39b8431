package dispatch

import (
	"context"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// item is one queued request.
type item struct {
	req  control.Request
	at   time.Time // when it was queued
	body *body     // of an UpdateMetadata
	n    uint64    // its number in the channel
	seq  uint64    // the event that sent it, if events are recorded
}

// channel is one broker's queue; run is its sender.
type channel struct {
	d      *Dispatcher
	id     kafka.BrokerID
	epoch  int64
	log    logrus.FieldLogger
	cancel context.CancelFunc
	done   chan struct{} // closed when run has returned
	wake   chan struct{} // capacity 1

	mu         sync.Mutex
	broker     kafka.Broker
	queue      []item
	coalescing int // requests taken out of the queue to be coalesced
	coalesceAt int // queue length above which to coalesce
	inFlight   bool
	since      time.Time // when the request in flight was taken
	last       uint64    // number of the last request queued
	current    uint64    // number of the request in flight
	answeredTo uint64
	waiters    []waiter
	connected  bool
	stopped    bool
	deleting   bool // the request in flight deletes removed replicas
	finishing  bool // see keepDeletions
	counters   Counters
}

func (c *channel) put(it item) {
	c.mu.Lock()
	if !c.stopped {
		c.last++
		it.n = c.last
		c.queue = append(c.queue, it)
	}
	c.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *channel) move(b kafka.Broker) {
	c.mu.Lock()
	c.broker = b
	c.mu.Unlock()
}

func (c *channel) target() kafka.Broker {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.broker
}

// stop ends the sender without waiting for it. No event is delivered afterwards.
func (c *channel) stop() (waiting int, counters Counters) {
	c.mu.Lock()
	defer c.mu.Unlock()
	waiting = c.coalescing + len(c.queue)
	c.stopped = true
	c.releaseWaiters()
	if c.finishing {
		c.queue = deletions(c.queue)
	} else {
		c.queue = nil
		c.cancel()
	}
	return waiting, c.counters
}

func (c *channel) snapshot() BrokerStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return BrokerStats{QueueSize: c.coalescing + len(c.queue), InFlight: c.inFlight, Connected: c.connected, Counters: c.counters}
}

// next waits for a request and takes it from the queue.
func (c *channel) next(ctx context.Context) (item, bool) {
	for {
		if it, ok := c.take(); ok {
			return it, true
		}
		select {
		case <-c.wake:
		case <-ctx.Done():
			return item{}, false
		}
	}
}

func (c *channel) take() (item, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight, c.answeredTo = false, max(c.answeredTo, c.current)
	c.releaseWaiters()
	if len(c.queue) == 0 {
		c.queue, c.coalesceAt = nil, coalesceAbove
		if c.stopped {
			c.cancel()
		}
		return item{}, false
	}
	if len(c.queue) > c.coalesceAt && !c.stopped {
		c.shorten()
		if len(c.queue) == 0 { // it was stopped meanwhile
			c.cancel()
			return item{}, false
		}
	}
	it := c.queue[0]
	c.queue[0] = item{}
	c.queue = c.queue[1:]
	c.inFlight, c.since, c.current = true, time.Now(), it.n
	c.deleting = deletesRemoved(it)
	c.counters.Requests++
	c.counters.QueueTime += time.Since(it.at)
	return it, true
}

// shorten coalesces the queue. c.mu must be held; it is released meanwhile so as not to
// block Send.
func (c *channel) shorten() {
	long := c.queue
	c.queue, c.coalescing = nil, len(long)
	c.mu.Unlock()
	short := coalesce(long, &c.d.bodies)
	c.mu.Lock()
	c.coalescing = 0
	if c.stopped {
		if c.finishing {
			c.queue = append(deletions(short), c.queue...)
		}
		return
	}
	c.counters.Merged += uint64(len(long) - len(short))
	c.coalesceAt = max(coalesceAbove, 2*len(short))
	c.queue = append(short, c.queue...)
}

// count updates the counters under the lock.
func (c *channel) count(f func(*Counters)) {
	c.mu.Lock()
	f(&c.counters)
	c.mu.Unlock()
}

func (c *channel) setConnected(yes bool) {
	c.mu.Lock()
	c.connected = yes
	c.mu.Unlock()
}

// event delivers a response's event, unless the channel was stopped meanwhile.
func (c *channel) event(ev events.Event, to item) {
	if to.seq != 0 {
		ev = cause.Wrap(ev, cause.Cause{Answer: to.req.Kind().String(), From: c.id, ToSeq: to.seq})
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.stopped {
		c.d.o.Put(ev)
	}
}

// answered delivers the event for a response (spec/controller.md §6.6). That includes a
// StopReplica response with only a top-level error, which Kafka drops, stalling the
// deletion.
func (c *channel) answered(resp *control.Response, failuresOnly bool, it item) {
	if resp.Error == kafka.StaleBrokerEpoch && resp.Request.Epoch() < c.epoch {
		return // the request was meant for an earlier broker epoch
	}
	switch r := resp.Request.(type) {
	case *control.LeaderAndISRRequest:
		ev := events.LeaderAndISRResponse{Broker: c.id, Error: resp.Error, Errors: resp.Errors}
		if failuresOnly {
			ev.Request = r
		}
		c.event(ev, it)
	case *control.UpdateMetadataRequest:
		ev := events.UpdateMetadataResponse{Broker: c.id, Error: resp.Error}
		if it.body.deletes() {
			ev.Request = r
		}
		c.event(ev, it)
	case *control.StopReplicaRequest:
		for _, p := range r.Partitions {
			if p.Delete {
				c.event(events.StopReplicaResponse{Broker: c.id, Error: resp.Error, Errors: resp.Errors, Request: r}, it)
				return
			}
		}
	}
}
