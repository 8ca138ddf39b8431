package dedicated

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	inquiryTimeout = 5 * time.Second // for one attempt to ask a broker
	// A broker registers a moment before it serves, and a recovery may wait for its answer. So the pause between
	// attempts is a fiftieth of the time that it has been silent, within these limits.
	minInquiryPause = 20 * time.Millisecond
	maxInquiryPause = 5 * time.Second
	// maxRefusalPause is the longest pause after a broker has refused this controller, which it logs every time.
	maxRefusalPause = time.Minute
	// apiVersionsRegistration is the first version of registrations whose brokers all serve ApiVersions.
	apiVersionsRegistration = 3
	oldBrokerTimeout        = time.Second // for ApiVersions, if the registration is older than that
)

var (
	errNoDescribeConfigs = errors.New("it does not serve DescribeConfigs, which came with Kafka 0.11")
	errNotDescribed      = errors.New("it does not tell its settings")
	errNoAnswerYet       = errors.New("it has not answered yet")
)

// registration is a broker's znode.
type registration struct {
	zkpaths.Registration
	byHand, recent bool // see role.Broker
}

// brokerFacts is what is known about a registered broker.
type brokerFacts struct {
	zkpaths.Registration
	byHand, recent bool

	settings    map[string]string // static ones; nil until it has answered
	before3     bool              // its release is older than 3.0
	noCandidate bool              // it is emulated, and does not stand for election
	contact     role.Contact      // by the last attempt
	connected   bool              // the last attempt got a connection
	err         error             // of the last attempt
	since       time.Time         // when the attempts that have not reached it began
	silent      bool              // it is unlikely to answer
}

// inquiries asks each broker for its static settings, once per registration: they cannot change without a restart.
// After that it only probes whether brokers can still be reached.
type inquiries struct {
	listener string
	dial     wire.DialOptions
	changed  func() // called when an attempt has brought news
	ctx      context.Context
	cancel   context.CancelFunc
	tasks    sync.WaitGroup
	lost     atomic.Bool // a probe has failed, so the other brokers are in doubt too

	current []*inquiry                  // of the registered brokers, by id
	last    map[kafka.BrokerID]*inquiry // also of those that have left
}

type inquiry struct {
	cancel context.CancelFunc
	probe  chan struct{} // has a token when the broker is to be tried again

	mu    sync.Mutex
	facts brokerFacts
}

func newInquiries(listener string, dial wire.DialOptions, changed func()) *inquiries {
	q := &inquiries{listener: listener, dial: dial, changed: changed, last: map[kafka.BrokerID]*inquiry{}}
	q.ctx, q.cancel = context.WithCancel(context.Background())
	return q
}

func (q *inquiries) close() {
	q.cancel()
	q.tasks.Wait()
}

// update begins to ask the brokers whose registrations are new.
func (q *inquiries) update(registrations []registration) {
	old := q.current
	q.current = nil
	for _, r := range registrations {
		i := q.last[r.ID]
		if !slices.Contains(old, i) || i.snapshot().Epoch != r.Epoch || !slices.Equal(i.snapshot().Endpoints, r.Endpoints) {
			i = q.begin(r, i)
		}
		q.current, q.last[r.ID] = append(q.current, i), i
	}
	for _, i := range old {
		if !slices.Contains(q.current, i) {
			i.cancel()
		}
	}
}

// facts returns what is known about the registered brokers by now.
func (q *inquiries) facts() []brokerFacts {
	if q.lost.Swap(false) {
		for _, i := range q.current {
			signal(i.probe)
		}
	}
	return slicesx.Map(q.current, (*inquiry).snapshot)
}

// probe tries one of the brokers that have been reached. One is enough to hold the role.
func (q *inquiries) probe() {
	if i := slices.IndexFunc(q.current, func(i *inquiry) bool { return i.snapshot().settled() }); i >= 0 {
		signal(q.current[i].probe)
	}
}

// settled reports whether asking again would bring nothing new.
func (b brokerFacts) settled() bool { return b.err == nil || errors.Is(b.err, errNoDescribeConfigs) }

func (i *inquiry) snapshot() brokerFacts {
	i.mu.Lock()
	defer i.mu.Unlock()
	b := i.facts
	switch {
	case b.contact == role.Answered, b.contact == role.Asking:
	case b.contact == role.Unaskable:
		b.silent = true
	case !b.byHand && (b.contact == role.Slow || b.contact == role.Unreachable):
		b.silent = time.Since(b.since) >= role.LongestSession
	default:
		b.silent = time.Since(b.since) >= role.Startup
	}
	return b
}

// begin asks a broker in the background. Until it answers, what it said before its restart counts.
func (q *inquiries) begin(r registration, before *inquiry) *inquiry {
	ctx, cancel := context.WithCancel(q.ctx)
	i := &inquiry{cancel: cancel, probe: make(chan struct{}, 1)}
	b := &i.facts
	if before != nil {
		*b = before.snapshot()
	}
	b.Registration, b.byHand, b.recent = r.Registration, r.byHand, r.recent
	b.contact, b.err, b.since, b.connected, b.silent = role.Asking, errNoAnswerYet, time.Now(), false, false
	first := *b
	q.tasks.Go(func() { q.follow(ctx, i, first) })
	return i
}

