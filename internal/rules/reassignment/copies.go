package reassignment

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// CheckCopies is the controller's [CheckLeader] for tools, which cannot rely on the controller to have it. It
// refuses a target that would remove the last in-sync replica, or the last live one. The target of a cancellation is
// now.Original().
//
// Kafka deletes replicas at two points. When a reassignment is canceled or replaced (2.4 and later), it at once deletes
// those that are neither original nor in the new target, whatever the ISR is. When the whole target is in the ISR (all
// releases), it deletes the rest, even if no broker of the target is live.
func CheckCopies(now kafka.ReplicaAssignment, isr []kafka.BrokerID, live func(kafka.BrokerID) bool, target []kafka.BrokerID) error {
	next := now.ReassignTo(target)
	c := statemachine.NewContext(statemachine.Options{})
	for _, id := range isr {
		// The tool may have failed to see a broker, or the broker may return before the controller acts. So one
		// whose replica is deleted at once counts as live.
		if live(id) || !slices.Contains(next.Replicas, id) {
			c.SetBroker(kafka.Broker{ID: id})
		}
	}
	p := &statemachine.Partition{Assignment: now, HasLeadership: true}
	p.ISR = isr
	return CheckLeader(c, p, next)
}

// Keepers returns the in-sync replicas that remain if target deletes another in-sync replica at once, and otherwise
// nil. The records then depend on one of them being alive.
func Keepers(now kafka.ReplicaAssignment, isr, target []kafka.BrokerID) []kafka.BrokerID {
	deleted := kafka.Without(isr, keptAtOnce(now.ReassignTo(target), isr))
	if len(deleted) == 0 {
		return nil
	}
	return kafka.Without(isr, deleted)
}

// CheckKeepers completes [CheckCopies] for a tool that has asked the brokers. One that has died or hangs stays
// registered and in sync until its session expires, so no controller can make this check.
func CheckKeepers(keepers []kafka.BrokerID, registered, down func(kafka.BrokerID) bool) error {
	alive := func(id kafka.BrokerID) bool { return registered(id) && !down(id) }
	if slices.ContainsFunc(keepers, alive) || !slices.ContainsFunc(keepers, registered) {
		return nil
	}
	return fmt.Errorf("it could delete the last live in-sync replica: of those that stay, %s, none answers, although other brokers do", brokerList(keepers))
}
