package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
)

// contradiction says why the fields of the partition's reassignment cannot all be true, or returns "".
func (p partition) contradiction() string { return health.Contradiction(p.ReplicaAssignment) }

// findContradictoryReassignment keeps the replica list, which is the one field that deletes nothing.
func findContradictoryReassignment(c *check) {
	all := c.partitions(partition.String, func(p partition) bool { return p.validReplicas() && p.contradiction() != "" })
	for _, ps := range byTopic(all) {
		harm := "delete the replicas in removing_replicas"
		if slices.ContainsFunc(ps, func(p partition) bool { return p.contradiction() == health.EmptyTarget }) {
			harm = "fail at every election or, as in Kafka 2.4, take away all replicas"
		}
		d := c.addAll(names(ps), "the stored reassignment of %s contradicts itself, as after an edit of the replica list alone: %s. Kafka's next controller would %s",
			ps[0], ps[0].contradiction(), harm).example(ps[0])
		if slices.ContainsFunc(ps, func(p partition) bool { return p.strangers() != nil }) { // a second command that writes the znode would fail
			d.remedy("", "see isr-outside-assignment, whose remedy also ends the reassignment; then run doctor again")
			continue
		}
		d.remedy("", "empty adding_replicas and removing_replicas of "+humanize.List(names(ps))+", which keeps every replica in the list, and elect a new controller",
			append(c.assign(ps, func(p partition) ids { return p.Replicas }), c.newElection())...)
	}
}
