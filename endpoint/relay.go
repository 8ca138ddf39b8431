package endpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// Relay makes an endpoint pass on to a live broker what only brokers can answer:
// the nodes of a cluster are asked by chance and must all answer alike.
type Relay struct {
	// Dialer replaces TCP.
	Dialer func(ctx context.Context, network, addr string) (net.Conn, error)
}

// How long a broker may take. One that hangs is left for the next where nothing
// is changed, long before clients lose patience (30 s, mostly).
const (
	lookPatience   = 3 * time.Second
	changePatience = 20 * time.Second
	relayPatience  = 25 * time.Second // all brokers together
	// shunned is how long a broker that failed is asked only after all others.
	shunned = 10 * time.Second
)

// maxRelayed bounds how many requests are with brokers at one time.
const maxRelayed = 64

// relay asks brokers on connections of its own, one for each request: they are
// few, and a connection that is new cannot have been closed meanwhile.
type relay struct {
	o        Relay
	self     kafka.BrokerID
	listener string
	log      logrus.FieldLogger
	turns    lane

	mu    sync.Mutex
	known map[kafka.BrokerID]acquaintance
	next  int // who comes first changes, so that all have their share
}

// acquaintance is what is known of a broker that was asked before.
type acquaintance struct {
	epoch    int64 // versions are those of this registration
	versions wire.Versions
	failed   time.Time
}

func newRelay(o Relay, self kafka.BrokerID, listener string, log logrus.FieldLogger) *relay {
	return &relay{o: o, self: self, listener: listener, log: log, turns: make(lane, maxRelayed), known: map[kafka.BrokerID]acquaintance{}}
}

// passed is a request on its way to a broker.
type passed struct {
	clientID string
	req      kmsg.Request
	raw      *wire.Request // as it came in; nil: req was made here
	once     bool          // it changes something: no second broker may get it
	optional bool          // the answer only adds detail to another: one broker is asked, briefly
}

var (
	errNotServed      = errors.New("no live broker serves the request")
	errOutcomeUnknown = errors.New("a broker got the change and did not answer")
	errNobody         = errors.New("no broker is there to be asked")
)

// ask gives the answer of the first broker that has one. A broker is left for the
// next when it cannot be reached, or fails before it has answered what may be
// asked again.
func (r *relay) ask(ctx context.Context, brokers []kafka.Broker, p passed) (kmsg.Response, error) {
	if err := r.turns.enter(ctx); err != nil {
		return nil, err
	}
	defer r.turns.leave()
	ctx, cancel := context.WithTimeout(ctx, relayPatience)
	defer cancel()
	err := errNobody
	var translators []kafka.Broker
	for _, b := range r.choose(brokers) {
		resp, sent, why := r.askOne(ctx, b, p, false)
		switch {
		case why == nil:
			return resp, nil
		case p.optional:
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
	for _, b := range translators { // of brokers that know other versions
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

// choose gives the brokers that clients of our listener can reach, too, those that
// failed lately at the end.
func (r *relay) choose(brokers []kafka.Broker) []kafka.Broker {
	r.mu.Lock()
	defer r.mu.Unlock()
	var good, bad []kafka.Broker
	for _, b := range brokers {
		ep, ok := b.Endpoint(r.listener)
		switch {
		case b.ID == r.self || !ok || ep.Protocol != kafka.Plaintext:
		case time.Since(r.known[b.ID].failed) < shunned:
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

// askOne asks one broker. sent tells whether it may have got the request.
func (r *relay) askOne(ctx context.Context, b kafka.Broker, p passed, translate bool) (resp kmsg.Response, sent bool, err error) {
	if r.lacks(b, p.req.Key()) {
		return nil, false, errNotServed
	}
	patience := lookPatience
	if p.once {
		patience = changePatience
	} else if p.optional {
		patience = tellPatience
	}
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	defer func() {
		if err != nil && !errors.Is(err, errNotServed) && ctx.Err() == nil {
			r.shun(b.ID, p, err)
		}
	}()
	ep, _ := b.Endpoint(r.listener)
	conn, err := wire.Dial(bounded, net.JoinHostPort(ep.Host, strconv.Itoa(int(ep.Port))),
		wire.DialOptions{ClientID: p.clientID, ConnectTimeout: lookPatience, Dialer: r.o.Dialer})
	if err != nil {
		return nil, false, err
	}
	defer conn.Close()
	versions, err := r.versions(bounded, conn, b, p.once)
	if err != nil {
		return nil, false, err
	}
	served, ok := versions[p.req.Key()]
	v := p.req.GetVersion()
	switch {
	case !ok:
		return nil, false, errNotServed
	case v >= served.Min && v <= served.Max && p.raw != nil:
		resp, err = conn.Forward(bounded, p.raw)
	case v >= served.Min && v <= served.Max:
		resp, err = conn.Request(bounded, p.req)
	case !translate:
		return nil, false, errNotServed
	default:
		return translated(bounded, conn, p.req, min(served.Max, max(v, served.Min)))
	}
	return resp, true, err
}

// lacks reports whether a broker is known not to serve a request.
func (r *relay) lacks(b kafka.Broker, key int16) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.known[b.ID]
	_, served := k.versions[key]
	return k.versions != nil && k.epoch == b.Epoch && !served
}

// versions gives what a broker serves. It is asked once for each registration, and
// again before a change, so that a broker that hangs can still be left for the next.
func (r *relay) versions(ctx context.Context, conn *wire.Conn, b kafka.Broker, again bool) (wire.Versions, error) {
	r.mu.Lock()
	k := r.known[b.ID]
	r.mu.Unlock()
	if k.versions != nil && k.epoch == b.Epoch && !again {
		return k.versions, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookPatience)
	defer cancel()
	versions, err := conn.APIVersions(ctx)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	r.known[b.ID] = acquaintance{epoch: b.Epoch, versions: versions}
	r.mu.Unlock()
	return versions, nil
}

// shun remembers that a broker failed.
func (r *relay) shun(id kafka.BrokerID, p passed, why error) {
	r.mu.Lock()
	k := r.known[id]
	k.failed, k.versions = time.Now(), nil
	r.known[id] = k
	r.mu.Unlock()
	r.log.WithFields(logrus.Fields{"broker": int32(id), "request": kmsg.NameForKey(p.req.Key()), "error": why}).Debug("a broker did not answer what was passed on to it")
}

// translated asks at another version, where nothing of the request gets lost by that.
func translated(ctx context.Context, conn *wire.Conn, req kmsg.Request, version int16) (resp kmsg.Response, sent bool, err error) {
	asked := req.GetVersion()
	if find, ok := req.(*kmsg.FindCoordinatorRequest); ok && asked >= 4 && version < 4 {
		resp, err := findOneByOne(ctx, conn, find, version)
		return resp, true, err
	}
	other, err := reversioned(req, version)
	if err != nil {
		return nil, false, err
	}
	if resp, err = conn.Request(ctx, other); err != nil {
		return nil, true, err
	}
	resp.SetVersion(asked)
	return resp, true, nil
}

// reversioned gives a request as another version has it, or errNotServed if that
// says less.
func reversioned(req kmsg.Request, version int16) (kmsg.Request, error) {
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
