package health

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// EmptyTarget is the Contradiction of a reassignment that removes every replica.
const EmptyTarget = "its target has no replicas"

// Contradiction says why the fields of a stored reassignment cannot all be true, or returns "". No controller writes
// such an assignment, but an edit of the replica list alone leaves one. Kafka's next controller resumes it
// unchecked: it deletes the replicas in Removing. If that leaves none, 3.9 fails at every election, and 2.4 stores an
// empty list.
func Contradiction(a kafka.ReplicaAssignment) string {
	if !a.Reassigning() {
		return ""
	}
	if !slices.ContainsFunc(a.Replicas, func(id kafka.BrokerID) bool { return !slices.Contains(a.Removing, id) }) {
		return EmptyTarget
	}
	if strays := kafka.Without(a.Adding, a.Replicas); len(strays) > 0 {
		return "adding_replicas has " + humanize.Brokers(strays) + ", but the replica list does not"
	}
	if strays := kafka.Without(a.Removing, a.Replicas); len(strays) > 0 {
		return "removing_replicas has " + humanize.Brokers(strays) + ", but the replica list does not"
	}
	return ""
}
