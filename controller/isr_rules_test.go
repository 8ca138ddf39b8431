package controller

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
)

// A request that names a partition twice conflicts with no other. An empty prefix would make the controller spin.
func TestDisjointAllowsARepeatedRow(t *testing.T) {
	twice := events.AlterPartition{Partitions: []events.AlterPartitionRow{{Topic: "a"}, {Topic: "a"}}}
	other := events.AlterPartition{Partitions: []events.AlterPartitionRow{{Topic: "b"}}}
	if n := disjointPrefix([]events.AlterPartition{twice, other}); n != 2 {
		t.Errorf("got %d, want 2", n)
	}
}
