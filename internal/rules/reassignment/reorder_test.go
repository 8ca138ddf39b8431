package reassignment

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestReorderingAMoveDeletesNoReplica(t *testing.T) {
	all := []kafka.BrokerID{1, 2, 3, 4}
	move := kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2}}.ReassignTo([]kafka.BrokerID{3, 2})
	for _, id := range move.Replicas {
		next := move.ReassignTo(PutFirst(move, id))
		if next.Replicas[0] != id || len(next.Replicas) != 3 || !next.ReassignTo(move.Target()).Equal(move) {
			t.Errorf("with broker %d first, the assignment is %+v", id, next)
		}
	}
	if !MayReorder(move, all[2:3]) {
		t.Error("only the added broker has to be live")
	}
	if MayReorder(move, all[:2]) {
		t.Error("the controller refuses a target whose added broker is down")
	}
	if abandoned := Abandon(move, all[3:]); MayReorder(abandoned, all) || slices.Contains(PutFirst(abandoned, 2), 4) {
		t.Error("a new target would delete the abandoned replica at once")
	}
}
