package cluster

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokerport"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/dispatch"
	"github.com/zkcontroller/zkcontroller/endpoint"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/node/dedicated"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// ControllerOptions configures a controller and its listeners.
type ControllerOptions struct {
	// Rules holds the controller's settings; see Defaults. Self, Now, Rand and UUID are optional.
	Rules     controller.Options
	ZooKeeper zkstore.Options // Log defaults to the Log below
	Listeners []Listener      // without any, the controller is hidden and serves no requests
	Rack      string          // advertised with the listeners
	// Security holds the TLS, SASL and authorizer settings. Nil means PLAINTEXT without an authorizer.
	Security *nodesecurity.Settings
	// Settings is what DescribeConfigs reports for the controller, and as topic defaults while no
	// broker is up. The key broker.id is set automatically.
	Settings brokerport.Settings
	// OffsetsTopic is the template for creating __consumer_offsets on FindCoordinator. If it is nil,
	// that is left to the brokers.
	OffsetsTopic *events.NewTopic
	// TransactionTopic is the same for __transaction_state.
	TransactionTopic *events.NewTopic
	// AutoTopic is the template for topics auto-created by Metadata requests. Nil disables that.
	AutoTopic *events.NewTopic
	Record    string // file to which the record of every event is appended; optional
	RecordMax int64  // size in bytes at which that file is renamed to FILE.1 and begun anew; 0 means never
	Admin     string // loopback HOST:PORT of metrics, probes and profiles; optional
	Network   Network
	Log       logrus.FieldLogger // nil discards the log
	// Preflight makes NewController's controller ask the brokers before it takes the role. It adopts their
	// settings in place of the Rules whose keys are not in Settings, and stays on standby if it would do harm.
	Preflight bool
	// AllowUnsafe turns the reasons to stay on standby into warnings.
	AllowUnsafe bool
	// GuardLostDisks keeps a replica whose folder is missing from leading while another replica may have records.
	GuardLostDisks bool

	access     *accessControl      // of the process
	leadership *leadershipReporter // of a Cluster; nil otherwise
	ring       *timeline.Ring      // of the process; nil without an admin port
}

// Defaults returns Kafka's default controller settings for an id and inter.broker.protocol.version.
func Defaults(id kafka.BrokerID, version kafka.ProtocolVersion) controller.Options {
	return controller.Options{ID: id, Version: version, DeleteTopics: true, AutoRebalance: true, ImbalancePercent: 10,
		ImbalanceCheck: 5 * time.Minute, DefaultPartitions: 1, DefaultReplication: 1}
}

// Controller is one controller with its ports and its ZooKeeper session.
type Controller struct {
	controllerNode
	ends []func()
	once sync.Once
}

// NewController opens the listeners and a ZooKeeper session, waiting at most
// ZooKeeper.ConnectTimeout; Run joins the election. On error nothing stays open. The admin function
// may be nil if o.Admin is empty.
func NewController(ctx context.Context, o ControllerOptions, admin AdminPort) (*Controller, error) {
	o.ring = ringFor(o.Admin)
	own := private.Open(&o.Rules.Private)
	own.Dedicated, own.UncleanGiven = true, o.Settings[setting.UncleanKey] != ""
	c := &Controller{controllerNode: newControllerNode(o)}
	limits, err := connectionLimits(ctx, o.Settings)
	if err != nil {
		return nil, err
	}
	bound, err := bindListeners(o.Network, o.Listeners, o.Security)
	if err != nil {
		return nil, err
	}
	defer bound.closeUnserved()
	if c.o.access, err = startAccessControl(ctx, o.Security, bound.names(), c.o.ZooKeeper, c.log); err != nil {
		return nil, err
	}
	c.ends = append(c.ends, c.o.access.close)
	c.configWatch = newConfigWatch()
	c.advertised = bound.advertised
	c.inquiries = c.newInquiries()
	private.Open(&c.o.Rules.Private).Witnesses = c.inquiries
	if o.GuardLostDisks {
		guard := private.Open(&c.o.Rules.Private)
		guard.Disks, guard.DoubtfulMembers = c.inquiries, new(func() []decide.DoubtfulMember)
	}
	if o.Preflight {
		c.preflight = c.newPreflight()
		c.o.Rules.Preflight = c.preflight.Request
	}
	end, err := c.assemble(ctx, bound.advertised)
	c.ends = append(c.ends, end, c.inquiries.Close)
	if err != nil {
		c.Close()
		return nil, err
	}
	if o.Preflight {
		c.preflight.Start(ctx)
	} else if len(o.Listeners) > 0 && c.o.access.authorizer == nil {
		c.ends = append(c.ends, c.watchIgnoredACLs(ctx))
	}
	if len(o.Listeners) > 0 {
		c.ends = append(c.ends, c.watchQuotas(ctx))
	}
	for _, l := range bound.take() {
		options := c.endpointOptions(l.name)
		options.Limits = limits
		c.addRelay(&options)
		e := endpoint.Serve(c.preflight.Counted(l.Listener), options)
		c.ends = append(c.ends, e.Close)
		c.log.WithFields(logrus.Fields{"listener": l.name, "address": e.Addr().String()}).Info("listening")
	}
	_, stopAdmin, err := admin.open(o.Admin, c.o.access.show(Shown{Controller: c.vitals(), Events: o.ring,
		ZooKeeper: c.o.ZooKeeper}), c.log)
	if err != nil {
		c.Close()
		return nil, err
	}
	c.ends = append(c.ends, stopAdmin)
	return c, nil
}

