package servecmd

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/adminport"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// devEvent is a line that dev prints while it runs.
type devEvent = adminport.Event

// timelineSize is the number of events that GET /fixture/timeline can return.
const timelineSize = 10_000

// devEvents puts what happens in the cluster into words. It never blocks the cluster: events that
// arrive too fast to be printed are only counted, and kept for the timeline.
type devEvents struct {
	queue  chan devEvent
	missed atomic.Int64
	// refusing has the ids of the brokers that the fault "answer" was ever set on.
	refusing sync.Map
	// canceled has the partitions that are returning to their original replicas.
	canceled sync.Map

	mu     sync.Mutex
	latest []devEvent // a ring, in which event n has the index n % timelineSize
	count  int        // of all events so far
}

var _ adminport.Dev = (*devEvents)(nil)

func newDevEvents() *devEvents { return &devEvents{queue: make(chan devEvent, 100)} }

func (e *devEvents) put(kind, format string, args ...any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	event := devEvent{Time: time.Now(), Event: kind, Message: fmt.Sprintf(format, args...)}
	if e.count < timelineSize {
		e.latest = append(e.latest, event)
	} else {
		e.latest[e.count%timelineSize] = event
	}
	e.count++
	e.enqueue(event)
}

// enqueue has an event printed.
func (e *devEvents) enqueue(event devEvent) {
	select {
	case e.queue <- event:
	default:
		e.missed.Add(1)
	}
}

// Timeline returns the latest events, also those that came too fast to be printed.
func (e *devEvents) Timeline() []devEvent {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.count <= timelineSize {
		return append([]devEvent{}, e.latest...)
	}
	oldest := e.count % timelineSize
	omitted := devEvent{Time: e.latest[oldest].Time, Event: "omitted", Message: humanize.Counted(e.count-timelineSize, "earlier event") + " omitted"}
	return slices.Concat([]devEvent{omitted}, e.latest[oldest:], e.latest[:oldest])
}

// sizeEventQueue lets a program that reads w have every event of a large failover. A terminal gets the first
// ones and a count. It must be called before the first event.
func (d *dev) sizeEventQueue(w io.Writer) {
	if !d.fixture && !cmdutil.OnTerminal(cmdutil.Unqueued(w)) {
		d.events.queue = make(chan devEvent, timelineSize)
	}
}

// passTo hands the queued events to show until end is called, which hands over those that are left.
func (e *devEvents) passTo(show func(devEvent)) (end func()) {
	pass := func(event devEvent) {
		show(event)
		if n := e.missed.Load(); n > 0 && len(e.queue) == 0 {
			e.missed.Add(-n)
			show(devEvent{Time: time.Now(), Event: "omitted", Message: "and " + humanize.Counted(int(n), "more event")})
		}
	}
	leave, left := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(left)
		for {
			select {
			case event := <-e.queue:
				pass(event)
			case <-leave:
				for range len(e.queue) {
					pass(<-e.queue)
				}
				return
			}
		}
	}()
	return func() { close(leave); <-left }
}

func (e *devEvents) ISRChanged(tp kafka.TopicPartition, change brokers.ISRChange) {
	e.put("partition", "%s: ISR %s (%s)", tp, listChange(change.From, change.To), change.Cause)
}

// ISRChangesAnnounced adds nothing to the timeline, where tests would find other lines whenever their timing differs.
func (e *devEvents) ISRChangesAnnounced(leader kafka.BrokerID, changes int, by isrnotify.Rule) {
	cause := "the linger ended"
	if by == isrnotify.ByMaxDelay {
		cause = "the maximum delay had passed"
	}
	e.enqueue(devEvent{Time: time.Now(), Event: "announcement",
		Message: fmt.Sprintf("broker %d announced %s (%s)", leader, humanize.Counted(changes, "ISR change"), cause)})
}

func (e *devEvents) LeadershipChanged(change assembly.LeadershipChange) {
	var parts []string
	if from, to := change.From.Leader, change.To.Leader; from != to {
		parts = append(parts, "leader "+leaderName(from)+" -> "+leaderName(to))
	}
	if from, to := change.From.ISR, change.To.ISR; !slices.Equal(from, to) {
		parts = append(parts, "ISR "+listChange(from, to))
	}
	e.put("partition", "%s: %s (%s)", change.Partition, strings.Join(parts, ", "), change.Cause)
}

func (e *devEvents) FaultSet(r brokers.FaultRequest) {
	if r.Op == "answer" {
		e.refusing.Store(r.Broker, true)
	}
	if r.Op == "stop" { // the lines of its controlled shutdown are still to come
		e.put("fault", "broker %d is stopping", r.Broker)
		return
	}
	e.put("fault", "%s", describeFault(r))
}

func (e *devEvents) RequestFaultSet(r requestfault.Request) { e.put("fault", "%s", r) }

func (e *devEvents) RequestFaultHit(h requestfault.Hit) { e.put("fault", "%s", h) }

func (e *devEvents) TookOver(id kafka.BrokerID) { e.put("controller", "controller %d took over", id) }

func (e *devEvents) PartitionsCreated(topic string, count int) {
	e.put("topic", "%s: %s created", topic, humanize.Counted(count, "partition"))
}

func (e *devEvents) TopicDeleted(topic string) { e.put("topic", "%s: deleted", topic) }

func (e *devEvents) ReassignmentStored(tp kafka.TopicPartition, from, to []kafka.BrokerID, cause string) {
	if slices.Equal(from, to) {
		e.canceled.Store(tp, true)
		e.put("reassignment", "%s: reassignment canceled, returning to %s", tp, humanize.BrokerList(to))
		return
	}
	e.canceled.Delete(tp)
	e.put("reassignment", "%s: reassigning %s (%s)", tp, listChange(from, to), cause)
}

func (e *devEvents) ReassignmentCompleted(tp kafka.TopicPartition, replicas []kafka.BrokerID) {
	if _, canceled := e.canceled.LoadAndDelete(tp); canceled {
		return
	}
	e.put("reassignment", "%s: reassignment done, replicas %s", tp, humanize.BrokerList(replicas))
}

func listChange(from, to []kafka.BrokerID) string {
	return humanize.BrokerList(from) + " -> " + humanize.BrokerList(to)
}

func leaderName(id kafka.BrokerID) string {
	if id == kafka.NoLeader {
		return "none"
	}
	return humanize.Number(id)
}
