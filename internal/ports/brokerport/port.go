package brokerport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/accounts"
	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/ports/readers"
	"github.com/zkcontroller/zkcontroller/internal/ports/refusal"
	"github.com/zkcontroller/zkcontroller/internal/ports/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Node is the broker behind the port; *brokers.Node implements it. A reply function is called
// once, from the broker's loop, or never if the broker dies first.
type Node interface {
	ID() kafka.BrokerID
	Options() brokers.Options
	Metadata() *brokers.MetadataCache
	HandleControl(ctx context.Context, r control.Request) (control.Response, error)
	Produce(r *brokers.ProduceRequest, reply func([]brokers.ProduceResult))
	Fetch(r *brokers.FetchRequest, reply func([]brokers.FetchResult))
	ListOffsets(q []brokers.OffsetQuery, replica kafka.BrokerID, committed bool, reply func([]brokers.OffsetAnswer))
	EpochEnds(q []brokers.EpochQuery, replica kafka.BrokerID, reply func([]brokers.EpochAnswer))
	DeleteRecords(offsets map[kafka.TopicPartition]int64, timeout time.Duration, reply func(map[kafka.TopicPartition]brokers.LowWatermark))
	LogDirs(reply func([]brokers.LogDir))
	Coordinate(r groups.Request)
	TopicConfig(topic string) brokers.TopicConfig
}

// Controller sends a broker's requests to the controller.
type Controller interface {
	// Ask sends a request at the highest common version between lo and hi.
	Ask(ctx context.Context, controller kafka.Broker, req kmsg.Request, lo, hi int16) (kmsg.Response, error)
}

// Options configures a Port.
type Options struct {
	Node Node // required
	// Settings is the content of server.properties. Missing keys have Kafka's defaults.
	Settings Settings
	// Store accesses ZooKeeper. If it is nil, requests that need it are not served.
	Store Store
	// TopicID generates ids for new topics. It is required if Store is set.
	TopicID func() kafka.TopicID
	// ToController requests blocks of producer ids, from 3.0-IV0 on. If it is nil, they are taken in ZooKeeper.
	ToController Controller
	// Quorum receives forwarded requests while a KRaft controller is in charge. It may be nil.
	Quorum Quorum
	// ClusterID returns /cluster/id, or "" while it is unknown. If it is nil, the id stays unknown.
	ClusterID func(context.Context) string
	// Controller answers requests for the controller if this process is a candidate. If it is nil,
	// they get NOT_CONTROLLER.
	Controller *endpoint.Endpoint
	// Authorizer checks every request. If it is nil, everything is allowed. Controller needs one, too.
	Authorizer *authorizer.Authorizer
	// Unpacking limits the memory for decompression. If it is nil, the port has a limit of its own.
	Unpacking *Unpacking
	Log       logrus.FieldLogger // nil discards the log

	Faults   *requestfault.Set // on clients' requests; may be nil
	Readers  *readers.Set      // learns of consumers' fetches; may be nil
	Refusals *refusal.Reports  // shared by the brokers of a process; may be nil
	Draw     func(n int) int   // returns a number in [0,n) for placing replicas; nil is random
	// OffersRelease offers clients the requests of the broker's release, even under an older protocol version.
	OffersRelease bool
	// HasProducerIDs keeps zkc.unkind from refusing the first request for a producer id.
	HasProducerIDs bool
	// ReplicatesAutoTopics gives topics that are created for clients a replica on each live broker, up to three.
	ReplicatesAutoTopics bool
	// SpareBrokers, if not nil, returns the brokers, up or down, that may get replicas of an internal topic
	// for which too few are up.
	SpareBrokers func() []kafka.Broker
	// Creating, if not nil, is called before a topic is created for a client's request, and end afterwards.
	Creating func(topic, request, clientID string) (end func(created bool))
	// Connected reports whether Store has a session that is connected. It may be nil.
	Connected func() bool
	// LastConfigs has the dynamic broker configurations as last read, by path. It may be nil.
	LastConfigs *sync.Map
	// Stalled, if not nil, receives the function with which a listener's server must wait for a request thread.
	Stalled *func(listener string) <-chan struct{}
}

