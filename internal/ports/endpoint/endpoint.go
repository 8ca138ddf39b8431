package endpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Loop is the controller's event queue. Put does not block.
type Loop interface {
	Put(events.Event)
}

// Configs reads and changes configurations in ZooKeeper, bypassing the event loop.
type Configs interface {
	// Topic returns a topic's overrides. If the topic does not exist, the error wraps kafka.UnknownTopicOrPartition.
	Topic(ctx context.Context, topic string) (map[string]string, error)
	// BrokerDefaults returns the dynamic configuration of all brokers.
	BrokerDefaults(ctx context.Context) (map[string]string, error)
	// Alter stores the edits and notifies all brokers, or only validates them. It returns the error
	// of each: that of Change as is, or one like Topic's if the topic does not exist.
	Alter(ctx context.Context, edits []ConfigEdit, validateOnly bool) []error
	// BrokerKeys returns the keys that may be set for all brokers.
	BrokerKeys() ConfigKeys
}

// ConfigEdit is a change of a stored configuration.
type ConfigEdit struct {
	Topic string // empty for the configuration of all brokers
	// Change returns the new overrides. It is called again if another client wrote first.
	Change func(set map[string]string) (map[string]string, error)
}

// Producers assigns producer ids, bypassing the event loop (spec/control-plane.md §5.1).
type Producers interface {
	// NextID returns an id that is unique in the cluster.
	NextID(ctx context.Context) (int64, error)
}

// Accounts answers requests about users and clients. Any node serves them, but only the
// controller changes passwords.
type Accounts interface {
	AlterQuotas(context.Context, *kmsg.AlterClientQuotasRequest) (kmsg.Response, error)
	DescribeQuotas(context.Context, *kmsg.DescribeClientQuotasRequest) (kmsg.Response, error)
	AlterSCRAM(context.Context, *kmsg.AlterUserSCRAMCredentialsRequest) (kmsg.Response, error)
	DescribeSCRAM(context.Context, *kmsg.DescribeUserSCRAMCredentialsRequest) (kmsg.Response, error)
	// RefuseToken answers an unauthenticated request about delegation tokens.
	RefuseToken(kmsg.Request) kmsg.Response
}

// Options configures an Endpoint. ID, Listener and Loop are required.
type Options struct {
	ID       kafka.BrokerID // the controller's own id
	Listener string         // the listener's name; brokers are listed with their listener of that name
	Loop     Loop           // the controller's queue
	Configs  Configs        // if nil, configurations can be neither described nor changed
	// Producers serves InitProducerId. If it is nil, an idempotent producer (Java's default since
	// 3.0) that asks this node fails permanently.
	Producers Producers
	// OffsetsTopic is the template from which FindCoordinator creates __consumer_offsets. If it is
	// nil, that is left to brokers.
	OffsetsTopic *events.NewTopic
	// TransactionTopic is the same for __transaction_state.
	TransactionTopic *events.NewTopic
	// AutoTopic is the template for topics that Metadata creates. If it is nil, none are created.
	AutoTopic *events.NewTopic
	// TieredStorage reports whether the brokers have tiered storage.
	TieredStorage bool
	// Relay forwards requests that only brokers can answer. If it is nil, the endpoint answers as well as it can.
	Relay *Relay
	// Accounts serves users, client quotas and delegation tokens. If it is nil, they are not served.
	Accounts Accounts
	// Authorizer checks every request and serves those about ACLs. If it is nil, everything is allowed.
	Authorizer *authorizer.Authorizer
	// Hooks may be nil.
	Hooks *Hooks
	Log   logrus.FieldLogger // nil discards the log

	// Security is what Serve requires of clients; nil means PLAINTEXT.
	Security *wire.ServerSecurity
	// EnvelopePrincipals lets brokers forward the requests of authenticated clients to Serve's port.
	EnvelopePrincipals bool
	// Quotas holds the client quotas of Serve's port. It may be nil.
	Quotas *throttling.Meters

	// Limits holds the connection limits of Serve's port. If it is nil, connections may be idle for 10 minutes.
	Limits *throttling.ConnectionLimits

	MaxConnections int // 0 is no limit
	// MaxClientEvents and MaxBrokerEvents limit this endpoint's events in the queue; further
	// requests wait. The defaults are 256 and 1024.
	MaxClientEvents, MaxBrokerEvents int
}

