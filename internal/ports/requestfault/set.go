package requestfault

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Set holds the faults in force, oldest first. The zero value is empty. It is safe for
// concurrent use.
type Set struct {
	// FirstHit, if set, learns of the first request that each fault acts on. It must not block or use the Set.
	FirstHit func(Hit)
	// Kill must be set for OpKill. It returns when a broker is ready for its last request. It kills the broker after
	// that request, and then calls Died.
	Kill func(request context.Context, broker kafka.BrokerID, answered bool)

	any     atomic.Bool // whether there are faults, gaps or dying brokers; spares requests the lock
	mu      sync.Mutex
	faults  []*fault
	waiting map[chan struct{}]*fault // delayed requests
	last    atomic.Int64             // the id of the newest fault
	clears  int                      // how often faults have been cleared
	gaps    map[stream]gap           // they outlast their faults
	dying   []kafka.BrokerID         // see kill.go
	brokers map[kafka.BrokerID]Broker
	history []*fault      // also those that have ended, oldest first
	watched []*fault      // for Warnings, oldest first
	changed chan struct{} // closed at the next hit, clearing or death; nil if nobody waits
}

// Cluster is what a Request is checked against.
type Cluster struct {
	Brokers []kafka.BrokerID
	Topics  []string
	// Partitions returns the number of partitions of one of Topics.
	Partitions func(topic string) int
	Serves     func(kmsg.Key) bool
}

// maxFaults bounds the work that each request causes.
const maxFaults = 1000

// Apply sets or clears a fault. It returns r with its names in Kafka's spelling.
func (s *Set) Apply(r Request, c Cluster) (Request, error) {
	f, err := r.parse()
	if err == nil {
		err = c.check(f)
	}
	if err != nil {
		return r, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case f.Op == OpClear:
		s.clear(&f)
	case len(s.faults) >= maxFaults:
		return r, fmt.Errorf("%d faults on requests are set already; end them with %s", maxFaults, OpClear)
	default:
		s.faults = append(s.faults, &f)
		s.any.Store(true)
		f.id = Mark(s.last.Add(1))
		s.remember(&f)
		s.watch(&f)
		s.endFetchWaits(&f)
	}
	return f.clone(), nil
}

func (c Cluster) check(f fault) error {
	switch {
	case f.Broker != nil && !slices.Contains(c.Brokers, *f.Broker):
		return fmt.Errorf("broker %d does not run in this process, which has %s", *f.Broker, humanize.Brokers(c.Brokers))
	case f.Op == OpClear:
		return nil
	case f.key != allKeys && !c.Serves(f.key):
		return fmt.Errorf("these brokers do not serve %s, so no client sends it to them; it may need a later profile", f.API)
	case f.NeedsTopic():
		return c.checkTopic(f.Topic)
	}
	for _, tp := range f.NeededPartitions() {
		if err := c.checkTopic(tp.Topic); err != nil {
			return err
		}
		if n := c.Partitions(tp.Topic); int(tp.Partition) >= n {
			return fmt.Errorf("unknown partition %s; the topic has %s, numbered from 0", tp, humanize.Counted(n, "partition"))
		}
	}
	return nil
}

func (c Cluster) checkTopic(topic string) error {
	if slices.Contains(c.Topics, topic) {
		return nil
	}
	return fmt.Errorf("unknown topic %q; %s", topic, suggest(topic, c.Topics, "create it first, mark it as new (--new-topic, NewTopic), or leave it out to act on all topics"))
}

func (s *Set) clear(by *fault) {
	for _, f := range s.faults {
		f.cleared = by.clears(f)
	}
	s.remove(by.clears)
	s.wake()
	s.clears++
	for release, f := range s.waiting {
		if by.clears(f) {
			close(release)
			delete(s.waiting, release)
		}
	}
}

func (s *Set) remove(selected func(*fault) bool) {
	s.faults = slices.DeleteFunc(s.faults, selected)
	s.noteAny()
}

func (s *Set) noteAny() { s.any.Store(len(s.faults)+len(s.gaps)+len(s.dying) > 0) }

// Mark is a point in the series of faults that have been set.
type Mark int64

// Mark returns the present point. s may be nil.
func (s *Set) Mark() Mark {
	if s == nil {
		return 0
	}
	return Mark(s.last.Load())
}

// Any reports whether a fault may act on a request. s may be nil.
func (s *Set) Any() bool { return s != nil && s.any.Load() }

// List returns the faults in force, with the times and skips that are left.
func (s *Set) List() []Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []Request
	for _, f := range s.faults {
		all = append(all, f.clone())
	}
	return all
}

// ActsOn reports whether r is for the given broker, or for all.
func (r Request) ActsOn(broker kafka.BrokerID) bool { return r.Broker == nil || *r.Broker == broker }

// Has reports whether a fault may act on a broker's requests of one kind.
func (s *Set) Has(broker kafka.BrokerID, key kmsg.Key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	keepsOrder := key == kmsg.Produce && len(s.gaps) > 0
	closedToClients := s.isDying(broker) && ClientsSend(key)
	applies := func(f *fault) bool { return f.isFor(key) && f.ActsOn(broker) }
	return keepsOrder || closedToClients || slices.ContainsFunc(s.faults, applies)
}

// OwnClientID is the client id of the requests that a cluster sends to itself. No fault hits them.
const OwnClientID = "zkcontroller-cluster"

// Arrival is a client's request at a broker.
type Arrival struct {
	Broker   kafka.BrokerID
	Request  kmsg.Request
	ClientID string
	Parts    []Part  // that it is about
	Leaders  Leaders // needed only for OpKill
	After    Mark    // only faults that were set later act on it
}

// armed returns the faults that match a request and are of a kind, oldest first. Those that still skip
// count the request instead, even if an older fault acts on it.
func (s *Set) armed(a Arrival, ofKind func(*fault) bool) (all []*fault) {
	for _, f := range s.faults {
		switch {
		case !f.matches(a) || !ofKind(f):
		case f.Skip > 0:
			f.Skip--
		default:
			all = append(all, f)
		}
	}
	return all
}

// count uses up one of a fault's times.
func (s *Set) count(f *fault, a Arrival) {
	if !f.applied() { // that may yet be refunded
		s.noteHit(f, a.Broker, APIName(kmsg.Key(a.Request.Key())))
	}
	if f.Times == nil {
		return
	}
	*f.Times--
	if *f.Times == 0 {
		s.remove(func(other *fault) bool { return other == f })
	}
}

// Wait applies the oldest delay that matches. It returns early if that is cleared or ctx ends.
func (s *Set) Wait(ctx context.Context, a Arrival) {
	s.mu.Lock()
	delays := s.armed(a, func(f *fault) bool { return f.Op == OpDelay && !s.isDying(a.Broker) })
	if len(delays) == 0 {
		s.mu.Unlock()
		return
	}
	f, release := delays[0], make(chan struct{})
	s.count(f, a)
	if s.waiting == nil {
		s.waiting = map[chan struct{}]*fault{}
	}
	s.waiting[release] = f
	s.mu.Unlock()

	select {
	case <-time.After(time.Duration(f.DelayMS) * time.Millisecond):
	case <-release:
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.waiting, release)
}
