package servecmd

import (
	"io"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// devEvent is a line that dev prints while it runs.
type devEvent = cluster.Line

// devEvents queues the Narrator's lines for printing. It never blocks the cluster: events that
// arrive too fast to be printed are only counted.
type devEvents struct {
	*cluster.Narrator
	queue  chan devEvent
	missed atomic.Int64
	// printed is set once the Narrator hears of the cluster and its lines are going to be printed.
	printed atomic.Bool
}

func newDevEvents() *devEvents {
	e := &devEvents{queue: make(chan devEvent, 100)}
	e.Narrator = cluster.NewNarrator(e)
	return e
}

// Hear implements cluster.Audience.
func (e *devEvents) Hear(event devEvent) {
	select {
	case e.queue <- event:
	default:
		e.missed.Add(1)
	}
}

// sizeEventQueue lets a program that reads w have every event of a large failover. A terminal gets the first
// ones and a count. It must be called before the first event.
func (d *dev) sizeEventQueue(w io.Writer) {
	if !d.fixture && !cmdutil.OnTerminal(cmdutil.Unqueued(w)) {
		d.events.queue = make(chan devEvent, cluster.TimelineSize)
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
