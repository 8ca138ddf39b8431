package reassignment

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Nobody asks a broker that is not registered, so it is not known to be down.
func TestUnregisteredKeeperDoesNotExcuseASilentOne(t *testing.T) {
	isBroker1 := func(id kafka.BrokerID) bool { return id == 1 }
	registered, down := isBroker1, isBroker1
	if CheckKeepers([]kafka.BrokerID{1, 2}, registered, down) == nil {
		t.Error("the reassignment is allowed")
	}
}
