package reassignment

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Abandon adds ids to an assignment as both adding and removing, which marks replicas that a move no longer needs. Any
// controller, including Kafka's, then counts them as neither original nor target replicas, and deletes them when the
// move ends.
func Abandon(a kafka.ReplicaAssignment, ids []kafka.BrokerID) kafka.ReplicaAssignment {
	if ids = kafka.Without(ids, a.Replicas); len(ids) == 0 {
		return a
	}
	return kafka.ReplicaAssignment{Replicas: slices.Concat(a.Replicas, ids), Adding: slices.Concat(a.Adding, ids), Removing: slices.Concat(a.Removing, ids)}
}
