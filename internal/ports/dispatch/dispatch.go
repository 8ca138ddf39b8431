package dispatch

import (
	"context"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/logmsg"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Options configures a Dispatcher. ControllerID, Version and Put are required. Zero durations mean the defaults.
type Options struct {
	ControllerID kafka.BrokerID
	// Version is inter.broker.protocol.version. It bounds the request versions;
	// what a broker offers in ApiVersions bounds them too.
	Version kafka.ProtocolVersion
	// Listener is control.plane.listener.name or inter.broker.listener.name. "" selects
	// the listener named like the protocol of Security, or else a broker's first listener.
	Listener string
	// Security holds the credentials for that listener; nil means PLAINTEXT.
	Security *wire.ClientSecurity

	ConnectTimeout time.Duration // controller.socket.timeout.ms; default 30 s
	RequestTimeout time.Duration // request.timeout.ms; default 30 s
	RetryPause     time.Duration // after a failure; default 100 ms

	// FailuresOnly omits partitions without an error from events.LeaderAndISRResponse, which
	// then carries the request instead.
	FailuresOnly bool

	// Put queues an answer's event. It is called from the brokers' goroutines
	// and must not block. It is required.
	Put func(events.Event)
	Log logrus.FieldLogger // nil discards the log
	// Dialer, if set, replaces TCP, for tests and simulation.
	Dialer func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Dispatcher has one channel per broker. Its methods may be called from any
// goroutine; none but Close blocks.
type Dispatcher struct {
	o      Options
	ours   versions
	sizes  sizes
	bodies bodies
	wg     sync.WaitGroup
	once   sync.Map // keys of messages that were already logged
	offers offers

	mu       sync.Mutex
	closed   bool
	channels map[kafka.BrokerID]*channel
	leaving  map[kafka.BrokerID]*channel // removed, but its sender may not have ended yet
	gone     Counters                    // of removed channels
}

// New returns a Dispatcher without channels.
func New(o Options) *Dispatcher {
	def := func(v *time.Duration, d time.Duration) {
		if *v <= 0 {
			*v = d
		}
	}
	def(&o.ConnectTimeout, 30*time.Second)
	def(&o.RequestTimeout, 30*time.Second)
	def(&o.RetryPause, 100*time.Millisecond)
	o.Log = logging.OrDiscard(o.Log)
	return &Dispatcher{o: o, ours: versionsFor(o.Version), sizes: defaultSizes,
		channels: map[kafka.BrokerID]*channel{}, leaving: map[kafka.BrokerID]*channel{}}
}

// Add opens a broker's channel and starts connecting. A known id with another epoch
// replaces the channel and drops its queue; with the same epoch it only sets the address
// for the next connection.
func (d *Dispatcher) Add(b kafka.Broker) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return
	}
	if old := d.channels[b.ID]; old != nil {
		if old.epoch == b.Epoch {
			old.move(b)
			return
		}
		d.drop(old, "replaced: the broker registered again")
	}
	before := d.leaving[b.ID]
	delete(d.leaving, b.ID)
	if before != nil {
		before.cancel()
	}
	ctx, cancel := context.WithCancel(context.Background())
	c := &channel{d: d, id: b.ID, epoch: b.Epoch, cancel: cancel, done: make(chan struct{}), wake: make(chan struct{}, 1),
		log: d.o.Log.WithField("broker", int32(b.ID)), broker: b, coalesceAt: coalesceAbove}
	d.channels[b.ID] = c
	d.wg.Go(func() {
		defer close(c.done)
		if before != nil {
			<-before.done // two connections must not overtake each other
		}
		c.run(ctx)
	})
}

// Remove closes a broker's channel and drops its queue.
func (d *Dispatcher) Remove(id kafka.BrokerID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if c := d.channels[id]; c != nil {
		d.drop(c, "removed")
	}
}

// Clear removes all channels. They still try, briefly, to deliver the deletions of replicas that
// reassignments have removed.
func (d *Dispatcher) Clear() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.channels {
		c.keepDeletions()
		d.drop(c, "removed: no longer controller")
	}
}

// Close removes all channels permanently and waits for their goroutines.
func (d *Dispatcher) Close() {
	d.mu.Lock()
	d.closed = true
	for _, c := range d.channels {
		d.drop(c, "removed: closing")
	}
	for _, c := range d.leaving {
		c.cancel()
	}
	d.mu.Unlock()
	d.wg.Wait()
}

// drop stops a channel; d.mu is held.
func (d *Dispatcher) drop(c *channel, why string) {
	delete(d.channels, c.id)
	d.leaving[c.id] = c
	waiting, counters := c.stop()
	d.gone.add(counters)
	c.log.WithField("waiting", waiting).Info("channel to broker " + why)
}

// Send queues a request. A request to a broker without a channel is dropped
// with a warning. The request must not be changed any more.
func (d *Dispatcher) Send(id kafka.BrokerID, r control.Request) {
	d.mu.Lock()
	c := d.channels[id]
	d.mu.Unlock()
	if c == nil {
		d.o.Log.WithFields(logrus.Fields{"broker": int32(id), "request": r.Kind().String()}).Warn(logmsg.RequestDropped)
		return
	}
	r, seq := cause.UnwrapRequest(r)
	it := item{req: r, at: time.Now(), seq: seq}
	if um, ok := r.(*control.UpdateMetadataRequest); ok {
		it.body = d.bodies.of(um.Metadata)
	}
	c.put(it)
}

// address returns a broker's address for control requests, and whether it has one.
func (d *Dispatcher) address(b kafka.Broker) (string, bool) {
	e, ok := d.endpoint(b)
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))), ok
}

func (d *Dispatcher) endpoint(b kafka.Broker) (kafka.Endpoint, bool) {
	name := d.o.Listener
	if name == "" {
		name = d.o.Security.Protocol().String()
	}
	e, ok := b.Endpoint(name)
	if !ok && d.o.Listener == "" && len(b.Endpoints) > 0 {
		e, ok = b.Endpoints[0], true
	}
	return e, ok
}

// reportInvalid logs, once each, topics that are withheld from brokers. The controller has told the same as a problem.
func (d *Dispatcher) reportInvalid(topics []string) {
	for _, t := range topics {
		if _, known := d.once.LoadOrStore("topic "+t, nil); !known {
			d.o.Log.WithFields(logrus.Fields{"topic": t, "error": kafka.ValidTopicName(t), logging.OutcomeField: "ignored"}).
				Error("topic is withheld from brokers: its name could stop them; zkcontroller doctor says how to get rid of it")
		}
	}
}