// Port answers the requests of one broker, on all its listeners.
type Port struct {
	node       Node
	clusterID  func(context.Context) string
	controller *endpoint.Endpoint
	standby    bool // controller was created here and is never active
	log        logrus.FieldLogger
	settings   Settings
	store      Store
	topicID    func() kafka.TopicID
	accounts   *accounts.Accounts
	producers  *ProducerIDs
	replicates bool                                                           // see ReplicatesAutoTopics
	spare      func() []kafka.Broker                                          // see SpareBrokers
	creating   func(topic, request, clientID string) (end func(created bool)) // may be nil
	authorizer *authorizer.Authorizer                                         // may be nil
	// quorum and toController may be nil.
	quorum       Quorum
	toController Controller
	served       map[int16]api
	sessions     *sessions
	reads        chan struct{} // semaphore of maxZooKeeperRequests
	unpacking    *Unpacking
	faults       *requestfault.Set // may be nil
	readers      *readers.Set      // may be nil
	refusals     *refusal.Reports
	draw         func(n int) int

	dataThreads   requestThreads
	controlThread requestThreads // of the control plane listener
	controlPlane  string         // its name; "" if there is none

	connected   func() bool // may be nil
	lastConfigs *sync.Map   // see LastConfigs

	coordinator coordinatingNode // nil if the broker coordinates no transactions

	fetchMaxBytes int  // fetch.max.bytes, which only the first batch may exceed
	byRack        bool // consumers are sent to followers in their rack

	mu      sync.Mutex // guards closed, and work against Close
	closed  bool
	work    sync.WaitGroup
	ctx     context.Context // ends with Close
	endWork context.CancelFunc
}

// New returns a Port. Its Listener method returns the handler for a socket.
func New(o Options) (*Port, error) {
	if o.Node == nil {
		return nil, errors.New("brokerport: Options.Node is missing; set it to the result of brokers.NewNode")
	}
	if err := o.Settings.Check(); err != nil {
		return nil, err
	}
	p := &Port{node: o.Node, clusterID: o.ClusterID, controller: o.Controller, log: o.Log, settings: o.Settings, store: o.Store, topicID: o.TopicID,
		sessions: newSessions(int(o.Settings.number("max.incremental.fetch.session.cache.slots"))), reads: make(chan struct{}, maxZooKeeperRequests),
		fetchMaxBytes: int(o.Settings.number("fetch.max.bytes"))}
	if p.log == nil {
		p.log = logging.Discard(logrus.InfoLevel) // clients see the level as BROKER_LOGGER
	}
	p.byRack = p.selectsByRack()
	if p.clusterID == nil {
		p.clusterID = func(context.Context) string { return "" }
	}
	if p.authorizer = o.Authorizer; p.authorizer != nil && p.controller != nil && !p.controller.Authorizes() {
		return nil, errors.New("the broker has an authorizer, but its controller's endpoint has none")
	}
	if p.controller == nil {
		p.controller = newStandby(p, p.log)
		p.standby = true
	}
	if p.unpacking = o.Unpacking; p.unpacking == nil {
		p.unpacking = NewUnpacking()
	}
	p.accounts, p.coordinator = accounts.New(o.Store), p.transactions()
	p.toController, p.producers = o.ToController, NewProducerIDs(p.producerBlock)
	p.quorum = o.Quorum
	p.producers.asked.Store(o.HasProducerIDs)
	p.replicates, p.spare = o.ReplicatesAutoTopics, o.SpareBrokers
	p.faults, p.draw, p.creating = o.Faults, o.Draw, o.Creating
	p.readers = o.Readers
	p.refusals = cmp.Or(o.Refusals, new(refusal.Reports))
	p.connected, p.lastConfigs = o.Connected, cmp.Or(o.LastConfigs, new(sync.Map))
	p.dataThreads.free = o.Settings.number("num.io.threads")
	p.controlThread.free = 1
	p.controlPlane = o.Settings.text("control.plane.listener.name")
	if o.Stalled != nil {
		*o.Stalled = func(listener string) <-chan struct{} { return p.threadsOf(listener).untilFree() }
	}
	p.registerForFaults()
	if p.draw == nil {
		p.draw = rand.IntN
	}
	p.served = p.serves(o.OffersRelease)
	if p.authorizer != nil {
		p.authorizeAll()
	}
	p.ctx, p.endWork = context.WithCancel(context.Background())
	return p, nil
}

// Close cancels requests in progress and waits for them.
func (p *Port) Close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.endWork()
	p.work.Wait()
	if p.standby {
		p.controller.Close()
	}
}

// Listener answers the requests that come in on one of the broker's listeners.
type Listener struct {
	*Port
	name string
}

// Listener returns the handler of the named listener.
func (p *Port) Listener(name string) *Listener { return &Listener{p, name} }

