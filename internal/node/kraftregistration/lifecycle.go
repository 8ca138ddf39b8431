package kraftregistration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	defaultInterval = 2 * time.Second
	firstRetry      = 20 * time.Millisecond
	lastRetry       = 500 * time.Millisecond
	requestTimeout  = 4500 * time.Millisecond // half of Kafka's broker.session.timeout.ms
)

// Options configures a Lifecycle.
type Options struct {
	Broker   Broker
	Interval time.Duration // broker.heartbeat.interval.ms; default 2 s
	// Changed, if not nil, is called when the status changes, before the next request is sent.
	Changed func(Status)
}

// Status is the state of a registration.
type Status struct {
	Epoch       int64 // kafka.NoBrokerEpoch until the broker is registered
	Fenced      bool
	MayShutDown bool  // the controlled shutdown is complete
	Err         error // why the last request failed
}

// Lifecycle keeps one incarnation of a broker registered.
type Lifecycle struct {
	o        Options
	channel  *Channel
	request  *kmsg.BrokerRegistrationRequest
	cancel   context.CancelFunc
	done     chan struct{}
	leave    sync.Once
	shutdown chan struct{} // closed by ShutDown

	mu      sync.Mutex
	status  Status
	changed chan struct{} // closed and replaced when status changes
}

// Start registers a broker in the background and sends heartbeats until Close. It retries after
// any error. Several brokers may share a channel.
func Start(channel *Channel, o Options) *Lifecycle {
	ctx, cancel := context.WithCancel(context.Background())
	o.Interval = cmp.Or(o.Interval, defaultInterval)
	l := &Lifecycle{o: o, channel: channel, request: o.Broker.request(), cancel: cancel,
		done: make(chan struct{}), shutdown: make(chan struct{}), changed: make(chan struct{}),
		status: Status{Epoch: kafka.NoBrokerEpoch, Fenced: true}}
	go l.run(ctx)
	return l
}

// Close stops the heartbeats. The quorum fences the broker when its session expires.
func (l *Lifecycle) Close() {
	l.cancel()
	<-l.done
}

// Fence is like Close, but also asks the quorum to fence the broker now. That moves its
// leaderships and lets the next incarnation register.
func (l *Lifecycle) Fence(ctx context.Context) error {
	l.Close()
	s := l.Status()
	if s.Epoch == kafka.NoBrokerEpoch || s.MayShutDown {
		return nil
	}
	return l.heartbeat(ctx, s, &kmsg.BrokerHeartbeatRequest{WantFence: true}).Err
}

// Status returns the current status.
func (l *Lifecycle) Status() Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.status
}

// Registered waits until the broker is registered. It returns a *RefusedError if the quorum
// refuses for a reason other than the session of an earlier incarnation.
func (l *Lifecycle) Registered(ctx context.Context) error {
	return l.await(ctx, func(s Status) bool { return s.Epoch != kafka.NoBrokerEpoch })
}

// Unfenced is like Registered, but also waits until a heartbeat has unfenced the broker.
func (l *Lifecycle) Unfenced(ctx context.Context) error {
	return l.await(ctx, func(s Status) bool { return !s.Fenced })
}

// ShutDown requests a controlled shutdown and waits until the controller allows the broker to stop.
func (l *Lifecycle) ShutDown(ctx context.Context) error {
	l.leave.Do(func() { close(l.shutdown) })
	return l.await(ctx, func(s Status) bool { return s.MayShutDown })
}

func (l *Lifecycle) await(ctx context.Context, reached func(Status) bool) error {
	for {
		l.mu.Lock()
		s, changed := l.status, l.changed
		l.mu.Unlock()
		if reached(s) {
			return nil
		}
		if refused, ok := errors.AsType[*RefusedError](s.Err); ok && refused.Code != apierror.DuplicateBrokerRegistration {
			return refused
		}
		select {
		case <-changed:
		case <-l.done:
			if reached(l.Status()) {
				return nil
			}
			return net.ErrClosed
		case <-ctx.Done():
			if s.Err != nil {
				return fmt.Errorf("%w; last error: %w", context.Cause(ctx), s.Err)
			}
			return context.Cause(ctx)
		}
	}
}

func (l *Lifecycle) run(ctx context.Context) {
	defer close(l.done)
	shutdown, leaving, retry := l.shutdown, false, firstRetry
	for s := l.Status(); !s.MayShutDown; {
		registering := s.Epoch == kafka.NoBrokerEpoch
		bounded, cancel := context.WithTimeout(ctx, requestTimeout)
		if registering {
			s.Epoch, s.Err = l.register(bounded)
		} else {
			s = l.heartbeat(bounded, s, &kmsg.BrokerHeartbeatRequest{WantShutdown: leaving})
		}
		cancel()
		if ctx.Err() != nil {
			return
		}
		l.publish(s)
		wait := l.o.Interval
		switch {
		case registering && s.Err == nil:
			wait, retry = 0, firstRetry
		case s.Err != nil || s.Fenced || leaving:
			wait, retry = min(retry, wait), min(2*retry, lastRetry)
		default:
			retry = firstRetry
		}
		select {
		case <-time.After(wait):
		case <-shutdown:
			shutdown, leaving = nil, true
		case <-ctx.Done():
			return
		}
	}
}

func (l *Lifecycle) register(ctx context.Context) (int64, error) {
	resp, err := l.channel.Ask(ctx, l.request, 1, 4)
	if err != nil {
		return kafka.NoBrokerEpoch, err
	}
	switch code := errorCode(resp); code {
	case kafka.NoError:
		return resp.(*kmsg.BrokerRegistrationResponse).BrokerEpoch, nil
	case kafka.RequestTimedOut:
		return kafka.NoBrokerEpoch, fmt.Errorf("BrokerRegistration: %w", code)
	default:
		return kafka.NoBrokerEpoch, &RefusedError{l.o.Broker.ID, code}
	}
}

// heartbeat completes and sends req, and returns the new status.
func (l *Lifecycle) heartbeat(ctx context.Context, s Status, req *kmsg.BrokerHeartbeatRequest) Status {
	req.BrokerID, req.BrokerEpoch = int32(l.o.Broker.ID), s.Epoch
	// A controlled shutdown waits until all other brokers report the offset of its last
	// record. A migrating broker gets its metadata by request, so it never lags in the log.
	req.CurrentMetadataOffset = math.MaxInt64
	resp, err := l.channel.Ask(ctx, req, 0, 1)
	if err != nil {
		s.Err = err
		return s
	}
	code := errorCode(resp)
	if code == kafka.NoError {
		r := resp.(*kmsg.BrokerHeartbeatResponse)
		return Status{Epoch: s.Epoch, Fenced: r.IsFenced, MayShutDown: r.ShouldShutdown}
	}
	if code == kafka.StaleBrokerEpoch { // for example, the quorum was formatted again
		s = Status{Epoch: kafka.NoBrokerEpoch, Fenced: true}
	}
	s.Err = fmt.Errorf("BrokerHeartbeat: %w", code)
	return s
}

func (l *Lifecycle) publish(s Status) {
	if fmt.Sprint(s) == fmt.Sprint(l.Status()) { // compares errors by their text
		return
	}
	if l.o.Changed != nil {
		l.o.Changed(s)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.status = s
	close(l.changed)
	l.changed = make(chan struct{})
}
