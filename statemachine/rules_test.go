package statemachine_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Kafka writes no ISR for an illegal transition, without a cached leadership, or over the state of a newer controller
// (spec/controller.md §5.1, §5.3, §5.4).
func TestLeaveISRWritesOnlyWhereKafkaWould(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*statemachine.Partition)
		writes bool
	}{
		"an online replica":  {func(*statemachine.Partition) {}, true},
		"a deleted replica":  {func(p *statemachine.Partition) { p.SetReplica(2, statemachine.ReplicaDeletionSuccessful) }, false},
		"no leadership":      {func(p *statemachine.Partition) { p.HasLeadership = false }, false},
		"a newer controller": {func(p *statemachine.Partition) { p.ControllerEpoch = 9 }, false},
	} {
		state, both := statemachine.NewContext(statemachine.Options{RecoveryState: true, Deletion: true}), []kafka.BrokerID{1, 2}
		p := state.SetAssignment(state.AddTopic("t"), 0, kafka.ReplicaAssignment{Replicas: both})
		p.SetLeadership(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, ISR: both}})
		p.SetReplica(2, statemachine.OnlineReplica)
		c.change(p)
		if _, writes := statemachine.LeaveISR(state, []statemachine.Replica{{Partition: p, Broker: 2}}); writes != c.writes {
			t.Errorf("%s: writes is %t", name, writes)
		}
	}
}

// A topic znode that was written by hand may give a partition no replicas. Kafka throws an exception for its preferred
// replica. We leave that partition alone.
func TestPartitionWithoutReplicasHasNoPreferredLeader(t *testing.T) {
	state := statemachine.NewContext(statemachine.Options{RecoveryState: true, Deletion: true})
	p := state.SetAssignment(state.AddTopic("t"), 0, kafka.ReplicaAssignment{})
	p.SetLeadership(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1}})
	if code, _ := statemachine.CheckElection(state, p, p.TopicPartition, statemachine.PreferredElection); code != kafka.ElectionNotNeeded {
		t.Errorf("an election gets %s", code)
	}
	if got := statemachine.Imbalances(state, 0); len(got) > 0 {
		t.Errorf("the imbalances are %+v", got)
	}
}