// Hooks are optional callbacks into the process that hosts the endpoint.
type Hooks struct {
	// Shown answers DescribeConfigs with defaults and sources. Without it, only overrides are described.
	Shown func(context.Context, *kmsg.DescribeConfigsRequest) (kmsg.Response, error)
	// TopicDefaults returns the configuration of a topic without overrides. Without it, CreateTopics
	// responses have no configurations.
	TopicDefaults func(context.Context) ([]kmsg.DescribeConfigsResponseResourceConfig, error)
	// Told waits until live brokers have answered all control requests sent so far, or ctx ends.
	// Without it, clients may be answered before brokers know of a change.
	Told func(ctx context.Context)
	// Suspended reports whether the endpoint must close every connection that sends a request.
	Suspended func() bool
	// TieredStorage replaces Options.TieredStorage in a process that learns it from the brokers.
	TieredStorage func() bool

	// FormerBrokersMayServe is asked while no broker is registered. If it is true, no client is told so.
	FormerBrokersMayServe func(context.Context) bool
	// Connect opens the relay's connections, in place of those to Relay.Listener.
	Connect connector
	// Unreplicated is called for a new topic that has one replica because its request left the factor to the default.
	Unreplicated func(topic string)
	// LoadCheck is called once for each request with which this node writes the configurations of topics.
	LoadCheck loadCheck
	// AwaitDefault is called before a topic is created that needs num.partitions or default.replication.factor. It waits
	// while the controller has yet to learn that key's value, or until ctx ends.
	AwaitDefault func(ctx context.Context, key string)
	// CheckACL is called for each ACL that this node's own authorizer is to create.
	CheckACL authorizer.Check
	// BrokersLackTopicIDs reports whether the protocol version in force is too old to send topic ids to the brokers.
	BrokersLackTopicIDs func() bool
}

// loadCheck returns a function that says why a broker cannot load a topic's configuration, or "".
type loadCheck = func(context.Context) func(configs map[string]string) (why string)

const (
	maxFrame    = 16 << 20 // bytes of a request: some 500 000 partitions to reassign
	maxRecords  = 32 << 20 // bytes of Produce requests held at once, only to be refused
	idleTimeout = 10 * time.Minute
)

// Endpoint answers the requests of one listener.
type Endpoint struct {
	id             kafka.BrokerID
	listener       string
	loop           Loop
	configs        Configs
	producers      Producers
	internal       map[string]*events.NewTopic // templates by name; they may be nil
	auto           *events.NewTopic            // may be nil
	suspended      func() bool                 // may be nil
	tiered         func() bool                 // the brokers have tiered storage
	formerMayServe func(context.Context) bool  // may be nil
	unreplicated   func(topic string)          // may be nil
	loadCheck      loadCheck                   // may be nil
	checkACL       authorizer.Check            // may be nil
	relay          *relay                      // may be nil
	accounts       Accounts
	authorizer     *authorizer.Authorizer // may be nil
	shown          func(context.Context, *kmsg.DescribeConfigsRequest) (kmsg.Response, error)
	topicDefaults  func(context.Context) (describedConfigs, error)
	awaitAcks      func(context.Context)
	log            logrus.FieldLogger
	served         []api // by key, ascending
	server         *wire.Server

	brokersLackTopicIDs func() bool                           // may be nil
	awaitDefault        func(ctx context.Context, key string) // may be nil

	mu       sync.Mutex // guards closed, and handlers against Close
	closed   bool
	handlers sync.WaitGroup

	clients, brokers limiter
	whole            limiter // descriptions of all topics
	reads            limiter // ZooKeeper accesses that bypass the loop
}

// Serve takes ownership of ln and answers requests on it until Close.
func Serve(ln net.Listener, o Options) *Endpoint {
	e := newEndpoint(o)
	e.server = wire.Serve(ln, e, wire.ServerOptions{Table: e.Table(), MaxFrame: maxFrame, Room: wire.NewRoom(maxRecords),
		Security: o.Security.OrPlaintext(), OpenEnvelopes: true, EnvelopePrincipals: o.EnvelopePrincipals, Quotas: o.Quotas, MaxConnections: o.MaxConnections, IdleTimeout: idleTimeout,
		Limits: o.Limits, Log: o.Log})
	return e
}

// Mount returns an Endpoint without a port. A broker's server passes requests to its Handle method.
func Mount(o Options) *Endpoint { return newEndpoint(o) }

