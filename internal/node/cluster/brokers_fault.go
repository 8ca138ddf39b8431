package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The effect of a fault is awaited only for so long, because faults must also work while ZooKeeper is
// paused or no controller can be elected. The fault is in force even so, and there is no error.
const (
	brokerEffectTimeout  = 2 * time.Second // for the broker's connections and session
	clusterEffectTimeout = 5 * time.Second // for the controller and the other brokers
)

// Fault injects a fault into the broker that r names, or returns its status. It returns when the
// fault's effect can be seen (docs/reference/faults.md).
func (b *Brokers) Fault(ctx context.Context, r brokers.FaultRequest) (brokers.FaultResponse, error) {
	b.awaitDeaths(ctx)
	if r.Op == "status" {
		return b.fault(ctx, r)
	}
	return b.notedFault(ctx, r)
}

// notedFault is fault with a note that comes before its effects.
func (b *Brokers) notedFault(ctx context.Context, r brokers.FaultRequest) (resp brokers.FaultResponse, err error) {
	doubtful := r.Op == "start" || r.Op == "restart"
	if e := b.withID(r.Broker); e != nil && !doubtful {
		standing, _ := e.node.Standing()
		doubtful = standing == brokers.Down
	}
	end := b.o.notes.expect(r, doubtful)
	resp, err = b.fault(ctx, r)
	if err != nil {
		end(fmt.Sprintf("broker %d: %s: %v", r.Broker, r.Op, err))
	} else {
		end(resp.Error)
	}
	return resp, err
}

// fault does the work of Fault. Whatever operation it performs appears in the history.
func (b *Brokers) fault(ctx context.Context, r brokers.FaultRequest) (resp brokers.FaultResponse, err error) {
	e := b.withID(r.Broker)
	if e == nil || r.Op == "status" {
		return b.host.Fault(ctx, r)
	}
	defer b.faults.Add(1)
	session, effect := e.Session(), e.effectOf(r)
	resp, err = e.inject(ctx, r)
	if err != nil || resp.Error != "" {
		return resp, err
	}
	if e.awaitPerformed(ctx, effect, session) == nil && b.o.cluster != nil {
		Inside{b.o.cluster}.awaitReactionBriefly(ctx, e, effect, session)
	}
	return resp, nil
}

// Inject is Fault without the wait, for tests in which the next fault must hit while the cluster still reacts.
func (in Inside) Inject(ctx context.Context, r brokers.FaultRequest) (brokers.FaultResponse, error) {
	if e := in.brokers.withID(r.Broker); e != nil {
		return e.inject(ctx, r)
	}
	return in.Fault(ctx, r) // which refuses it
}

// withID returns a broker of this process, or nil.
func (b *Brokers) withID(id kafka.BrokerID) *brokerNode {
	for _, e := range b.nodes() {
		if e.node.ID() == id {
			return e
		}
	}
	return nil
}

func (e *brokerNode) inject(ctx context.Context, r brokers.FaultRequest) (brokers.FaultResponse, error) {
	if e.handover != nil {
		return e.handover.fault(ctx, e, r)
	}
	return e.node.Fault(ctx, r)
}

// awaitPerformed waits until the broker has done what a fault asks of it. session is the one before the fault.
func (e *brokerNode) awaitPerformed(ctx context.Context, op string, session int64) error {
	// A broker replies first, and then closes or opens its ports and its session. It has begun with
	// that when it answers the next query.
	if _, err := e.node.Impaired(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, brokerEffectTimeout)
	defer cancel()
	switch {
	case opHas(op, closesPorts):
		if closed := e.closed.Load(); closed != nil {
			select {
			case <-*closed:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	case op == "cut-zookeeper":
		return poll(ctx, nil, func() (bool, error) {
			s, _ := e.node.Standing()
			return s != brokers.Registered || !e.isCutFromZooKeeper(), nil
		})
	case op == "expire-session":
		return poll(ctx, nil, func() (bool, error) {
			renewed := !slices.Contains([]int64{0, session}, e.Session()) // first: by then the old standing is gone
			s, _ := e.node.Standing()
			return s == brokers.Down || renewed && s == brokers.Registered, nil
		})
	}
	return nil
}

// closeInBackground closes something that may block. Faults wait for it.
func (e *brokerNode) closeInBackground(end func()) {
	closed := make(chan struct{})
	earlier := e.closed.Swap(&closed)
	e.tasks.Go(func() {
		defer close(closed)
		end()
		if earlier != nil {
			<-*earlier
		}
	})
}
