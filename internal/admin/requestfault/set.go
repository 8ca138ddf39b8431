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
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Set holds the faults in force, oldest first. The zero value is empty. It is safe for
// concurrent use.
type Set struct {
	// FirstHit, if set, learns of the first request that each fault acts on. It must not block or use the Set.
	FirstHit func(Hit)

	any     atomic.Bool // whether there are faults or gaps; spares requests the lock
	mu      sync.Mutex
	faults  []*fault
	waiting map[chan struct{}]*fault // delayed requests
	last    atomic.Int64             // the id of the newest fault
	clears  int                      // how often faults have been cleared
	gaps    map[stream]gap           // they outlast their faults
	brokers map[kafka.BrokerID]Broker
}

// Cluster is what a Request is checked against.
type Cluster struct {
	Brokers []kafka.BrokerID
	Topics  []string
	Serves  func(kmsg.Key) bool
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
		s.clear(f)
	case len(s.faults) >= maxFaults:
		return r, fmt.Errorf("%d faults on requests are set already; end them with %s", maxFaults, OpClear)
	default:
		s.faults = append(s.faults, &f)
		s.any.Store(true)
		f.id = Mark(s.last.Add(1))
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
	case !c.Serves(f.key):
		return fmt.Errorf("these brokers do not serve %s, so no client sends it to them; it may need a later profile", f.API)
	case f.NeedsTopic() && !slices.Contains(c.Topics, f.Topic):
		return fmt.Errorf("unknown topic %q; %s", f.Topic, suggest(f.Topic, c.Topics, "create it first, mark it as new (--new-topic, NewTopic), or leave it out to act on all topics"))
	}
	return nil
}

func (s *Set) clear(by fault) {
	selected := func(f *fault) bool {
		return (by.Broker == nil || f.Broker != nil && *f.Broker == *by.Broker) &&
			(by.API == "" || f.key == by.key) && (by.Topic == "" || f.Topic == by.Topic)
	}
	s.remove(selected)
	s.clears++
	for release, f := range s.waiting {
		if selected(f) {
			close(release)
			delete(s.waiting, release)
		}
	}
}

func (s *Set) remove(selected func(*fault) bool) {
	s.faults = slices.DeleteFunc(s.faults, selected)
	s.noteAny()
}

func (s *Set) noteAny() { s.any.Store(len(s.faults)+len(s.gaps) > 0) }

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

// List returns the faults in force, with the times that are left.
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
	return key == kmsg.Produce && len(s.gaps) > 0 || slices.ContainsFunc(s.faults, func(f *fault) bool { return f.key == key && f.ActsOn(broker) })
}

// OwnClientID is the client id of the requests that a cluster sends to itself. No fault hits them.
const OwnClientID = "zkcontroller-cluster"

// Arrival is a client's request at a broker.
type Arrival struct {
	Broker  kafka.BrokerID
	Request kmsg.Request
	Topics  []string // that it is about
	After   Mark     // only faults that were set later act on it
}

func (f *fault) matches(a Arrival) bool {
	return f.id > a.After && int16(f.key) == a.Request.Key() && f.ActsOn(a.Broker) && (f.Topic == "" || slices.Contains(a.Topics, f.Topic))
}

// Hit says that a fault has acted on a request.
type Hit struct {
	Fault  Request
	Broker kafka.BrokerID
}

func (h Hit) String() string {
	what := "lost the answer to its first"
	switch h.Fault.Op {
	case OpFail:
		what = "gave " + h.Fault.Error + " to its first"
	case OpDelay:
		what = "delayed its first"
	}
	return fmt.Sprintf("broker %d: a fault %s %s request", h.Broker, what, h.Fault.API)
}

func (s *Set) noteHit(f *fault, broker kafka.BrokerID) {
	if !f.hit && s.FirstHit != nil {
		s.FirstHit(Hit{f.clone(), broker})
	}
	f.hit = true
}

// count uses up one of a fault's times.
func (s *Set) count(f *fault, a Arrival) {
	if !f.applied() { // that may yet be refunded
		s.noteHit(f, a.Broker)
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
	i := slices.IndexFunc(s.faults, func(f *fault) bool { return f.Op == OpDelay && f.matches(a) })
	if i < 0 {
		s.mu.Unlock()
		return
	}
	f, release := s.faults[i], make(chan struct{})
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

// Outcome is what the faults do to one request.
type Outcome struct {
	// Whole is the error of the whole request. If it is set, Topics is empty.
	Whole kafka.ErrorCode
	// Topics has the errors of single topics.
	Topics map[string]kafka.ErrorCode
	// Lose means that the connection is closed in place of the answer.
	Lose bool
	// Applied has the faults that bring about a state. Their errors are not in the other fields.
	Applied []Applied

	behind map[kafka.TopicPartition]kafka.ErrorCode // batches that must not overtake a failed one
}

// Fails reports whether the request or one of its topics gets an error.
func (o Outcome) Fails() bool { return o.Whole != kafka.NoError || len(o.Topics) > 0 }

// ErrorOf returns the error for a topic's part of the request, if any.
func (o Outcome) ErrorOf(topic string) kafka.ErrorCode {
	if o.Whole != kafka.NoError {
		return o.Whole
	}
	return o.Topics[topic]
}

// Take returns the outcome for a request, and counts the request against the faults that cause it.
// The oldest fault that matches a topic decides about it, so faults on the same requests take turns.
// A request whose response has no place for an error does not count as failed.
func (s *Set) Take(a Arrival) Outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, first := Outcome{Topics: map[string]kafka.ErrorCode{}}, true
	a.Topics = slices.Clone(a.Topics)
	refusedBy := map[string]*fault{}
	for _, f := range slices.Clone(s.faults) {
		if f.Op == OpDelay || !f.matches(a) || f.Op == OpFail && !carries(a, f.code) {
			continue
		}
		code, topics := apierror.ForVersion(f.code, f.key, a.Request.GetVersion()), a.Topics
		if f.Topic != "" {
			topics = []string{f.Topic}
		}
		switch {
		case f.Op == OpLose:
			o.Lose = true
		case f.applied():
			o.Applied = append(o.Applied, Applied{f.effect(), code, slices.Clone(topics), f, a.Broker, s.clears})
		case f.Topic == "" && first:
			o.Whole = code
		case f.Topic == "" && IsSessionError(code):
			continue
		default:
			for _, topic := range topics {
				o.Topics[topic] = code
			}
		}
		if f.Op == OpFail && !f.applied() {
			for _, topic := range topics {
				refusedBy[topic] = f
			}
		}
		s.count(f, a)
		first = false
		a.Topics = slices.DeleteFunc(a.Topics, func(topic string) bool { return f.Topic == "" || topic == f.Topic })
		if len(a.Topics) == 0 {
			break
		}
	}
	if req, ok := a.Request.(*kmsg.ProduceRequest); ok {
		o.behind = s.keepOrder(req, refusedBy)
	}
	return o
}
