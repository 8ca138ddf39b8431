package cluster

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/base/cowlist"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// handover keeps a controller in charge of a Cluster whatever happens to its
// brokers, so that a fault has the same effect on every broker. Without it a test
// that bounces "the leader" would behave differently in the one run of three where
// that broker is the controller (docs/adr/0013).
type handover struct {
	address string // of the controller port, on the inter-broker listener
	// reserve is a controller outside the brokers. It has the role, and a session,
	// only while no broker is a candidate.
	reserve *candidate
	brokers cowlist.List[*candidate]
	// mayEnter reports whether a registered broker may take part in elections yet.
	mayEnter func(kafka.BrokerID) bool
	narrate  func(func(*Narrator))
	isrOrder *isrOrder   // nil if the cluster can have no Narrator
	begun    atomic.Bool // a broker has taken part
	starts   atomic.Pointer[starts]
}

// starts counts the brokers whose first start has ended. It only cuts short a pause between two polls,
// which on an idle machine lasts a millisecond or more.
type starts struct {
	count atomic.Int32
	ended chan struct{} // closed when that is all of them
	once  sync.Once
}

// expectStarts is called before a new set of brokers runs.
func (h *handover) expectStarts() { h.starts.Store(&starts{ended: make(chan struct{})}) }

// started returns a channel that is closed once the first start of every broker has ended.
func (h *handover) started() <-chan struct{} { return h.starts.Load().ended }

// handoverTimeout bounds the wait for the next controller: faults must also work
// while ZooKeeper is paused.
const handoverTimeout = 2 * time.Second

func (h *handover) add(c *candidate) {
	c.handover = h
	h.brokers.Append(c)
}

// members returns the candidates of the brokers.
func (h *handover) members() []*candidate { return h.brokers.All() }

// StartEnded is called by the broker's loop.
func (e *brokerNode) StartEnded() {
	if e.handover == nil {
		return
	}
	if s := e.handover.starts.Load(); int(s.count.Add(1)) == len(e.handover.members()) {
		s.once.Do(func() { close(s.ended) }) // a broker that is added makes the count again
	}
}

func (h *handover) all() []*candidate { return append(slices.Clone(h.members()), h.reserve) }

// inCharge returns the active controller, or nil.
func (h *handover) inCharge() *candidate {
	for _, c := range h.all() {
		if c.inCharge.Load() {
			return c
		}
	}
	return nil
}

// changed is called when a broker's candidate has entered or left the election.
func (h *handover) changed(entered bool) {
	if h == nil {
		return
	}
	if entered {
		h.begun.Store(true)
	}
	select {
	case h.reserve.commands <- h.adjustReserve:
	default: // a queued command will do the same
	}
}

// adjustReserve is a command that runs the reserve only while no broker is available.
func (h *handover) adjustReserve(ctx context.Context) {
	available := func(c *candidate) bool { return c.entered.Load() || !c.killed.Load() && c.registered(ctx) }
	if !h.begun.Load() || slices.ContainsFunc(h.members(), available) {
		h.dismissReserve(ctx)
	} else {
		h.summonReserve(ctx)
	}
}

// summonReserve gives the reserve a session, and enters it into the election.
func (h *handover) summonReserve(ctx context.Context) {
	c := h.reserve
	if c.down {
		c.down = !c.redial(ctx)
	}
	if !c.down && !c.entered.Load() {
		c.enter()
	}
}

// dismissReserve makes the reserve resign and closes its session, which releases /controller.
func (h *handover) dismissReserve(ctx context.Context) {
	c := h.reserve
	if c.down {
		return
	}
	c.down = true
	c.dispatcher.Clear()
	c.queue.ClearAndPut(events.Expire{})
	if c.onLoop(ctx, func() {}) {
		closeSession(c.session.Load(), c.log)
		// A watch that fired before the session was closed may have had it elected again.
		c.queue.Put(events.Expire{})
	}
	c.entered.Store(false)
}

// route returns the address at which brokers reach a controller of this cluster. It
// is not a broker's port, which a fault may have shut.
func (h *handover) route(id kafka.BrokerID) (address string, ok bool) {
	if h == nil {
		return "", false
	}
	return h.address, slices.ContainsFunc(h.all(), func(c *candidate) bool { return c.o.Rules.ID == id })
}