// Table returns the requests and versions that the endpoint serves.
func (e *Endpoint) Table() []wire.APIVersion {
	table := make([]wire.APIVersion, len(e.served))
	for i, a := range e.served {
		table[i] = wire.APIVersion{Key: int16(a.key), VersionRange: kafka.VersionRange{Min: a.min, Max: a.max}}
	}
	return table
}

func newEndpoint(o Options) *Endpoint {
	hooks := cmp.Or(o.Hooks, &Hooks{})
	if o.MaxClientEvents <= 0 {
		o.MaxClientEvents = 256
	}
	if o.MaxBrokerEvents <= 0 {
		o.MaxBrokerEvents = 1024
	}
	e := &Endpoint{id: o.ID, listener: o.Listener, loop: o.Loop, configs: o.Configs, producers: o.Producers, auto: o.AutoTopic,
		internal: map[string]*events.NewTopic{kafka.OffsetsTopic: o.OffsetsTopic, kafka.TransactionTopic: o.TransactionTopic},
		tiered:   hooks.TieredStorage, suspended: hooks.Suspended, accounts: o.Accounts, shown: hooks.Shown, topicDefaults: hooks.TopicDefaults, awaitAcks: hooks.Told, log: o.Log,
		clients: make(limiter, o.MaxClientEvents), brokers: make(limiter, o.MaxBrokerEvents),
		authorizer: o.Authorizer, whole: make(limiter, 4), reads: make(limiter, 8)}
	e.formerMayServe, e.unreplicated, e.loadCheck = hooks.FormerBrokersMayServe, hooks.Unreplicated, hooks.LoadCheck
	e.brokersLackTopicIDs, e.checkACL, e.awaitDefault = hooks.BrokersLackTopicIDs, hooks.CheckACL, hooks.AwaitDefault
	if e.tiered == nil {
		e.tiered = func() bool { return o.TieredStorage }
	}
	if e.log == nil {
		e.log = logging.Discard(logrus.InfoLevel) // clients see the level as BROKER_LOGGER
	}
	if o.Relay != nil {
		e.relay = newRelay(*o.Relay, o.ID, o.Listener, e.log)
		e.relay.connect = hooks.Connect
		e.relay.unchecked = o.Authorizer == nil && (o.Relay.Listener != "" || o.Relay.Security != nil)
	}
	for _, a := range allAPIs() {
		lacksConfigs := a.key == kmsg.DescribeConfigs && o.Configs == nil
		lacksProducers := a.key == kmsg.InitProducerID && o.Producers == nil
		lacksAccounts := a.accounts && o.Accounts == nil
		if lacksConfigs || lacksProducers || lacksAccounts {
			continue
		}
		e.served = append(e.served, a)
	}
	return e
}

// Addr returns the listening address. It must not be called on a mounted Endpoint.
func (e *Endpoint) Addr() net.Addr { return e.server.Addr() }

// Close stops listening, closes all connections and waits for requests in progress. Queued
// events stay in the queue, and their replies are discarded.
func (e *Endpoint) Close() {
	if e.server != nil {
		e.server.Close()
	}
	e.mu.Lock()
	e.closed = true // another server may still pass requests on
	e.mu.Unlock()
	e.handlers.Wait()
	e.relay.close()
}

// Handle implements wire.Handler. It answers on a new goroutine, so that the server can notice a
// disconnect and cancel ctx.
func (e *Endpoint) Handle(ctx context.Context, r *wire.Request) {
	e.mu.Lock()
	if e.closed {
		e.mu.Unlock()
		r.Hangup()
		return
	}
	e.handlers.Add(1)
	e.mu.Unlock()
	go func() {
		defer e.handlers.Done()
		resp, err := e.answerRequest(ctx, r)
		if err != nil {
			e.log.WithFields(logrus.Fields{"remote": r.Remote.String(), "client_id": r.ClientID, "key": r.Key, "version": r.Version, "error": err}).
				Debug("request not answered")
			r.Hangup()
			return
		}
		r.Reply(resp)
	}()
}

