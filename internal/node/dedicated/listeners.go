package dedicated

import (
	"context"
	"fmt"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Kafka serves a control plane listener with one thread. A request that waits there, for ZooKeeper or for a disk, keeps
// LeaderAndIsr from the broker, and a deposed leader goes on acknowledging records. So that listener gets only control
// requests and ApiVersions, and everything else goes to the inter-broker listener.
//
// Only the control plane listener decides whether a broker is reached, since only there it hears the controller. And
// where the inter-broker listener cannot be used, a question on the control plane listener is better than none.

// Listener is a listener of the brokers, and how to connect to it.
type Listener struct {
	Name      string // "" takes PLAINTEXT, or else a broker's first
	Dial      wire.DialOptions
	Principal string // who the controller is there
	Unusable  error  // why the controller's settings rule it out, or nil
}

// endpoint returns the address of a broker on the listener.
func (l Listener) endpoint(b kafka.Broker) (kafka.Endpoint, error) {
	e, ok := control.PickEndpoint(b, l.Name)
	switch ours := l.Dial.Security.Protocol(); {
	case !ok:
		return e, fmt.Errorf("it has no listener %s", l.Name)
	case l.Unusable != nil:
		return e, l.Unusable
	case e.Protocol != ours:
		return e, fmt.Errorf("its listener %s expects %s, and this controller is set up for %s", e.Listener, e.Protocol, ours)
	}
	return e, nil
}

// connect also logs in. Without a deadline of ctx, it may take as long as an inquiry's attempt.
func (l Listener) connect(ctx context.Context, b kafka.Broker) (*wire.Conn, error) {
	e, err := l.endpoint(b)
	if err != nil {
		return nil, err
	}
	if _, bounded := ctx.Deadline(); !bounded {
		l.Dial.ConnectTimeout = inquiryTimeout
	}
	return wire.Dial(ctx, address(e), l.Dial)
}

// ping asks a broker for ApiVersions, on a new connection.
func (l Listener) ping(ctx context.Context, b kafka.Broker) error {
	conn, err := l.connect(ctx, b)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.APIVersions(ctx)
	return err
}

// usesInterBroker reports whether a broker's questions avoid the listener of the control requests. i may be nil.
func (q *Inquiries) usesInterBroker(i *inquiry) bool {
	return q.o.InterBroker != nil && (i == nil || !i.fallsBack.Load())
}

// Connect opens a connection to a broker for requests that may block there.
func (q *Inquiries) Connect(ctx context.Context, b kafka.Broker, clientID string) (*wire.Conn, error) {
	connect := func(l Listener) (*wire.Conn, error) {
		l.Dial.ClientID = clientID
		return l.connect(ctx, b)
	}
	if i := q.inquiryOf(b); q.usesInterBroker(i) {
		conn, err := connect(*q.o.InterBroker)
		if err == nil || i == nil || !q.fallBack(ctx, i, err) {
			return conn, err
		}
	}
	return connect(q.o.Control)
}

// followInterBroker puts the questions for a witness to a broker's inter-broker listener. While that is out of reach, it
// leaves them to follow.
func (q *Inquiries) followInterBroker(ctx context.Context, i *inquiry) {
	l := &i.interBroker
	defer l.close()
	for worked := time.Now(); ctx.Err() == nil; {
		if q.probeInterBroker(ctx, i) {
			q.testifyUntilNextProbe(ctx, i)
			worked = time.Now()
			continue
		}
		failure := brokerFacts{contact: role.Unreachable, err: errNoAnswerYet, since: worked}
		if i.fallsBack.Load() { // nothing waits for this link, and the broker may log each attempt
			failure.contact = role.LoginFailed
		}
		ctxtime.Sleep(ctx, pauseAfter(failure))
	}
}

// probeInterBroker opens the link if need be, and reports whether the broker answers there.
func (q *Inquiries) probeInterBroker(ctx context.Context, i *inquiry) bool {
	l, b := &i.interBroker, q.snapshot(i).Broker
	reused := l.conn != nil
	var err error
	if !reused {
		l.conn, err = q.o.InterBroker.connect(ctx, b)
		if err != nil {
			q.fallBack(ctx, i, err)
			return false
		}
	}
	asking, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	l.offered, err = l.conn.APIVersions(asking)
	if err == nil {
		i.fallsBack.Store(false)
		return true
	}
	l.close()
	// A broker that is only silent may have all its threads waiting for ZooKeeper, and so would the control plane's.
	if !reused && !timedOut(err) {
		q.fallBack(ctx, i, err)
	}
	return false
}

// fallBack moves a broker's questions to the control plane listener, and reports whether it has. It does not if the
// broker is down, or if a second attempt on the inter-broker listener succeeds, as when the broker has just come up.
func (q *Inquiries) fallBack(ctx context.Context, i *inquiry, why error) bool {
	if i.fallsBack.Load() {
		return true
	}
	b := q.snapshot(i)
	answersOn := func(l Listener) bool {
		asking, cancel := context.WithTimeout(ctx, inquiryTimeout)
		defer cancel()
		return l.ping(asking, b.Broker) == nil
	}
	if !b.reached() || !answersOn(q.o.Control) || answersOn(*q.o.InterBroker) || ctx.Err() != nil {
		return false
	}
	i.fallsBack.Store(true)
	signal(i.control.wake)
	q.warnedOfFallback.Do(func() {
		q.o.Log.WithFields(logrus.Fields{"broker": b.ID, "listener": q.o.InterBroker.Name, "error": why,
			"remedy": "let this host reach that listener, and put the brokers' inter.broker.listener.name and its security keys into the file of --config"}).
			Warn("cannot use the inter-broker listener, so questions go to the control plane listener; while a broker lacks ZooKeeper, they keep leader changes from it, which can lose acks=1 records")
	})
	return true
}

// testifyUntilNextProbe also returns when the link breaks.
func (q *Inquiries) testifyUntilNextProbe(ctx context.Context, i *inquiry) {
	l := &i.interBroker
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	q.tasks.Go(func() {
		// A question has no timeout. If it takes long, only a new connection shows whether packets are dropped.
		for ctxtime.Sleep(ctx, 2*probeInterval) == nil {
			conn, err := q.o.InterBroker.connect(ctx, q.snapshot(i).Broker)
			if err != nil {
				cancel()
				return
			}
			conn.Close()
		}
	})
	for next := time.After(probeInterval); q.testify(ctx, i, l) == nil; {
		select {
		case <-l.wake:
		case <-next:
			return
		case <-ctx.Done():
			return
		}
	}
}