// Run takes part in elections until ctx ends, then resigns and closes c. Call it at most once.
func (c *Controller) Run(ctx context.Context) error {
	defer c.Close()
	return c.control(ctx)
}

// Close releases the ports and session of a Controller that is not running. Run calls it on return.
func (c *Controller) Close() {
	c.once.Do(func() {
		for _, f := range slices.Backward(c.ends) {
			f()
		}
	})
}

// Advertised returns the endpoints published to brokers and clients.
func (c *Controller) Advertised() []kafka.Endpoint { return slices.Clone(c.advertised) }

// controllerNode is one running controller without its ports.
type controllerNode struct {
	o             ControllerOptions
	log           logrus.FieldLogger
	isBroker      bool                       // the process also runs the broker with this id
	sharesSession bool                       // the session belongs to that broker, which renews and closes it
	commands      chan func(context.Context) // from that broker; nil for a standalone controller
	down          bool                       // taken out of the election by a command

	advertised  []kafka.Endpoint
	queue       *controller.Queue
	controller  *controller.Controller
	dispatcher  *brokerChannels
	inquiries   *dedicated.Inquiries // nil in a broker or a Cluster
	preflight   *dedicated.Preflight // nil unless ControllerOptions asks for it
	session     atomic.Pointer[zkstore.Session]
	timers      timers
	producers   *brokerport.ProducerIDs
	quotas      *throttling.Meters                             // of its listeners, or of its broker; may be nil
	configWatch *configWatch                                   // nil in a broker, which follows the quotas itself
	observed    func(event string, waited, took time.Duration) // called after every event; set before control runs
	decisions   *timeline.Observer                             // optional; set by assemble
	inCharge    atomic.Bool                                    // after the last event
	waiters     waiters
	resigned    atomic.Pointer[controller.Gauges] // as of the end of its last term; nil before
	tasks       sync.WaitGroup                    // background goroutines

	mu   sync.Mutex
	past zkstore.Stats // totals of previous sessions
}

func newControllerNode(o ControllerOptions) controllerNode {
	o.Log = logging.OrDiscard(o.Log)
	if o.ZooKeeper.Log == nil {
		o.ZooKeeper.Log = o.Log
	}
	if s := o.Security; s != nil && o.Rules.ControlListener == "" && s.ControlListener != kafka.Plaintext.String() {
		o.Rules.ControlListener = s.ControlListener
	}
	return controllerNode{o: o, log: o.Log}
}

// zkStats returns the counters of all sessions and the gauges of the current one.
func (p *controllerNode) zkStats() zkstore.Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	session := p.session.Load()
	if session == nil { // a reserve that was never needed
		return zkstore.Stats{}
	}
	return sumStats(p.past, session.Stats())
}

// sumStats returns now with the counters of past added.
func sumStats(past, now zkstore.Stats) zkstore.Stats {
	now.Requests += past.Requests
	now.Packets += past.Packets
	now.Bytes += past.Bytes
	now.BulkPackets += past.BulkPackets
	now.BulkBytes += past.BulkBytes
	now.Fallbacks += past.Fallbacks
	now.LostAnswers += past.LostAnswers
	now.Connects += past.Connects
	now.Disconnects += past.Disconnects
	now.Expiries += past.Expiries
	now.Notices += past.Notices
	now.LatencySpan += past.LatencySpan
	for i, n := range past.Latency {
		now.Latency[i] += n
	}
	return now
}

// Shutdown timeouts. Together they stay below the five seconds allowed for exiting.
const (
	leaveTimeout        = 3000 * time.Millisecond // for the next three together
	lastMovesTimeout    = 1500 * time.Millisecond
	resignTimeout       = 2000 * time.Millisecond
	lastRequestsTimeout = time.Second
	lastEventTimeout    = 300 * time.Millisecond
	closeTimeout        = 1000 * time.Millisecond
)

