package rehearsal

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkRacks warns of targets that are badly spread over the racks.
func (r *rehearsal) checkRacks(started []events.ReassignmentRow) {
	for _, row := range started {
		tp := row.Partition
		if rack := r.onlyRack(row.Target); rack != "" && r.onlyRack(r.partition(tp).before.Original()) == "" && len(r.partition(tp).before.Original()) > 1 {
			r.warn("one-rack", tp.String(), fmt.Sprintf("all replicas would be in rack %q", rack), "")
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