// follow repeats the attempt until it settles the matter, and again at each probe.
func (q *inquiries) follow(ctx context.Context, i *inquiry, b brokerFacts) {
	for {
		before, began := b, time.Now()
		if b.settled() {
			b.since = began
		}
		b.err = q.ask(ctx, &b)
		if ctx.Err() != nil {
			return
		}
		b.contact = q.contact(b)
		if before.contact == role.Denied && b.contact != role.Denied { // a denial is not settled, but it is no silence
			b.since = began
		}
		i.mu.Lock()
		i.facts = b
		i.mu.Unlock()
		if before.settled() && !b.settled() {
			q.lost.Store(true)
		}
		if b.contact != before.contact {
			q.changed()
		}
		var probe <-chan struct{}
		var retry <-chan time.Time
		switch silence := time.Since(b.since); {
		case b.settled():
			probe = i.probe
		case b.contact == role.Slow || b.contact == role.Unreachable:
			retry = time.After(min(max(silence/50, minInquiryPause), maxInquiryPause))
		default:
			retry = time.After(min(max(silence, minInquiryPause), maxRefusalPause))
		}
		select {
		case <-ctx.Done():
			return
		case <-probe:
		case <-retry:
		}
	}
}

// contact classifies the last attempt.
func (q *inquiries) contact(b brokerFacts) role.Contact {
	_, mismatch := q.endpoint(b.Broker)
	_, login := errors.AsType[*wire.AuthError](b.err)
	handshake, tls := errors.AsType[*tlsconn.Error](b.err)
	if tls && handshake.Closed && b.settings != nil {
		tls = false // it has let us in before, and a proxy in front of a dead broker closes connections too
	}
	switch {
	case b.err == nil:
		return role.Answered
	case mismatch != nil:
		return role.Mismatch
	case login || tls:
		return role.LockedOut
	case errors.Is(b.err, kafka.ClusterAuthorizationFailed):
		return role.Denied
	case b.connected && timedOut(b.err):
		return role.Slow
	case errors.Is(b.err, errNoDescribeConfigs), errors.Is(b.err, errNotDescribed) && time.Since(b.since) >= role.Startup:
		return role.Unaskable
	}
	return role.Unreachable
}

func address(e kafka.Endpoint) string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }

func timedOut(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// endpoint returns where the controller would send its requests to a broker.
func (q *inquiries) endpoint(b kafka.Broker) (kafka.Endpoint, error) {
	e, ok := control.PickEndpoint(b, q.listener)
	switch ours := q.dial.Security.Protocol(); {
	case !ok:
		return e, fmt.Errorf("it has no listener %s", q.listener)
	case e.Protocol != ours:
		return e, fmt.Errorf("its listener %s expects %s, and this controller is set up for %s", e.Listener, e.Protocol, ours)
	}
	return e, nil
}

// ask makes one attempt to fill in b. If that is settled, it only checks that the broker is there.
func (q *inquiries) ask(ctx context.Context, b *brokerFacts) error {
	e, err := q.endpoint(b.Broker)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	conn, err := wire.Dial(ctx, address(e), q.dial)
	b.connected = err == nil
	if err != nil {
		return err
	}
	defer conn.Close()
	if errors.Is(b.err, errNoDescribeConfigs) {
		return b.err // an old broker would log every request that it does not know
	}
	mayBeTooOld := b.Version < apiVersionsRegistration
	asking := ctx
	if mayBeTooOld { // it then closes the connection, or ignores the request
		asking, cancel = context.WithTimeout(ctx, oldBrokerTimeout)
		defer cancel()
	}
	offered, err := conn.APIVersions(asking)
	if err != nil && mayBeTooOld && b.contact != role.Answered {
		return errNoDescribeConfigs
	}
	if err != nil || b.contact == role.Answered {
		return err
	}
	offsets, ok := offered[int16(kmsg.ListOffsets)]
	_, later := offered[int16(kmsg.DescribeTransactions)] // see brokers.Options.LaterRequests
	b.before3 = ok && offsets.Max < 7 && !later
	versions, ok := offered[int16(kmsg.DescribeConfigs)]
	if !ok {
		return errNoDescribeConfigs
	}
	version := min(versions.Max, 2)
	settings, err := describeBroker(ctx, conn, version, b.ID)
	if err != nil {
		return fmt.Errorf("%w: %w", errNotDescribed, err)
	}
	own, err := describeBroker(ctx, conn, version, b.ID, configkeys.NoCandidate)
	b.settings, b.noCandidate = settings, err == nil && own[configkeys.NoCandidate] == "true"
	return nil
}
