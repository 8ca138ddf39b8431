package reassignment

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// MayCancel reports whether [CheckCopies] allows the cancellation of a, so that a tool can advise it.
func MayCancel(a kafka.ReplicaAssignment, isr, live []kafka.BrokerID) bool {
	return CheckCopies(a, isr, func(id kafka.BrokerID) bool { return slices.Contains(live, id) }, a.Original()) == nil
}
