package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/controller"
)

// Ready waits until the cluster serves: a controller is in charge and knows all
// brokers, every live broker knows every topic, and where there are records all
// followers have caught up, high watermarks are back and coordinators have loaded.
// It fails if a broker cannot start.
func (c *Cluster) Ready(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := c.onBrokersEnd(func(err error) { cancel(err) })
	defer stop()
	err := c.poll(ctx, func() (bool, error) {
		for _, e := range c.brokers.nodes() {
			coming := e.isComing() // first, since a start that fails sets its error before it ends
			if _, why := e.node.Standing(); coming || why != nil {
				return false, why
			}
		}
		return true, nil
	})
	if err == nil {
		err = c.awaitController(ctx) // it needs no polls, which would slow every start
	}
	if err == nil {
		err = c.awaitSettled(ctx, serving)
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
	return poll(ctx, c.handover.started(), done)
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

// ended returns an error once the brokers have ended.
func (c *Cluster) ended() error {
	select {
	case <-c.brokersDone:
		return errors.Join(errors.New("the brokers have ended"), c.brokersErr)
	default:
		return nil
	}
}
