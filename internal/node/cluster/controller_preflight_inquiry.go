package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	inquiryTimeout  = 5 * time.Second // for one attempt to ask a broker
	maxInquiryPause = time.Minute
	// patientAttempts is how many attempts may fail before that is worth a warning. A broker registers before it serves.
	patientAttempts = 4
)

var errNoDescribeConfigs = errors.New("it does not serve DescribeConfigs, which came with Kafka 0.11")

// brokerFacts is what is known about a registered broker.
type brokerFacts struct {
	zkpaths.Registration
	settings    map[string]string // static ones; nil until it has answered
	before3     bool              // its release is older than 3.0
	noCandidate bool              // it is emulated, and does not stand for election
	connected   bool              // the last attempt got a connection
	err         error             // of the last attempt
	silent      bool              // it is unlikely to answer
}

// inquiries asks each broker for its static settings, once per registration: they cannot change without a restart.
type inquiries struct {
	listener string
	dial     wire.DialOptions
	changed  func() // called when a repeated attempt has brought news
	ctx      context.Context
	cancel   context.CancelFunc
	tasks    sync.WaitGroup
	byID     map[kafka.BrokerID]*inquiry
}

type inquiry struct {
	cancel context.CancelFunc
	tried  chan struct{} // closed after the first attempt

	mu    sync.Mutex
	facts brokerFacts
}

func newInquiries(listener string, dial wire.DialOptions, changed func()) *inquiries {
	q := &inquiries{listener: listener, dial: dial, changed: changed}
	q.ctx, q.cancel = context.WithCancel(context.Background())
	return q
}

func (q *inquiries) close() {
	q.cancel()
	q.tasks.Wait()
}

// update returns the facts about the registered brokers, by id. It waits for the first attempt at each new
// registration only, so a broker that hangs delays no more than one check.
func (q *inquiries) update(ctx context.Context, z adminzk.Reader) ([]brokerFacts, error) {
	registrations, _, err := adminzk.Registrations(ctx, z) // the controller reports unreadable ones
	if err != nil {
		return nil, err
	}
	old := q.byID
	q.byID = map[kafka.BrokerID]*inquiry{}
	for _, r := range registrations {
		if i := old[r.ID]; i != nil && i.snapshot().Epoch == r.Epoch && slices.Equal(i.snapshot().Endpoints, r.Endpoints) {
			q.byID[r.ID] = i
			delete(old, r.ID)
		} else {
			q.byID[r.ID] = q.begin(r, i)
		}
	}
	for _, i := range old {
		i.cancel()
	}
	var all []brokerFacts
	for _, r := range registrations {
		select {
		case <-q.byID[r.ID].tried:
			all = append(all, q.byID[r.ID].snapshot())
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return all, nil
}

func (i *inquiry) snapshot() brokerFacts {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.facts
}

// begin asks a broker in the background until it answers. Until then, what it said before its restart counts.
func (q *inquiries) begin(r zkpaths.Registration, before *inquiry) *inquiry {
	ctx, cancel := context.WithCancel(q.ctx)
	i := &inquiry{cancel: cancel, tried: make(chan struct{})}
	if before != nil {
		i.facts = before.snapshot()
	}
	i.facts.Registration = r
	q.tasks.Go(func() {
		for attempt, delay := 1, time.Second; ; attempt, delay = attempt+1, min(2*delay, maxInquiryPause) {
			facts := i.snapshot()
			facts.err = q.ask(ctx, &facts)
			done := facts.err == nil || errors.Is(facts.err, errNoDescribeConfigs) || ctx.Err() != nil
			facts.silent = facts.err != nil && (done || attempt >= patientAttempts)
			i.mu.Lock()
			i.facts = facts
			i.mu.Unlock()
			if attempt == 1 {
				close(i.tried)
			} else if done || attempt == patientAttempts {
				q.changed()
			}
			if done {
				return
			}
			ctxtime.Sleep(ctx, delay)
		}
	})
	return i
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

// ask makes one attempt to fill in b.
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
	offered, err := conn.APIVersions(ctx)
	if err != nil {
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
		return err
	}
	own, err := describeBroker(ctx, conn, version, b.ID, configkeys.NoCandidate)
	b.settings, b.noCandidate = settings, err == nil && own[configkeys.NoCandidate] == "true"
	return nil
}
