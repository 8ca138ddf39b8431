package controller

import (
	"context"
	"errors"
	"math"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/brief"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Controller is one candidate for the role, in charge or standing by. All its
// methods but Stats run on one goroutine: Run's, or the one that calls Handle.
type Controller struct {
	opts   Options
	policy reassign.Policy
	store  Store
	ch     Channels
	timers Timers
	queue  putter
	log    logrus.FieldLogger

	term
	outbox    outbox
	candidacy candidacy
	known     kafka.BrokerID // the id in /controller, or NoController
	lastEpoch int32          // the highest controller epoch seen
	clusterID string         // "" until it is read
	repeats   brief.Repeats
	rec       *recorder
	stats     counters
}

// putter is where the controller queues events for itself.
type putter interface{ Put(events.Event) }

// New makes a controller that does nothing until an events.Startup comes.
// queue takes the events it sends itself.
func New(opts Options, store Store, ch Channels, timers Timers, queue putter, log logrus.FieldLogger) *Controller {
	c := &Controller{
		opts: opts, policy: reassign.PolicyOf(opts.Version), store: store, ch: ch, timers: timers, queue: queue,
		log:   log.WithField("controller_id", opts.ID),
		term:  newTerm(statemachine.NewContext(opts.Version.AtLeast(kafka.V3_2IV0), opts.DeleteTopics)),
		known: kafka.NoController,
	}
	c.rec = &recorder{c: c, limit: math.MaxInt}
	c.outbox = outbox{send: c.sendBatch, neverHold: opts.KafkaOrder}
	return c
}

// SetStore replaces the session. It may be called only between two events,
// after Expire was processed.
func (c *Controller) SetStore(s Store) { c.store = s }

// Active tells whether this process is the controller.
func (c *Controller) Active() bool { return c.active }

// State gives the memory, to be read between two events (see events.Inspect).
func (c *Controller) State() *statemachine.Context { return c.state }

// Run processes events until ctx is over or the queue is closed.
func (c *Controller) Run(ctx context.Context, q *Queue) {
	for {
		batch, waited, ok := q.Next(ctx)
		if !ok {
			return
		}
		c.stats.waited(waited)
		c.HandleTogether(ctx, batch)
	}
}

// Handle processes one event to its end.
func (c *Controller) Handle(ctx context.Context, ev events.Event) {
	c.HandleTogether(ctx, []events.Event{ev})
}

// HandleTogether processes events that Queue.Next gave together.
func (c *Controller) HandleTogether(ctx context.Context, batch []events.Event) {
	start := c.opts.Now()
	c.stats.begin(batch[0].Kind())
	c.rec.begin(batch)
	err := c.handle(ctx, batch)
	if err == nil || !isFatal(err) {
		c.outbox.FlushUnlessHeld() // what was written before an error is told all the same
	}
	c.outbox.Clear()
	if err != nil {
		c.failed(ctx, batch, err)
	} else {
		c.succeeded(batch)
	}
	if err := c.flushDue(ctx); err != nil {
		c.failed(ctx, []events.Event{flushTopics{}}, err)
	}
	c.repeats.Flush(c.log)
	c.rec.end(err)
	c.stats.end(batch[0], c.opts.Now().Sub(start))
}

// failed does what an error asks for (spec/controller.md §2.1; design decisions D10, D11).
func (c *Controller) failed(ctx context.Context, batch []events.Event, err error) {
	ev := batch[0]
	log := c.log.WithFields(logrus.Fields{"event": ev.Name(), "controller_epoch": c.state.Epoch})
	switch {
	case errors.Is(err, zkpaths.ErrControllerMoved):
		log.WithError(err).Info("another controller was elected; resigning")
		if err := c.maybeResign(ctx); err != nil {
			log.WithError(err).Warn("cannot read /controller; resigned all the same")
			c.resign()
		}
		if c.active { // /controller names us still, so nobody was elected
			c.suspectFence()
		}
	case errors.Is(err, zkpaths.ErrFenceLost):
		log.WithError(err).Error("nothing can be written safely: giving the role up and electing anew (the epoch continues above every state znode's)")
		c.giveUp(ctx)
	case errors.Is(err, zkpaths.ErrSessionExpired), errors.Is(err, context.Canceled):
		log.WithError(err).Warn("event given up: the ZooKeeper session is over")
	default:
		// The failed read may have been the one that re-arms a watch, so looks at
		// ZooKeeper are repeated; the same failure is told once.
		for _, ev := range batch {
			if ev, ok := ev.(events.Retryable); ok {
				c.retryLater(ev)
			}
		}
		if errors.Is(err, errDenied) {
			return // reported
		}
		if c.failures[ev.Name()] == err.Error() {
			return
		}
		c.failures[ev.Name()] = err.Error()
		log.WithError(err).Error("event failed; the state it concerned stays as it was")
	}
}

// succeeded forgets what earlier failures of the same events left to do and to tell.
func (c *Controller) succeeded(batch []events.Event) {
	delete(c.failures, batch[0].Name())
	for _, ev := range batch {
		if ev, ok := ev.(events.Retryable); ok {
			c.retries.cancel(ev)
		}
	}
}

func mapped[T, U any](items []T, f func(T) U) []U {
	out := make([]U, len(items))
	for i, item := range items {
		out[i] = f(item)
	}
	return out
}

func setOf[T comparable](items []T) map[T]bool {
	set := make(map[T]bool, len(items))
	for _, item := range items {
		set[item] = true
	}
	return set
}

// topLevel is the code of a request whose event failed.
func topLevel(err error) kafka.ErrorCode {
	if isFatal(err) {
		return kafka.NotController
	}
	return kafka.UnknownServerError
}

// isFatal tells whether an error ends our term, rather than one entity's change.
func isFatal(err error) bool {
	return errors.Is(err, zkpaths.ErrControllerMoved) || errors.Is(err, zkpaths.ErrFenceLost) ||
		errors.Is(err, zkpaths.ErrSessionExpired) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}
