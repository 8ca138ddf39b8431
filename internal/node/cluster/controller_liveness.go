package cluster

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

const (
	// livenessWait is how long the event loop waits for an answer. A later one comes as an event.
	livenessWait = 200 * time.Millisecond
	// livenessValidity is how long a late answer counts. The loop may be held up while the broker dies.
	livenessValidity  = time.Second
	livenessTimeout   = 5 * time.Second // for one attempt
	livenessRetry     = 100 * time.Millisecond
	livenessKeepAlive = time.Minute // brokers close idle connections
)

// liveness tells a controller that is no broker whether any broker is alive (controller/outage.go). It keeps a
// connection to each and sends ApiVersions on it. So a question costs one round trip, and waits behind no control
// request. A nil liveness does nothing.
type liveness struct {
	listener string
	dial     wire.DialOptions
	late     func()                  // called at an answer for which the loop no longer waits
	met      func(kafka.Broker) bool // whether the broker has answered another part of this process
	tasks    sync.WaitGroup

	mu       sync.Mutex
	links    map[kafka.BrokerID]*livenessLink
	reached  map[kafka.BrokerID]string // the address at which each has answered, in any term
	question *livenessQuestion         // the last one, unless AnyAlive has returned its answer
}

type livenessLink struct {
	id      kafka.BrokerID
	address string
	ask     chan struct{} // capacity 1
	cancel  context.CancelFunc
}

type livenessQuestion struct {
	asked    []*livenessLink
	posed    time.Time
	overdue  bool
	answered chan struct{}
	by       *livenessLink // who answered first
	at       time.Time     // and when
}

func newLiveness(p *controllerNode, listener string) *liveness {
	var change events.Event = events.BrokerChange{}
	if p.tracksCauses() {
		change = cause.Wrap(change, cause.Cause{Process: "a broker answered"})
	}
	return &liveness{listener: listener, late: func() { p.queue.Put(change) }, met: p.preflight.hasAnswered,
		dial:  wire.DialOptions{ClientID: strconv.Itoa(int(p.o.Rules.ID)), Dialer: p.o.Network.Dial, Security: p.o.Security.Control()},
		links: map[kafka.BrokerID]*livenessLink{}, reached: map[kafka.BrokerID]string{}}
}

// hasAnswered reports whether a broker has told or denied its settings, as it does to a standby too. f may be nil.
func (f *preflight) hasAnswered(b kafka.Broker) bool {
	if f == nil {
		return false
	}
	last := f.checked.Load()
	return last != nil && slices.ContainsFunc(*last, func(seen brokerFacts) bool {
		return seen.ID == b.ID && (seen.settings != nil || seen.contact == role.Denied) && slices.Equal(seen.Endpoints, b.Endpoints)
	})
}

// add connects to a broker.
func (l *liveness) add(b kafka.Broker) {
	if l == nil {
		return
	}
	l.remove(b.ID)
	e, ok := control.PickEndpoint(b, l.listener)
	if !ok || e.Protocol != l.dial.Security.Protocol() {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	link := &livenessLink{id: b.ID, address: address(e), ask: make(chan struct{}, 1), cancel: cancel}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.links[b.ID] = link
	if l.met(b) {
		l.reached[b.ID] = link.address
	}
	l.tasks.Go(func() { l.follow(ctx, link) })
}

func (l *liveness) remove(id kafka.BrokerID) {
	l.drop(func(other kafka.BrokerID) bool { return other == id })
}

func (l *liveness) clear() { l.drop(func(kafka.BrokerID) bool { return true }) }

func (l *liveness) drop(chosen func(kafka.BrokerID) bool) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, link := range l.links {
		if chosen(id) {
			link.cancel()
			delete(l.links, id)
		}
	}
}

func (l *liveness) close() {
	if l != nil {
		l.clear()
		l.tasks.Wait()
	}
}

