package brokernode

import (
	"context"
	"fmt"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Like Kafka's, a broker does not watch its own registration. If somebody deletes that znode, the broker goes on as if
// it were registered, and no fault is in force that an operation could end.

// LostZnodes returns a sentence for each broker whose registration was deleted. With an id, it checks only that broker.
func (f Faults) LostZnodes(ctx context.Context, only *kafka.BrokerID) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, EffectTimeout)
	defer cancel()
	for _, e := range f.brokers.All() {
		id := e.Node.ID()
		if (only == nil || *only == id) && e.lostZnode(ctx) {
			warnings = append(warnings, fmt.Sprintf("broker %d is up, but %s", id, lostZnodeAdvice(id)))
		}
	}
	return warnings
}

func lostZnodeAdvice(id kafka.BrokerID) string {
	return fmt.Sprintf(`%s was deleted; run "fault bounce %d" to register it again`, zkpaths.BrokerPath(id), id)
}

// lostZnode reports whether the broker takes itself for registered, although its znode is gone.
func (e *Broker) lostZnode(ctx context.Context) bool {
	session := e.Session()
	if standing, _ := e.Node.Standing(); standing != brokers.Registered || !e.connected() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, EffectTimeout)
	defer cancel()
	_, exists, err := adminzk.Stat(ctx, e, zkpaths.BrokerPath(e.Node.ID()))
	standing, _ := e.Node.Standing()
	unchanged := standing == brokers.Registered && e.Session() == session // a new session is about to register
	return err == nil && !exists && unchanged
}