// fault applies a fault to a broker, and moves the controller out of its way first.
func (h *handover) fault(ctx context.Context, e *brokerNode, r brokers.FaultRequest) (brokers.FaultResponse, error) {
	undo, effect := func() {}, e.effectOf(r)
	if opHas(r.Op, movesController) {
		undo = h.withdraw(ctx, e.candidate, !opHas(r.Op, losesSession))
	}
	resp, err := e.node.Fault(ctx, r)
	if s, _ := e.node.Standing(); resp.Error != "" && s != brokers.Down { // no new session will bring it back
		undo()
	}
	if err != nil || resp.Error != "" {
		return resp, err
	}
	if r.Op == "accept" || r.Op == "thaw" {
		if e.hasFault(ctx, "refuse", "freeze") { // the other one still keeps it out
			return resp, nil
		}
		e.candidate.follow((*candidate).restart)
	}
	if opHas(effect, candidateReturns) && !e.isCutFromZooKeeper() {
		h.awaitReserveRelieved(ctx)
	}
	return resp, nil
}

// awaitReserveRelieved is called when a broker can be elected again. Until it is, the brokers list the reserve.
func (h *handover) awaitReserveRelieved(ctx context.Context) {
	if h.reserve.entered.Load() {
		ctx, cancel := context.WithTimeout(ctx, handoverTimeout)
		defer cancel()
		h.awaitSuccessor(ctx, h.reserve)
	}
}

// BeforeExpiry moves the controller out of a broker whose session the caller is about to expire.
func BeforeExpiry(c *Cluster, id kafka.BrokerID) {
	if active := c.handover.inCharge(); active != nil && active.sharesSession && active.o.Rules.ID == id {
		c.handover.withdraw(context.Background(), active, false)
	}
}

// ExpireRole does to the controller that uses a broker's session what an expiry would, and spares the
// broker: it resigns, /controller goes, and it stands for election again. The result is false if no
// broker lends that session to its candidate.
func ExpireRole(c *Cluster, session int64) bool {
	for _, member := range c.handover.members() {
		l := member.sharedSession.Load()
		if l == nil || l.ID() != session {
			continue
		}
		released := make(chan struct{})
		member.submit(func(ctx context.Context) {
			member.returnSession(ctx)
			l.releaseRole(ctx)
			close(released)
			member.join(ctx)
		})
		select {
		case <-released:
		case <-member.ended:
		}
		return true
	}
	return false
}

// withdraw takes a candidate out of the election, and waits until another one is in charge. It
// returns with its broker's next session, unless it is to stay out until a restart. undo lets it
// return at once.
func (h *handover) withdraw(ctx context.Context, c *candidate, staysOut bool) (undo func()) {
	ctx, cancel := context.WithTimeout(ctx, handoverTimeout)
	defer cancel()
	c.onLoop(ctx, func() {}) // it still handles what earlier faults have caused
	wasInCharge := make(chan bool, 1)
	var wasDown bool // used by commands only
	c.submit(func(ctx context.Context) {
		was := c.inCharge.Load()
		wasDown, c.down = c.down, c.down || staysOut
		c.stepAside(ctx)
		wasInCharge <- was
	})
	select {
	case was := <-wasInCharge:
		if was {
			h.awaitSuccessor(ctx, c)
		}
	case <-ctx.Done():
	}
	return func() {
		c.submit(func(ctx context.Context) {
			c.down = wasDown
			c.join(ctx)
		})
	}
}

func (h *handover) awaitSuccessor(ctx context.Context, of *candidate) {
	err := h.await(ctx, func(g controller.Gauges) bool { return g.Ready && g.Controller != int32(of.o.Rules.ID) })
	if err != nil {
		of.log.WithError(err).Debug("no other controller has taken over yet")
	}
}

// await waits until enough accepts the gauges of the active controller, or those of
// any candidate while there is none.
func (h *handover) await(ctx context.Context, enough func(controller.Gauges) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex // every candidate asks on its own loop
	accepted := false
	ask := func(g controller.Gauges) bool {
		mu.Lock()
		defer mu.Unlock()
		accepted = accepted || (g.Active || h.inCharge() == nil) && enough(g)
		return accepted
	}
	all := h.all()
	controllers := controllersOf(all)
	done := make(chan error, len(all))
	for _, c := range all {
		go func() {
			done <- c.await(ctx, func(g controller.Gauges) bool { return ask(c.withEarlierTerms(g, controllers)) })
		}()
	}
	err := <-done
	cancel()
	for range len(all) - 1 {
		<-done
	}
	return err
}

func controllersOf(candidates []*candidate) []*controllerNode {
	var out []*controllerNode
	for _, c := range candidates {
		out = append(out, &c.controllerNode)
	}
	return out
}
