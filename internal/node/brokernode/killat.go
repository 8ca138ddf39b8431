package brokernode

import (
	"context"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// lastRequestTime is how long a broker outlives its last request. A request without an answer needs that time to be
// carried out. A client needs it to read an answer, which it would drop with the broken connection.
const lastRequestTime = 100 * time.Millisecond

// killAt implements requestfault.Set.Kill.
func (b *Brokers) killAt(request context.Context, id kafka.BrokerID, answered bool) {
	e := b.WithID(id)
	ended := e.Node.Ended()
	limit := time.Now().Add(EffectTimeout) // a paused follower never catches up
	_ = ctxtime.Poll(request, nil, func() (bool, error) {
		return e.Node.PrepareDeath(request, time.Now().After(limit))
	})
	e.tasks.Go(func() {
		defer b.requestFaults.Died(id)
		if answered {
			ctxtime.Sleep(request, EffectTimeout)
		}
		ctxtime.Sleep(e.ctx, lastRequestTime)
		select {
		case <-ended: // another fault came first, and the next process is not to blame
		default:
			_, _ = b.notedFault(e.ctx, brokers.FaultRequest{Broker: id, Op: "kill"}) // it fails only if the broker has ended
		}
	})
}

// AwaitDeaths waits until each broker that has had its last request is dead, and the cluster has reacted.
func (b *Brokers) AwaitDeaths(ctx context.Context) { b.requestFaults.AwaitDeaths(ctx) }
