package decide_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Kafka does not count a broker as live unless it supports every finalized level (spec/controller.md §7.16).
func TestIncompatibility(t *testing.T) {
	b := kafka.Broker{Features: map[string]kafka.VersionRange{"known": {Min: 2, Max: 3}}}
	for _, c := range []struct {
		feature    string
		level      int16
		compatible bool
	}{
		{"known", 1, false},
		{"known", 2, true},
		{"known", 3, true},
		{"known", 4, false},
		{"unknown", 0, false},
	} {
		if why := decide.Incompatibility(map[string]int16{c.feature: c.level}, b); (why == "") != c.compatible {
			t.Errorf("%+v: got %q", c, why)
		}
	}
}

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

// A request that names a partition twice conflicts with no other. An empty prefix would make the controller spin.
func TestDisjointAllowsARepeatedRow(t *testing.T) {
	twice := events.AlterPartition{Partitions: []events.AlterPartitionRow{{Topic: "a"}, {Topic: "a"}}}
	other := events.AlterPartition{Partitions: []events.AlterPartitionRow{{Topic: "b"}}}
	if n := decide.Disjoint([]events.AlterPartition{twice, other}); n != 2 {
		t.Errorf("got %d, want 2", n)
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
