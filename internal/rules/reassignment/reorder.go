package reassignment

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// PutFirst returns the target that puts one of the replicas of a before the others, even if a is removing it.
func PutFirst(a kafka.ReplicaAssignment, id kafka.BrokerID) []kafka.BrokerID {
	head := []kafka.BrokerID{id}
	return slices.Concat(head, kafka.Without(a.Target(), head))
}

// MayReorder reports whether a controller accepts a target from [PutFirst], and deletes no replica for it. Controllers
// refuse a target whose added brokers are not all live, and delete the replicas that [Abandon] has marked at once.
func MayReorder(a kafka.ReplicaAssignment, live []kafka.BrokerID) bool {
	return len(kafka.Without(a.Adding, live)) == 0 && len(kafka.Without(a.Adding, a.Target())) == 0
}