// assemble creates the session and all components except the listeners. The caller must call end
// after control returns, and also on error.
func (p *controllerNode) assemble(ctx context.Context, advertised []kafka.Endpoint) (end func(), err error) {
	var ends []func()
	end = func() {
		for _, f := range slices.Backward(ends) {
			f()
		}
	}
	recorder, err := openRecorder(p.o.Record, p.o.RecordMax, p.log)
	if err != nil {
		return end, err
	}
	ends = append(ends, recorder.close)
	p.feedRing(recorder)

	p.queue = controller.NewQueue(nil)
	ends = append(ends, p.tasks.Wait)
	if !p.sharesSession {
		ends = append(ends, func() { closeSession(p.session.Load(), p.log) })
	}
	if !p.isBroker {
		session, err := p.dial(ctx)
		if err != nil {
			return end, unreachable(connectString(p.o.ZooKeeper), err)
		}
		if err := refuseOtherIdentity(ctx, session); err != nil {
			return end, err
		}
		if err := p.refuseTakenID(ctx, session); err != nil {
			return end, err
		}
	}
	var store controller.Store = noSession{}
	if session := p.session.Load(); session != nil {
		store = p.store(session)
	}

	p.timers.queue = p.queue
	rules := p.rules(advertised)
	p.dispatcher = newBrokerChannels(dispatch.Options{ControllerID: rules.ID, Version: rules.Version,
		Listener: rules.ControlListener, Security: p.o.Security.Control(), FailuresOnly: true, Put: p.queue.Put, Log: p.log, Dialer: p.o.Network.Dial}, p.preflight.Meet)
	if p.preflight == nil {
		p.dispatcher.inquiries = p.inquiries
	}
	ends = append(ends, p.timers.stopAll, p.dispatcher.close)
	p.controller = p.o.leadership.observe(rules, func(rules controller.Options) *controller.Controller {
		return recorder.newController(rules, store, p.dispatcher, &p.timers, p.queue, p.decisions, p.log)
	})
	p.controller.SetObserver(func(name string, waited, took time.Duration) {
		if p.inCharge.Load() && !p.controller.Active() {
			p.resigned.Store(new(p.controller.Gauges()))
		}
		p.inCharge.Store(p.controller.Active())
		if p.preflight != nil {
			p.preflight.SetActive(p.controller.Active())
		}
		if p.observed != nil {
			p.observed(name, waited, took)
		}
		p.waiters.notify(p.controller)
	})
	p.producers = brokerport.NewProducerIDs(func(ctx context.Context) (zkpaths.ProducerBlock, error) {
		return adminzk.TakeProducerIDs(ctx, p.portStore(), rules.ID)
	})
	return end, nil
}

// control runs the loop and renews the session until ctx ends; then it resigns.
func (p *controllerNode) control(ctx context.Context) error {
	// The loop outlives ctx: shutdown is an event like any other.
	loopCtx, stopLoop := context.WithCancel(context.WithoutCancel(ctx))
	defer stopLoop()
	var loop sync.WaitGroup
	loop.Go(func() { p.controller.Run(loopCtx, p.queue) })
	if p.commands == nil {
		p.queue.Put(events.Startup{})
	}
	if p.preflight != nil {
		var checks sync.WaitGroup
		defer checks.Wait()
		checks.Go(func() { p.preflight.Run(ctx) })
	}
	for ctx.Err() == nil {
		var expired <-chan struct{}
		if !p.down && !p.sharesSession {
			expired = p.session.Load().Expired()
		}
		select {
		case <-ctx.Done():
		case command := <-p.commands:
			command(ctx)
		case <-expired:
			p.renew(ctx)
		}
	}
	p.log.WithField("why", context.Cause(ctx)).Info("leaving")
	p.leave()
	p.queue.Close() // the loop ends after its current event
	ended := make(chan struct{})
	go func() { loop.Wait(); close(ended) }()
	select {
	case <-ended:
	case <-time.After(lastEventTimeout):
		stopLoop()
		<-ended
	}
	return nil
}

