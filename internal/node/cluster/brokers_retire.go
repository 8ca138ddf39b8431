package cluster

import (
	"slices"
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/base/heldport"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// retire closes all brokers, which have ended. It returns the ports that those in first had at their
// start, still held. All other ports stay held until Close, because clients may still know them.
func (b *Brokers) retire(first []BrokerOptions) map[kafka.BrokerID][]*heldport.Port {
	ports := map[kafka.BrokerID][]*heldport.Port{}
	var closing sync.WaitGroup
	for _, e := range b.nodes() {
		id, held := e.node.ID(), e.takePorts()
		if i := slices.IndexFunc(first, func(p BrokerOptions) bool { return p.Broker.ID == id }); i >= 0 {
			n := min(len(first[i].Bind), len(held)) // none in memory
			ports[id], held = held[:n:n], held[n:]
		}
		b.retired = append(b.retired, held...)
		closing.Go(e.close)
	}
	closing.Wait()
	return ports
}

// takePorts passes all ports of a broker that has ended to the caller, oldest first.
func (e *brokerNode) takePorts() []*heldport.Port {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, ln := range e.bound {
		e.closePort(ln)
	}
	all := slices.Concat(e.retired, e.held)
	e.bound, e.retired, e.held = nil, nil, nil
	return all
}
