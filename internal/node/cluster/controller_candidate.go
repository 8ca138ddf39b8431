package cluster

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/endpoint"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// candidate is the controller inside a broker's process. As in Kafka, it runs for election under
// the broker's id, answers on the broker's port, and sends control requests to its own broker like
// to any other. It uses the broker's ZooKeeper session (controller_sharedsession.go). A broker
// that cannot become controller has a nil candidate.
type candidate struct {
	controllerNode
	mounted       *endpoint.Endpoint
	registered    func(context.Context) bool    // as in Kafka, only a registered broker may be elected
	handover      *handover                     // nil outside a Cluster
	entered       atomic.Bool                   // it takes part in elections
	killed        atomic.Bool                   // a fault keeps it out of them
	sharedSession atomic.Pointer[sharedSession] // set while it takes part with its broker's session

	leaving atomic.Bool // the process exits when the broker stops
	end     func()      // cleanup returned by assemble
	cancel  context.CancelFunc
	ended   chan struct{} // closed when control has returned
	halted  sync.Once
	stopped sync.Once
}

// newCandidate creates a candidate on a broker's session; run enters it into the election. If that
// is nil, it creates a Cluster's reserve, which has no session until it is first summoned.
func newCandidate(ctx context.Context, o ControllerOptions, access *accessControl, session *zkstore.Session) (*candidate, error) {
	o.access, o.Security = access, access.security
	cand := &candidate{controllerNode: newControllerNode(o), ended: make(chan struct{})}
	cand.isBroker, cand.commands = true, make(chan func(context.Context), 64)
	cand.sharesSession, cand.down = session != nil, session == nil
	cand.session.Store(session)
	end, err := cand.assemble(ctx, nil)
	if err != nil {
		end()
		return nil, err
	}
	cand.end = end
	cand.mounted = endpoint.Mount(cand.endpointOptions(cmp.Or(cand.o.Rules.ControlListener, kafka.Plaintext.String())))
	return cand, nil
}

// port returns the handler for controller requests, or nil if c is nil.
func (c *candidate) port() *endpoint.Endpoint {
	if c == nil {
		return nil
	}
	return c.mounted
}

// run takes part in elections, from the broker's registration on, until stop.
func (c *candidate) run(ctx context.Context, registered func(context.Context) bool) {
	c.start(ctx, registered, c.join)
}

// start runs the event loop until stop, with first as its first command.
func (c *candidate) start(ctx context.Context, registered func(context.Context) bool, first func(context.Context)) {
	c.registered = registered
	ctx, c.cancel = context.WithCancel(context.WithoutCancel(ctx))
	c.submit(first)
	go func() {
		defer close(c.ended)
		// control logs its errors itself.
		_ = c.control(ctx)
	}()
}

// halt stops the event loop, so that nothing more is written. /controller remains with the session.
func (c *candidate) halt() {
	if c == nil {
		return
	}
	c.halted.Do(func() {
		if c.cancel != nil {
			c.cancel()
			<-c.ended
		}
	})
}

// stop halts the candidate and releases what it holds.
func (c *candidate) stop() {
	if c == nil {
		return
	}
	c.stopped.Do(func() {
		c.halt()
		c.mounted.Close()
		c.end()
	})
}

// submit queues a command for controllerNode.control. It blocks only if the queue is full.
func (c *candidate) submit(f func(context.Context)) {
	select {
	case c.commands <- f:
	case <-c.ended:
	}
}

// awaitRegistration reports whether the broker is registered. It waits until another command arrives.
func (c *candidate) awaitRegistration(ctx context.Context) bool {
	delay := time.Millisecond // registration takes milliseconds, or seconds if an old one must expire
	var started <-chan struct{}
	if c.handover != nil {
		started = c.handover.started()
	}
	for ; !c.registered(ctx); delay = min(2*delay, 20*time.Millisecond) {
		select {
		case <-started:
			started = nil
		case <-time.After(delay):
		case <-ctx.Done():
		}
		if ctx.Err() != nil || len(c.commands) > 0 {
			return false
		}
	}
	return true
}

// enter begins to take part in elections.
func (c *candidate) enter() {
	c.queue.Put(events.Startup{})
	c.entered.Store(true)
	c.handover.changed(true)
}

// follow applies a change of the broker's session to its candidate. It does nothing if c is nil.
func (c *candidate) follow(what func(*candidate, context.Context)) {
	if c != nil {
		c.submit(func(ctx context.Context) { what(c, ctx) })
	}
}

// leave records that the process is exiting, so the broker will not restart.
func (c *candidate) leave() {
	if c != nil {
		c.leaving.Store(true)
	}
}

// isLeaving reports whether leave was called.
func (c *candidate) isLeaving() bool { return c != nil && c.leaving.Load() }
