package endpoint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/zkwait"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Relay configures forwarding to live brokers. Clients pick nodes at random, so all must answer alike.
type Relay struct {
	// Listener, if set, makes the node ask on that listener of the brokers, under its own name and
	// with Security. Unless Options.Authorizer has checked a request, only a broker without an
	// authorizer gets it. By default requests go anonymously to the PLAINTEXT listener that the client uses.
	Listener string
	Security *wire.ClientSecurity
	// Dialer replaces TCP.
	Dialer func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Timeouts for brokers. A read-only request moves on from a hanging broker long before clients
// time out (usually after 30 s).
const (
	readTimeout   = 3 * time.Second
	changeTimeout = 20 * time.Second
	relayTimeout  = 25 * time.Second // for all brokers together
	// failureBackoff is how long a broker that failed is tried last.
	failureBackoff = 10 * time.Second
)

// maxRelayed limits concurrent forwarded requests.
const maxRelayed = 64

// relay opens a connection for each request: they are rare, and a new connection cannot be stale. Only
// optional ones share a spare connection.
type relay struct {
	o         Relay
	self      kafka.BrokerID
	listener  string
	connect   connector // nil uses listener
	log       logrus.FieldLogger
	slots     limiter
	unchecked bool // it acts under its own name for clients whose rights were not checked
	warned    sync.Once
	spare     atomic.Pointer[spareConn]
	waiting   zkwait.Limit // by registration: a broker with a new one has reached ZooKeeper

	mu    sync.Mutex
	known map[kafka.BrokerID]knownBroker
	next  int // rotates the first broker to spread the load
}

// connector opens a connection to a broker, and logs in.
type connector func(ctx context.Context, b kafka.Broker, clientID string) (*wire.Conn, error)

// knownBroker is what is known of a broker that was asked before.
type knownBroker struct {
	epoch    int64 // the registration that versions belongs to
	versions wire.Versions
	failed   time.Time
}

func newRelay(o Relay, self kafka.BrokerID, listener string, log logrus.FieldLogger) *relay {
	return &relay{o: o, self: self, listener: cmp.Or(o.Listener, listener), log: log, slots: make(limiter, maxRelayed), known: map[kafka.BrokerID]knownBroker{}}
}

// relayedRequest is a request to forward.
type relayedRequest struct {
	clientID string
	req      kmsg.Request
	raw      *wire.Request // as received; nil if req was built here
	once     bool          // it is a change and must not reach a second broker
	optional bool          // the answer only adds detail to another: one broker is asked, briefly
}

var (
	errNotServed      = errors.New("no live broker serves the request")
	errOutcomeUnknown = errors.New("a broker got the change and did not answer")
	errNoBroker       = errors.New("no broker is available")
)

// ask returns the first response from a broker. It tries the next broker if one is unreachable,
// or fails on a request that may be repeated.
func (r *relay) ask(ctx context.Context, brokers []kafka.Broker, p relayedRequest) (kmsg.Response, error) {
	if err := r.slots.enter(ctx); err != nil {
		return nil, err
	}
	defer r.slots.leave()
	if p.optional {
		if resp := r.askSpare(ctx, brokers, p.req); resp != nil {
			return resp, nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()
	err := errNoBroker
	var translators []kafka.Broker
	for _, b := range r.choose(brokers) {
		resp, sent, why := r.askOne(ctx, b, p, false)
		switch {
		case why == nil:
			return resp, nil
		case errors.Is(why, zkwait.ErrNotSent) && ctx.Err() == nil && !errors.Is(why, context.DeadlineExceeded): // it was skipped
		case p.optional || errors.Is(why, errUnchecked):
			return nil, why
		case errors.Is(why, errNotServed):
			translators = append(translators, b)
		case sent && p.once:
			return nil, fmt.Errorf("%w: %w", errOutcomeUnknown, why)
		case ctx.Err() != nil:
			return nil, why
		}
		err = why
	}
	for _, b := range translators { // these serve only other versions
		resp, sent, why := r.askOne(ctx, b, p, true)
		if why == nil {
			return resp, nil
		}
		if sent && p.once {
			return nil, fmt.Errorf("%w: %w", errOutcomeUnknown, why)
		}
		if err = why; ctx.Err() != nil {
			break
		}
	}
	return nil, err
}

// choose returns the brokers that have this listener, with those that failed recently at the end.
func (r *relay) choose(brokers []kafka.Broker) []kafka.Broker {
	r.mu.Lock()
	defer r.mu.Unlock()
	var good, bad []kafka.Broker
	for _, b := range brokers {
		ep, ok := b.Endpoint(r.listener)
		switch {
		case b.ID == r.self || !ok || ep.Protocol != r.o.Security.Protocol():
		case time.Since(r.known[b.ID].failed) < failureBackoff:
			bad = append(bad, b)
		default:
			good = append(good, b)
		}
	}
	if len(good) > 0 {
		r.next++
		i := r.next % len(good)
		good = append(good[i:len(good):len(good)], good[:i]...)
	}
	return append(good, bad...)
}

// askOne asks one broker. sent reports whether the request may have reached it.
func (r *relay) askOne(ctx context.Context, b kafka.Broker, p relayedRequest, translate bool) (resp kmsg.Response, sent bool, err error) {
	if r.lacks(b, p.req.Key()) {
		return nil, false, errNotServed
	}
	timeout := readTimeout
	if p.once {
		timeout = changeTimeout
	} else if p.optional {
		timeout = brokerAckTimeout
	}
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer func() {
		if err != nil && !errors.Is(err, errNotServed) && ctx.Err() == nil {
			r.markFailed(b.ID, p, err)
		}
	}()
	conn, err := r.dial(bounded, b, p.clientID)
	if err != nil {
		return nil, false, err
	}
	versions, err := r.versions(bounded, conn, b, p.once)
	if err == nil && r.unchecked {
		err = r.requireNoAuthorizer(bounded, conn)
	}
	served, ok := versions[p.req.Key()]
	version := min(served.Max, max(p.req.GetVersion(), served.Min))
	if asIs := version == p.req.GetVersion(); err == nil && !(ok && (asIs || translate)) {
		err = errNotServed
	}
	if err != nil {
		conn.Close()
		return nil, false, err
	}
	resp, err = r.exchange(bounded, b, conn, p.req, func(ctx context.Context) (kmsg.Response, error) {
		resp, err := p.send(ctx, conn, version)
		if err == nil && p.optional {
			r.keepNew(conn, b)
		} else {
			conn.Close()
		}
		return resp, err
	})
	return resp, !errors.Is(err, zkwait.ErrNotSent) && !errors.Is(err, errNotServed), err
}

func (r *relay) dial(ctx context.Context, b kafka.Broker, clientID string) (*wire.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if r.connect != nil {
		return r.connect(ctx, b, clientID)
	}
	ep, _ := b.Endpoint(r.listener)
	return wire.Dial(ctx, net.JoinHostPort(ep.Host, strconv.Itoa(int(ep.Port))), wire.DialOptions{ClientID: clientID, Dialer: r.o.Dialer, Security: r.o.Security})
}

// exchange calls send, which takes over conn, or else closes conn. A request that may wait for
// ZooKeeper outlasts ctx, and keeps others of its kind from that broker until it is answered.
func (r *relay) exchange(ctx context.Context, b kafka.Broker, conn *wire.Conn, req kmsg.Request, send func(context.Context) (kmsg.Response, error)) (kmsg.Response, error) {
	if !zkwait.MayWait(req) {
		return send(ctx)
	}
	resp, err := r.waiting.Do(ctx, fmt.Sprint(b.ID, "/", b.Epoch), send)
	if errors.Is(err, zkwait.ErrNotSent) {
		conn.Close()
	}
	return resp, err
}

// send sends the request at the given version.
func (p relayedRequest) send(ctx context.Context, conn *wire.Conn, version int16) (kmsg.Response, error) {
	switch {
	case version != p.req.GetVersion():
		return translated(ctx, conn, p.req, version)
	case p.raw != nil:
		return conn.Forward(ctx, p.raw)
	}
	return conn.Request(ctx, p.req)
}

// lacks reports whether a broker is known not to serve a request.
func (r *relay) lacks(b kafka.Broker, key int16) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.known[b.ID]
	_, served := k.versions[key]
	return k.versions != nil && k.epoch == b.Epoch && !served
}

// versions returns the versions that a broker serves. It asks once per registration, and again
// before a change, so that a hanging broker can still be skipped.
func (r *relay) versions(ctx context.Context, conn *wire.Conn, b kafka.Broker, again bool) (wire.Versions, error) {
	r.mu.Lock()
	k := r.known[b.ID]
	r.mu.Unlock()
	if k.versions != nil && k.epoch == b.Epoch && !again {
		return k.versions, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	versions, err := conn.APIVersions(ctx)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	r.known[b.ID] = knownBroker{epoch: b.Epoch, versions: versions}
	r.mu.Unlock()
	return versions, nil
}

func (r *relay) markFailed(id kafka.BrokerID, p relayedRequest, why error) {
	r.mu.Lock()
	k := r.known[id]
	k.failed, k.versions = time.Now(), nil
	r.known[id] = k
	r.mu.Unlock()
	r.log.WithFields(logrus.Fields{"broker": int32(id), "request": kmsg.NameForKey(p.req.Key()), "error": why}).Debug("a broker did not answer a forwarded request")
}

// translated sends req at another version, provided that no field is lost.
func translated(ctx context.Context, conn *wire.Conn, req kmsg.Request, version int16) (kmsg.Response, error) {
	asked := req.GetVersion()
	if find, ok := req.(*kmsg.FindCoordinatorRequest); ok && asked >= 4 && version < 4 {
		return findOneByOne(ctx, conn, find, version)
	}
	other, err := convertVersion(req, version)
	if err != nil {
		return nil, err
	}
	resp, err := conn.Request(ctx, other)
	if err != nil {
		return nil, err
	}
	resp.SetVersion(asked)
	return resp, nil
}

// convertVersion converts a request to another version. It returns errNotServed if a field would be lost.
func convertVersion(req kmsg.Request, version int16) (kmsg.Request, error) {
	read := func(version int16, body []byte) (kmsg.Request, error) {
		r := kmsg.RequestForKey(req.Key())
		r.SetVersion(version)
		return r, r.ReadFrom(body)
	}
	asked, whole := req.GetVersion(), req.AppendTo(nil)
	other, err := read(asked, whole) // a copy
	if err != nil {
		return nil, fmt.Errorf("copy the request: %w", err)
	}
	other.SetVersion(version)
	back, err := read(version, other.AppendTo(nil))
	if err != nil {
		return nil, fmt.Errorf("version %d of the request: %w", version, err)
	}
	if m, ok := back.(*kmsg.MetadataRequest); ok && version < 4 {
		m.AllowAutoTopicCreation = true // these versions have no way to forbid it
	}
	back.SetVersion(asked)
	if !bytes.Equal(back.AppendTo(nil), whole) {
		return nil, errNotServed
	}
	return other, nil
}

// findOneByOne asks a broker that finds one coordinator at a time.
func findOneByOne(ctx context.Context, conn *wire.Conn, req *kmsg.FindCoordinatorRequest, version int16) (kmsg.Response, error) {
	all := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
	for _, key := range req.CoordinatorKeys {
		one := kmsg.NewPtrFindCoordinatorRequest()
		one.Version, one.CoordinatorKey, one.CoordinatorType = version, key, req.CoordinatorType
		resp, err := conn.Request(ctx, one)
		if err != nil {
			return nil, err
		}
		found, ok := resp.(*kmsg.FindCoordinatorResponse)
		if !ok {
			return nil, fmt.Errorf("FindCoordinator was answered by a %T", resp)
		}
		row := kmsg.NewFindCoordinatorResponseCoordinator()
		row.Key, row.NodeID, row.Host, row.Port = key, found.NodeID, found.Host, found.Port
		row.ErrorCode, row.ErrorMessage = found.ErrorCode, found.ErrorMessage
		all.Coordinators = append(all.Coordinators, row)
	}
	return all, nil
}
