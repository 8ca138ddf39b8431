package brokermeta

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Unheard is a bootstrap server that is no registered broker, and that could not be asked.
type Unheard struct {
	Address string
	Err     error
	Silent  bool // nothing listens there, or nothing answers; otherwise it has refused this client
}

// unregisteredIDs returns the brokers that have replicas and no registration.
func unregisteredIDs(zk *zkmeta.Cluster) (all []kafka.BrokerID) {
	seen := map[kafka.BrokerID]bool{}
	for i := range zk.Topics {
		for _, p := range zk.Topics[i].Partitions {
			for _, id := range p.Replicas {
				if !seen[id] && zk.Broker(id) == nil {
					all = append(all, id)
				}
				seen[id] = true
			}
		}
	}
	return all
}

// otherAddresses returns the bootstrap servers that are not known to be registered brokers.
func (q *inquiry) otherAddresses() []string {
	return slicesx.Filter(slicesx.Distinct(q.Bootstrap), func(address string) bool {
		return !slices.ContainsFunc(q.zk.Brokers, func(b zkmeta.Broker) bool {
			return slices.ContainsFunc(b.Payload.Endpoints, func(e kafka.Endpoint) bool { return hostPort(e.Host, e.Port) == address })
		})
	})
}

// askUnregistered looks for the brokers without a registration among the bootstrap servers. The other brokers do not
// list such a one, so only its own address shows whether it runs.
func (q *inquiry) askUnregistered(ctx context.Context) (found []Broker, unheard []Unheard) {
	if q.parts&Unregistered == 0 || !q.views {
		return nil, nil
	}
	addresses := q.otherAddresses()
	if addresses == nil {
		return nil, nil
	}
	wanted := unregisteredIDs(q.zk)
	if wanted == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, q.Timeout)
	defer cancel()
	brokers, silent := make([]Broker, len(addresses)), make([]bool, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() {
			brokers[i] = q.askAt(ctx, address, wanted)
			silent[i] = ctx.Err() != nil || errors.Is(brokers[i].Err, ErrUnreachable)
		})
	}
	wg.Wait()
	for i, b := range brokers {
		switch {
		case b.Err == nil:
			found = append(found, b)
		case !errors.Is(b.Err, ErrOtherBroker):
			unheard = append(unheard, Unheard{addresses[i], b.Err, silent[i]})
		}
	}
	return found, unheard
}

// askAt asks the broker at an address, if it is one of those wanted. If it is known not to be, the error is ErrOtherBroker.
func (q *inquiry) askAt(ctx context.Context, address string, wanted []kafka.BrokerID) Broker {
	if err := q.reach(ctx, address); err != nil {
		return Broker{Err: err}
	}
	conn, b := q.greet(ctx, address)
	if b.Err != nil {
		return b
	}
	defer conn.Close()
	unknown := ErrOtherBroker
	for _, id := range wanted {
		// No answer has the broker's own id. But it describes only its own settings, and usually lists its own address.
		_, err := conn.settings(ctx, id)
		if err == nil || !errors.Is(err, ErrOtherBroker) && slices.Contains(b.Peers, Peer{id, address}) {
			b.ID = id
			return q.askParts(ctx, conn, b)
		}
		if !errors.Is(err, ErrOtherBroker) {
			unknown = fmt.Errorf("%s does not say which broker it is: %w", address, err)
		}
	}
	return Broker{Err: unknown}
}

// addAll adds the brokers that have not answered in another way.
func (c *Cluster) addAll(brokers []Broker) {
	for _, b := range brokers {
		switch known := c.Broker(b.ID); {
		case known == nil:
			c.Brokers = append(c.Brokers, b)
		case known.Err != nil:
			*known = b
		}
	}
}