// answerRequest returns the response to a request. It fails if the key or version is not served,
// ctx ends, or a handler fails or panics. The connection must then be closed.
func (e *Endpoint) answerRequest(ctx context.Context, r *wire.Request) (resp kmsg.Response, err error) {
	if e.suspended != nil && e.suspended() {
		return nil, errors.New("the endpoint is suspended")
	}
	ctx = context.WithValue(ctx, originKey{}, r)
	req := r.Kafka
	a, ok := e.api(kmsg.Key(req.Key()))
	if !ok || a.handle == nil || req.GetVersion() < a.min || req.GetVersion() > a.max {
		return nil, fmt.Errorf("%s v%d is not served", kmsg.NameForKey(req.Key()), req.GetVersion())
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%s v%d: panic: %v", kmsg.NameForKey(req.Key()), req.GetVersion(), p)
			e.log.WithFields(logrus.Fields{"error": err, "stack": string(debug.Stack())}).Error("a request's handler failed")
		}
	}()
	if resp, err := e.authorize(ctx, r); resp != nil || err != nil {
		return resp, err
	}
	if r.Forwarded {
		return e.answerForwarded(ctx, a, req)
	}
	if a.first != nil && e.relay != nil {
		if resp, err := a.first(e, ctx, r); resp != nil || err != nil {
			return resp, err
		}
	}
	return a.handle(e, ctx, req)
}

func (e *Endpoint) api(key kmsg.Key) (api, bool) {
	i, ok := slices.BinarySearchFunc(e.served, key, func(a api, k kmsg.Key) int { return cmp.Compare(a.key, k) })
	if !ok {
		return api{}, false
	}
	return e.served[i], true
}

// limiter limits queued events. A slot is taken before Put and released by Reply, so that
// clients that keep reconnecting cannot fill the queue of a busy loop.
type limiter chan struct{}

// enter takes a slot. It fails when ctx ends.
func (l limiter) enter(ctx context.Context) error {
	select {
	case l <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for a place in the controller's queue: %w", ctx.Err())
	}
}

func (l limiter) leave() { <-l }

// ask queues the event that build returns and waits for its reply.
func ask[T any](ctx context.Context, e *Endpoint, l limiter, build func(reply func(T)) events.Event) (T, error) {
	var none T
	if err := l.enter(ctx); err != nil {
		return none, err
	}
	answer := make(chan T, 1)
	var answered atomic.Bool
	e.put(ctx, build(func(t T) {
		if answered.Swap(true) {
			panic("endpoint: an event was answered twice")
		}
		answer <- t
		l.leave()
	}))
	select {
	case t := <-answer:
		return t, nil
	case <-ctx.Done():
		return none, fmt.Errorf("waiting for the controller's answer: %w", ctx.Err())
	}
}

// timeoutContext limits a wait to a request's TimeoutMs. If that is not positive there is no
// limit, since such a request waits only for validation.
func timeoutContext(ctx context.Context, millis int32) (context.Context, context.CancelFunc) {
	if millis <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Duration(millis)*time.Millisecond)
}

// describe asks for the cluster and the named topics.
func (e *Endpoint) describe(ctx context.Context, refs []events.TopicRef) (events.Cluster, error) {
	return ask(ctx, e, e.clients, func(reply func(events.Cluster)) events.Event {
		return events.Describe{Topics: refs, Reply: reply}
	})
}

// describeAll asks for the cluster and all topics. The reply is large, so few are queued at once.
func (e *Endpoint) describeAll(ctx context.Context) (events.Cluster, error) {
	return ask(ctx, e, e.whole, func(reply func(events.Cluster)) events.Event {
		return events.Describe{All: true, Reply: reply}
	})
}

// brokerIDs converts a list of ids; nil stays nil.
func brokerIDs(ids []int32) []kafka.BrokerID {
	if ids == nil {
		return nil
	}
	return slicesx.Convert[kafka.BrokerID](ids)
}

// rawIDs is the inverse of brokerIDs, but never returns nil: no response has a null list.
func rawIDs(ids []kafka.BrokerID) []int32 { return slicesx.Convert[int32](ids) }

// message returns a row's error message, or nil if there is no error.
func message(r events.RowError) *string {
	switch {
	case r.Error == kafka.NoError:
		return nil
	case r.Message == "":
		return new(r.Error.String())
	}
	return new(r.Message)
}

// notController answers a request that only the active controller serves.
var notController = apierror.NotController

// checkRowCount returns err, or an error if the loop replied with the wrong number of rows.
func checkRowCount(err error, asked, answered int) error {
	if err == nil && asked != answered {
		return fmt.Errorf("%d rows were asked for and %d answered", asked, answered)
	}
	return err
}