// handler answers a request by calling one of r's methods once, now or later. It must not block.
type handler func(l *Listener, ctx context.Context, r *wire.Request) error

// errHangup closes the connection without logging.
var errHangup = errors.New("the connection is to be closed")

// Handle implements wire.Handler.
func (l *Listener) Handle(ctx context.Context, r *wire.Request) {
	a, ok := l.served[r.Key]
	if !ok || a.handle == nil {
		r.Hangup()
		return
	}
	if r.Key != int16(kmsg.Fetch) && l.faults.Any() { // fetch asks for them itself
		l.guard(r, func() error { return l.handleWithFaults(ctx, r, a.handle) })
		return
	}
	l.guard(r, func() error { return a.handle(l, ctx, r) })
}

// guard closes the connection if f fails or panics before it has answered.
func (l *Listener) guard(r *wire.Request, f func() error) {
	err := func() (err error) {
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("panic: %v", p)
				l.log.WithFields(logrus.Fields{"key": r.Key, "version": r.Version, "error": err, "stack": string(debug.Stack())}).
					Error("a request's handler failed")
			}
		}()
		return f()
	}()
	if err == nil {
		return
	}
	if !errors.Is(err, errHangup) {
		l.log.WithFields(logrus.Fields{"remote": r.Remote.String(), "client_id": r.ClientID, "key": r.Key, "version": r.Version, "error": err}).
			Debug("request not answered")
	}
	r.Hangup()
}

// quick adapts a method that answers without blocking.
func quick[R kmsg.Request](f func(*Listener, context.Context, R) (kmsg.Response, error)) handler {
	return func(l *Listener, ctx context.Context, r *wire.Request) error {
		req, ok := r.Kafka.(R)
		if !ok {
			return fmt.Errorf("request %T under key %d", r.Kafka, r.Key)
		}
		resp, err := f(l, ctx, req)
		if err == nil {
			r.Reply(resp)
		}
		return err
	}
}

// slow adapts a method that may block. It runs on its own goroutine, so that the server can
// notice a disconnect and cancel ctx.
func slow[R kmsg.Request](f func(*Listener, context.Context, R) (kmsg.Response, error)) handler {
	answer := quick(f)
	return func(l *Listener, ctx context.Context, r *wire.Request) error {
		return l.background(ctx, r, func(ctx context.Context) error { return answer(l, ctx, r) })
	}
}

// slowFor is like slow for a method that needs the client's id.
func slowFor[R kmsg.Request](f func(l *Listener, ctx context.Context, clientID string, req R) (kmsg.Response, error)) handler {
	return func(l *Listener, ctx context.Context, r *wire.Request) error {
		return slow(func(l *Listener, ctx context.Context, req R) (kmsg.Response, error) {
			return f(l, ctx, r.ClientID, req)
		})(l, ctx, r)
	}
}

// background runs answer on its own goroutine, with a context that also ends with Close.
func (l *Listener) background(ctx context.Context, r *wire.Request, answer func(context.Context) error) error {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return errHangup
	}
	l.work.Add(1)
	l.mu.Unlock()
	go func() {
		defer l.work.Done()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(l.ctx, cancel)()
		l.guard(r, func() error { return answer(ctx) })
	}()
	return nil
}

// called adapts a method that answers through r, at once or later.
func called[R kmsg.Request](f func(*Listener, *wire.Request, R)) handler {
	return func(l *Listener, _ context.Context, r *wire.Request) error {
		req, ok := r.Kafka.(R)
		if !ok {
			return fmt.Errorf("request %T under key %d", r.Kafka, r.Key)
		}
		f(l, r, req)
		return nil
	}
}

// lazyResponse is built during encoding, on the connection's goroutine instead of the broker's loop.
type lazyResponse struct {
	kmsg.Response // of the right kind and version, otherwise empty
	build         func() kmsg.Response
}

func (a lazyResponse) AppendTo(dst []byte) []byte {
	resp := a.build()
	resp.SetVersion(a.GetVersion())
	return resp.AppendTo(dst)
}

// replyLater answers with a lazyResponse.
func replyLater(r *wire.Request, build func() kmsg.Response) {
	r.Reply(lazyResponse{r.Kafka.ResponseKind(), build})
}

func (l *Listener) handleControl(ctx context.Context, r *wire.Request) error {
	answer, err := l.node.HandleControl(ctx, r.Control)
	if err != nil {
		return err
	}
	r.ReplyControl(answer)
	return nil
}
