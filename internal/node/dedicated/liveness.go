package dedicated

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/control"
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

// Liveness tells a controller that is no broker whether any broker is alive (controller/outage.go). It keeps a
// connection to each and sends ApiVersions on it. So a question costs one round trip, and waits behind no control
// request. A nil Liveness does nothing.
type Liveness struct {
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

// NewLiveness returns a check that asks on the brokers' listener of that name. It calls late at an answer for which
// the controller no longer waits. The preflight may be nil.
func NewLiveness(listener string, dial wire.DialOptions, preflight *Preflight, late func()) *Liveness {
	return &Liveness{listener: listener, dial: dial, late: late, met: preflight.hasAnswered,
		links: map[kafka.BrokerID]*livenessLink{}, reached: map[kafka.BrokerID]string{}}
}

// Add connects to a broker.
func (l *Liveness) Add(b kafka.Broker) {
	if l == nil {
		return
	}
	l.Remove(b.ID)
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

// Remove disconnects from a broker.
func (l *Liveness) Remove(id kafka.BrokerID) {
	l.drop(func(other kafka.BrokerID) bool { return other == id })
}

// Clear disconnects from all brokers.
func (l *Liveness) Clear() { l.drop(func(kafka.BrokerID) bool { return true }) }

func (l *Liveness) drop(chosen func(kafka.BrokerID) bool) {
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

// Close is Clear, and waits for the goroutines.
func (l *Liveness) Close() {
	if l != nil {
		l.Clear()
		l.tasks.Wait()
	}
}

// AnyAlive is called by the controller. A broker that has never answered may be unable to, so its silence says nothing.
func (l *Liveness) AnyAlive(remaining []kafka.Broker) bool {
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
func (l *Liveness) pose(remaining []kafka.Broker) *livenessQuestion {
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
func (l *Liveness) wasReached(link *livenessLink) bool { return l.reached[link.id] == link.address }

// follow asks a broker at once, whenever there is a question, and until it answers.
func (l *Liveness) follow(ctx context.Context, link *livenessLink) {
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
func (l *Liveness) attempt(ctx context.Context, link *livenessLink, conn *wire.Conn) *wire.Conn {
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
func (l *Liveness) note(link *livenessLink, answered bool) (awaited bool) {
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
