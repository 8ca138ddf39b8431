package dispatch

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
)

// A starting broker's backlog begins with all partitions, and another's with only the list of brokers.
func TestBacklogsThatBeginDifferently(t *testing.T) {
	var s bodies
	of := func(parts ...*control.PartitionState) *body { return s.of(&control.Metadata{Partitions: parts}) }
	list, all, later := of(), of(state("a", 0, 1, 1)), of(state("b", 0, 1, 1))
	other := s.merged([]*body{list, later}, nil)
	if starting := s.merged([]*body{all, later}, nil); len(starting.given.Partitions) != 2 || starting == other {
		t.Fatalf("the starting broker gets %d partitions, want 2", len(starting.given.Partitions))
	}
}
