package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Ready waits until the cluster serves: a controller is in charge and knows all
// brokers, every live broker knows every topic, and where there are records all
// followers have caught up and high watermarks are back. It fails if a broker cannot
// start.
func (c *Cluster) Ready(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := c.onBrokersEnd(func(err error) { cancel(err) })
	defer stop()
	err := c.poll(ctx, func() (bool, error) {
		for _, e := range c.brokers.nodes() {
			if s, why := e.node.Standing(); s == brokers.Coming || why != nil {
				return false, why
			}
		}
		return true, nil
	})
	if err == nil {
		err = c.settle(ctx, "")
	}
	if err != nil {
		return fmt.Errorf("wait for the cluster: %w", err)
	}
	return nil
}

func (c *Cluster) onBrokersEnd(f func(error)) (stop func()) {
	over, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		select {
		case <-c.brokersDone:
			f(c.ended())
		case <-over:
		}
	}()
	return func() { close(over); <-done }
}

// Await is like Controller.Await for the active controller.
func (c *Cluster) Await(ctx context.Context, enough func(controller.Gauges) bool) error {
	return c.handover.await(ctx, enough)
}

// registered returns the brokers that are up and registered.
func (c *Cluster) registered() []*brokerNode {
	return slices.DeleteFunc(slices.Clone(c.brokers.nodes()), func(e *brokerNode) bool {
		s, _ := e.node.Standing()
		return s != brokers.Registered
	})
}

// awaitController waits until a controller is in charge and knows all registered brokers.
func (c *Cluster) awaitController(ctx context.Context) error {
	return c.Await(ctx, func(g controller.Gauges) bool {
		return g.Ready && g.ActiveBrokers >= len(c.registered()) || c.underKRaft()
	})
}

// Bounds of the polling backoff.
const (
	minPollInterval = 200 * time.Microsecond
	maxPollInterval = 20 * time.Millisecond
)

// poll calls done until it returns true or an error, or ctx ends.
func (c *Cluster) poll(ctx context.Context, done func() (bool, error)) error {
	return poll(ctx, c.handover.started, done)
}

// poll is Cluster.poll for any process. It cuts one pause short when started, which may be nil, is closed.
func poll(ctx context.Context, started <-chan struct{}, done func() (bool, error)) error {
	pause := minPollInterval
	for ctx.Err() == nil {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-started:
			started = nil
		case <-time.After(pause):
			pause = min(pause*5/4, maxPollInterval)
		}
	}
	return context.Cause(ctx)
}

// stallTimeout is how long replicas may make no progress before settle goes on
// without them: one damaged log must not hold up the cluster.
const stallTimeout = 10 * time.Second

// settle waits until the brokers have received all control requests and serve the topic, or all
// topics if it is "". It does not wait for brokers impaired by a fault.
func (c *Cluster) settle(ctx context.Context, topic string) error {
	if err := c.awaitController(ctx); err != nil {
		return err
	}
	if active := c.handover.inCharge(); active != nil { // the answers come sooner than any pause ends
		answered, cancel := context.WithTimeout(ctx, maxPollInterval)
		active.dispatcher.Told(answered)
		cancel()
	}
	var last brokers.Service
	since := time.Now()
	return c.poll(ctx, func() (bool, error) {
		healthy, err := c.informedBrokers(ctx, topic)
		if healthy == nil {
			return false, err
		}
		s, err := c.service(ctx, topic, healthy)
		if err != nil || s.Behind == 0 {
			return err == nil, ignoreDown(err)
		}
		if s.Behind != last.Behind || s.Lag != last.Lag {
			last, since = s, time.Now()
		}
		stalled := time.Since(since) > stallTimeout
		if stalled {
			c.o.Log.WithField("partitions", s.Behind).WithField("example", s.Example).Warn("not all replicas catch up; going on without them")
		}
		return stalled, nil
	})
}

// informedBrokers returns nil while a registered broker has yet to receive the controller's requests
// about a topic, and could. Otherwise it says for each of them whether it is free of faults.
func (c *Cluster) informedBrokers(ctx context.Context, topic string) (healthy map[kafka.BrokerID]bool, err error) {
	// Read the queues first, so that the broker state below includes every answered request.
	informed := c.informed(topic)
	if informed == nil {
		return nil, c.ended()
	}
	healthy = map[kafka.BrokerID]bool{}
	for _, e := range c.registered() {
		impaired, err := e.node.Impaired(ctx)
		if err != nil {
			return nil, ignoreDown(err)
		}
		if !impaired.Control && !informed(e) {
			return nil, nil
		}
		healthy[e.node.ID()] = !impaired.Control && !impaired.Replication
	}
	return healthy, nil
}

// informed returns a function that reports whether a broker has received the controller's
// requests about a topic. It returns nil if no controller is in charge.
func (c *Cluster) informed(topic string) func(*brokerNode) bool {
	if c.underKRaft() {
		return func(e *brokerNode) bool { return c.informedByKRaft(e, topic) }
	}
	active := c.handover.inCharge()
	if active == nil {
		return nil
	}
	queues := active.dispatcher.Stats().Brokers
	return func(e *brokerNode) bool {
		q := queues[e.node.ID()]
		return q.QueueSize == 0 && !q.InFlight
	}
}

// ended returns an error once the brokers have ended.
func (c *Cluster) ended() error {
	select {
	case <-c.brokersDone:
		return errors.Join(errors.New("the brokers have ended"), c.brokersErr)
	default:
		return nil
	}
}

// ignoreDown drops the error of a broker that has just ended: the next poll leaves it out.
func ignoreDown(err error) error {
	if errors.Is(err, brokers.ErrDown) {
		return nil
	}
	return err
}

// service sums up what the healthy brokers serve of a topic, or of all.
func (c *Cluster) service(ctx context.Context, topic string, healthy map[kafka.BrokerID]bool) (sum brokers.Service, err error) {
	for _, e := range c.brokers.nodes() {
		if !healthy[e.node.ID()] {
			continue
		}
		s, err := e.node.Service(ctx, topic, func(id kafka.BrokerID) bool { return healthy[id] })
		if err != nil {
			return sum, err
		}
		sum.Behind += s.Behind
		sum.Lag += s.Lag
		sum.Example = cmp.Or(sum.Example, s.Example)
	}
	return sum, nil
}
