package reassignment_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Kafka carries out all of these (spec/controller.md §7.9). The partition is moving from [1] to [2,3].
func TestCheckCopies(t *testing.T) {
	type ids = []kafka.BrokerID
	now := kafka.ReplicaAssignment{Replicas: ids{2, 3, 1}, Adding: ids{2, 3}, Removing: ids{1}}
	for name, c := range map[string]struct {
		isr, live ids
		refused   bool
	}{
		"the original replica is in sync":         {isr: ids{1, 2}, live: ids{1, 2}},
		"it is in sync, but down":                 {isr: ids{1, 2}, live: ids{2}, refused: true},
		"it is down, and the other one may be up": {isr: ids{1, 2}, refused: true},
		"only a new replica is in sync":           {isr: ids{2}, live: ids{1, 2}, refused: true},
	} {
		live := func(id kafka.BrokerID) bool { return slices.Contains(c.live, id) }
		if refusal := reassignment.CheckCopies(now, c.isr, live, now.Original()); (refusal != nil) != c.refused {
			t.Errorf("%s: the cancellation gets %v", name, refusal)
		}
	}
}