// leave resigns. A standalone controller deletes /controller if ZooKeeper answers in time;
// otherwise the znode disappears with the session.
func (p *controllerNode) leave() {
	shutDown := sync.OnceFunc(func() { p.queue.Interrupt(events.Shutdown{KeepRole: p.isBroker}) })
	leaving, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	if p.preflight != nil && p.inCharge.Load() {
		// Kafka's controller would redo the last steps of each move before it serves, which takes it seconds. This
		// one goes on serving meanwhile.
		moved, cancel := context.WithTimeout(leaving, lastMovesTimeout)
		defer cancel()
		_ = p.await(moved, func(g controller.Gauges) bool { return !g.EndingMoves }) // the successor does the rest
		// Kafka's controller would not repeat the request that deletes a moved replica (adr/0011). The loop
		// stands still meanwhile, and no event gets in before the shutdown, so no further move ends.
		sent, cancel := context.WithTimeout(leaving, lastRequestsTimeout)
		defer cancel()
		told, done := context.WithCancel(sent)
		p.queue.Interrupt(events.Inspect{Look: func() { p.dispatcher.Deleted(sent); shutDown(); done() }})
		<-told.Done()
	}
	ctx, cancel := context.WithTimeout(leaving, resignTimeout)
	defer cancel()
	shutDown()
	if !p.onLoop(ctx, func() {}) {
		p.log.Warn("ZooKeeper does not answer; /controller goes with the session")
	}
}

// onLoop runs f on the event loop after all queued events, and reports whether it ran before ctx
// ended.
func (p *controllerNode) onLoop(ctx context.Context, f func()) bool {
	done := make(chan struct{})
	p.queue.Put(events.Inspect{Look: func() { f(); close(done) }})
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// renew resigns, replaces the expired session and rejoins the election (spec/controller.md §2.6).
func (p *controllerNode) renew(ctx context.Context) {
	p.log.Warn("ZooKeeper session expired")
	p.queue.ClearAndPut(events.Expire{})
	if !p.onLoop(ctx, func() {}) {
		return
	}
	old := p.session.Load()
	if old.State() == zkstore.Expired {
		// Nothing is sent on it any more, but the library takes a second to end.
		p.tasks.Go(func() { closeSession(old, p.log) })
	} else {
		closeSession(old, p.log)
	}
	if p.redial(ctx) {
		p.queue.Put(events.Startup{})
	}
}

// redial retries until the loop has a new session. It returns false if ctx ends first.
func (p *controllerNode) redial(ctx context.Context) bool {
	for ctx.Err() == nil {
		session, err := p.dial(ctx)
		if err == nil {
			return p.onLoop(ctx, func() { p.controller.SetStore(p.store(session)) })
		}
		p.log.WithError(err).Warn("no new ZooKeeper session yet")
		ctxtime.Sleep(ctx, time.Second)
	}
	return false
}

func (p *controllerNode) dial(ctx context.Context) (*zkstore.Session, error) {
	s, err := zkstore.Dial(ctx, p.o.ZooKeeper, p.notice)
	if err != nil {
		return nil, err
	}
	p.useSession(s)
	return s, nil
}

// useSession makes s the session of the ports and the metrics.
func (p *controllerNode) useSession(s *zkstore.Session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if old := p.session.Load(); old != nil {
		p.past = sumStats(p.past, old.Stats())
	}
	p.session.Store(s)
}

func closeSession(s *zkstore.Session, log logrus.FieldLogger) {
	if s == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if err := s.Close(ctx); err != nil {
		log.WithError(err).Debug("closing the ZooKeeper session")
	}
}

// refuseTakenID returns an error if a live broker has the controller's id.
func (p *controllerNode) refuseTakenID(ctx context.Context, s adminzk.Store) error {
	path := zkpaths.BrokerPath(p.o.Rules.ID)
	n, ok, err := adminzk.Get(ctx, s, path)
	if err != nil {
		return err
	}
	if ok && !decide.IsControllerRegistration(n.Data) {
		return refused("a live broker has the id %d (%s); give the controller another --broker-id", p.o.Rules.ID, path)
	}
	return nil
}

// connectString returns o in the form of zookeeper.connect.
func connectString(o zkstore.Options) string { return strings.Join(o.Servers, ",") + o.Chroot }

func (p *controllerNode) rules(advertised []kafka.Endpoint) controller.Options {
	o := p.o.Rules
	if credentials := p.o.Security.Control(); credentials != nil {
		o.Principal = principalOn(p.o.Security, o.ControlListener, credentials)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Rand == nil {
		o.Rand = rand.IntN
	}
	if o.UUID == nil {
		o.UUID = RandomTopicID
	}
	if len(advertised) > 0 && o.Self == nil {
		o.Self = &kafka.Broker{ID: o.ID, Epoch: kafka.NoBrokerEpoch, Endpoints: advertised, Rack: p.o.Rack, HasRack: p.o.Rack != ""}
	}
	return o
}
