package rehearsal

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkRacks warns of targets on other brokers that are unevenly spread over the racks.
func (r *rehearsal) checkRacks(started []events.ReassignmentRow) {
	var brokers []placement.BrokerRack
	for _, id := range r.state().BrokerIDs() {
		if b, _ := r.state().Broker(id); b.Rack != "" {
			brokers = append(brokers, placement.BrokerRack{ID: id, Rack: b.Rack, HasRack: true})
		}
	}
	racks := placement.NewRacks(brokers)
	for _, row := range started {
		before := r.partition(row.Partition).before.Original()
		if sameBrokers(row.Target, before) {
			continue
		}
		name, spread := row.Partition.String(), racks.Spread(row.Target)
		switch rack := r.onlyRack(row.Target); {
		case rack != "" && r.onlyRack(before) == "" && len(before) > 1:
			r.warn("one-rack", name, fmt.Sprintf("all replicas would be in rack %q", rack), "")
		case racks.Improvable(row.Target):
			r.warn("uneven-racks", name, fmt.Sprintf("the replicas would be spread %s over the racks, though the registered brokers allow %s", spread, racks.Best(len(row.Target))),
				"change the plan; if it must avoid some brokers, add others to their racks")
		case spread.Uneven():
			r.warn("uneven-racks", name, fmt.Sprintf("the replicas would be spread %s over the racks, and the registered brokers allow no better", spread),
				"start or add brokers in the racks that have too few")
		}
	}
}

// onlyRack returns the rack that all the brokers are known to be in, or "".
func (r *rehearsal) onlyRack(ids []kafka.BrokerID) (rack string) {
	for i, id := range ids {
		b, _ := r.state().Broker(id)
		if i > 0 && b.Rack != rack {
			return ""
		}
		rack = b.Rack
	}
	return rack
}