// AnyAlive is called by the controller. A broker that has never answered may be unable to, so its silence says nothing.
func (l *liveness) AnyAlive(remaining []kafka.Broker) bool {
	q := l.pose(remaining)
	if q == nil {
		return true
	}
	wait := time.NewTimer(livenessWait)
	defer wait.Stop()
	select {
	case <-q.answered:
	case <-wait.C:
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if q.by == nil {
		q.overdue = true
		return false
	}
	l.question = nil
	return true
}

// pose asks the brokers. It returns nil if none has ever answered, or one has just answered the last question.
func (l *liveness) pose(remaining []kafka.Broker) *livenessQuestion {
	l.mu.Lock()
	defer l.mu.Unlock()
	last, q := l.question, &livenessQuestion{posed: time.Now(), answered: make(chan struct{})}
	l.question = nil
	for _, b := range remaining {
		if link := l.links[b.ID]; link != nil {
			q.asked = append(q.asked, link)
		}
	}
	if !slices.ContainsFunc(q.asked, l.wasReached) || last != nil && slices.Contains(q.asked, last.by) && time.Since(last.at) < livenessValidity {
		return nil
	}
	l.question = q
	for _, link := range q.asked {
		signal(link.ask)
	}
	return q
}

// wasReached needs l.mu.
func (l *liveness) wasReached(link *livenessLink) bool { return l.reached[link.id] == link.address }

// follow asks a broker at once, whenever there is a question, and until it answers.
func (l *liveness) follow(ctx context.Context, link *livenessLink) {
	var conn *wire.Conn
	for backoff := livenessRetry; ctx.Err() == nil; {
		reused := conn != nil
		conn = l.attempt(ctx, link, conn)
		var pause time.Duration
		switch awaited := l.note(link, conn != nil); {
		case conn != nil:
			pause, backoff = livenessKeepAlive, livenessRetry
		case reused: // the broker may have closed it as idle
		case awaited:
			pause = livenessRetry
		default:
			pause, backoff = backoff, min(2*backoff, livenessKeepAlive)
		}
		timer := time.NewTimer(pause)
		select {
		case <-link.ask:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
	}
	if conn != nil {
		conn.Close()
	}
}

// attempt asks once, on a new connection if conn is nil. It returns the connection, or nil if there was no answer.
func (l *liveness) attempt(ctx context.Context, link *livenessLink, conn *wire.Conn) *wire.Conn {
	ctx, cancel := context.WithTimeout(ctx, livenessTimeout)
	defer cancel()
	if conn == nil {
		var err error
		if conn, err = wire.Dial(ctx, link.address, l.dial); err != nil {
			return nil // the dispatcher logs unreachable brokers
		}
	}
	if _, err := conn.APIVersions(ctx); err != nil {
		conn.Close()
		return nil
	}
	return conn
}

// note records the result of an attempt, and reports whether the controller waits for this broker's answer.
func (l *liveness) note(link *livenessLink, answered bool) (awaited bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !answered {
		q := l.question
		return q != nil && q.by == nil && time.Since(q.posed) < livenessKeepAlive && l.wasReached(link)
	}
	l.reached[link.id] = link.address
	if q := l.question; q != nil && q.by == nil && slices.Contains(q.asked, link) {
		q.by, q.at = link, time.Now()
		close(q.answered)
		if q.overdue {
			l.late()
		}
	}
	return false
}

// ownBrokers takes the place of liveness for the reserve of a Cluster, whose brokers are in the same process.
type ownBrokers struct{ *Cluster }

// AnyAlive is called by the controller. A broker that has crashed does not return with the same registration, so no
// answer can come late.
func (c ownBrokers) AnyAlive(remaining []kafka.Broker) bool {
	return slices.ContainsFunc(remaining, func(b kafka.Broker) bool {
		i := slices.IndexFunc(c.brokers.nodes(), func(e *brokerNode) bool { return e.node.ID() == b.ID })
		if i < 0 {
			return true
		}
		standing, _ := c.brokers.nodes()[i].node.Standing()
		return standing == brokers.Registered
	})
}

// onlyCrashed reports whether brokers are registered, and all of them have crashed. The reserve then waits for
// their sessions to end.
func (c ownBrokers) onlyCrashed() bool {
	var registered []kafka.Broker
	for _, e := range c.brokers.nodes() {
		if id := e.node.ID(); Inside(c).SessionOf(id) != 0 {
			registered = append(registered, kafka.Broker{ID: id})
		}
	}
	return len(registered) > 0 && !c.AnyAlive(registered)
}
