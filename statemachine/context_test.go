package statemachine_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

type ids = []kafka.BrokerID

// newContext returns a Context in which brokers 0 to 3 are live.
func newContext() *statemachine.Context {
	c := statemachine.NewContext(statemachine.Options{RecoveryState: true, Deletion: true})
	for id := range kafka.BrokerID(4) {
		c.SetBroker(kafka.Broker{ID: id})
	}
	return c
}

// assign adds a partition on brokers 1 and 2 that has no leadership.
func assign(c *statemachine.Context, topic string, number int32) *statemachine.Partition {
	return c.SetAssignment(c.AddTopic(topic), number, kafka.ReplicaAssignment{Replicas: ids{1, 2}})
}

func ledBy(leader kafka.BrokerID, isr ...kafka.BrokerID) kafka.Leadership {
	return kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: leader, ISR: isr}}
}

// Kafka's gauges are in spec/controller.md §8.2. Reassigning, UnderReplicated and Leaderless are ours.
func TestGaugesOfOnePartition(t *testing.T) {
	plain := kafka.ReplicaAssignment{Replicas: ids{1, 2}}
	moving := plain.ReassignTo(ids{3, 2})
	for name, tc := range map[string]struct {
		assignment kafka.ReplicaAssignment
		leadership kafka.Leadership // none if it has no ISR
		want       statemachine.Gauges
	}{
		"healthy":            {plain, ledBy(1, 1, 2), statemachine.Gauges{Partitions: 1}},
		"a follower is out":  {plain, ledBy(1, 1), statemachine.Gauges{Partitions: 1, UnderReplicated: 1}},
		"never had a leader": {plain, kafka.Leadership{}, statemachine.Gauges{Leaderless: 1}},
		"no replicas":        {kafka.ReplicaAssignment{}, ledBy(1, 1), statemachine.Gauges{Partitions: 1}},
		"lost its leader": {plain, ledBy(kafka.NoLeader, 1, 2),
			statemachine.Gauges{Partitions: 1, Leaderless: 1, PreferredReplicaImbalance: 1}},
		"the new first replica is copying": {moving, ledBy(1, 1, 2),
			statemachine.Gauges{Partitions: 1, Reassigning: 1}},
		"the new first replica is in sync": {moving, ledBy(1, 1, 2, 3),
			statemachine.Gauges{Partitions: 1, Reassigning: 1, PreferredReplicaImbalance: 1}},
	} {
		c := newContext()
		p := c.SetAssignment(c.AddTopic("t"), 0, tc.assignment)
		if tc.leadership.ISR != nil {
			p.SetLeadership(tc.leadership)
		}
		tc.want.ActiveBrokers, tc.want.Topics = 4, 1
		if got := c.Gauges(); got != tc.want {
			t.Errorf("%s:\n got %+v\nwant %+v", name, got, tc.want)
		}
	}
}

// As in Kafka, a topic that is being deleted counts neither as offline nor as imbalanced (spec/controller.md §8.2).
func TestGaugesOfADeletion(t *testing.T) {
	c := newContext()
	p := c.SetAssignment(c.AddTopic("t"), 0, kafka.ReplicaAssignment{Replicas: ids{1, 2, 3}})
	p.SetLeadership(ledBy(kafka.NoLeader, 3))
	p.State = statemachine.OfflinePartition
	p.SetReplica(1, statemachine.ReplicaDeletionSuccessful)
	p.SetReplica(2, statemachine.ReplicaDeletionStarted)
	p.SetReplica(3, statemachine.ReplicaDeletionIneligible)
	c.Queue("t")
	c.SetIneligible("t")
	want := statemachine.Gauges{ActiveBrokers: 4, Topics: 1, Partitions: 1,
		TopicsToDelete: 1, ReplicasToDelete: 2, TopicsIneligibleToDelete: 1, ReplicasIneligibleToDelete: 1}
	if got := c.Gauges(); got != want {
		t.Errorf("\n got %+v\nwant %+v", got, want)
	}
	if got := p.ReplicasIn(statemachine.ReplicaDeletionStarted); !slices.Equal(got, ids{2}) {
		t.Errorf("the deletion is under way on %v, want [2]", got)
	}
}

// Kafka marks only queued topics, and none counts as queued while deletion is disabled (spec/controller.md §7.6).
func TestOnlyAQueuedTopicBecomesIneligible(t *testing.T) {
	c := newContext()
	if c.SetIneligible("t") {
		t.Error("a topic was marked before it was queued")
	}
	c.Queue("t")
	if first, second := c.SetIneligible("t"), c.SetIneligible("t"); !first || second {
		t.Errorf("the first mark was a change: %t; the second: %t", first, second)
	}
	c.Deletion = false
	if c.Queued("t") {
		t.Error("a topic is queued although deletion is disabled")
	}
}

// Kafka leaves out a partition without leadership, and sends the recovery state only from 3.2 on (spec/controller.md §6.2).
func TestMetadataEntry(t *testing.T) {
	c := newContext()
	p := assign(c, "t", 0)
	if entry := c.MetadataEntry(p); entry != nil {
		t.Errorf("without leadership, the entry is %+v", entry)
	}
	recovering := ledBy(1, 1)
	recovering.Recovery = kafka.Recovering
	p.SetLeadership(recovering)
	for from32, want := range map[bool]kafka.LeaderRecoveryState{true: kafka.Recovering, false: kafka.Recovered} {
		c.RecoveryState = from32
		if got := c.MetadataEntry(p).Recovery; got != want {
			t.Errorf("RecoveryState=%t: the entry has %v, want %v", from32, got, want)
		}
	}
}

// As in Kafka, the replica is online again once its broker has answered without an error, or has restarted
// (spec/controller.md §7.5).
func TestFailedReplicaRecovers(t *testing.T) {
	c := newContext()
	p := assign(c, "t", 0)
	c.SetReplicaFailed(1, p.TopicPartition, true)
	c.SetReplicaFailed(2, p.TopicPartition, true)
	c.SetReplicaFailed(1, p.TopicPartition, false)
	c.ForgetFailedReplicas(2)
	if offline := c.LeaderAndISREntry(p, ledBy(1, 1), false).Offline; len(offline) > 0 {
		t.Errorf("the replicas on %v are still offline", offline)
	}
}

// Kafka drops the assignment and the leadership of a removed topic, and keeps the states (spec/controller.md §7.1).
func TestRemovedTopicLeavesOnlyItsStates(t *testing.T) {
	c := newContext()
	withState, withReplica, withNothing := assign(c, "t", 0), assign(c, "t", 1), assign(c, "t", 2)
	withState.State = statemachine.OnlinePartition
	withState.SetLeadership(ledBy(1, 1, 2))
	c.SetMoving(withState.TopicPartition, true)
	withReplica.SetReplica(1, statemachine.OnlineReplica)
	withNothing.SetReplica(1, statemachine.ReplicaDeletionSuccessful)
	c.ForgetReplica(statemachine.Replica{Partition: withNothing, Broker: 1})

	c.RemoveTopic("t")
	if c.Topic("t") != nil || c.AnyMoving() {
		t.Errorf("the topic is still known: %t; moving: %v", c.Topic("t") != nil, c.MovingPartitions())
	}
	for p, want := range map[*statemachine.Partition]bool{withState: true, withReplica: true, withNothing: false} {
		if got := c.RecordedPartition(p.TopicPartition) != nil; got != want {
			t.Errorf("%s is remembered: %t, want %t", p.TopicPartition, got, want)
		}
	}

	// The name returns with fewer partitions.
	p := assign(c, "t", 0)
	if n := len(p.Topic.Partitions()); n != 1 || p.HasLeadership {
		t.Errorf("the new topic has %d partitions, and a leadership: %t", n, p.HasLeadership)
	}
}

// A copied topic znode has the id of its original.
func TestRemovalOfATopicKeepsTheIDOfAnother(t *testing.T) {
	c, id := newContext(), kafka.TopicID{1}
	c.SetTopicID(c.AddTopic("old"), id)
	c.SetTopicID(c.AddTopic("copy"), id)
	c.RemoveTopic("old")
	if got := c.TopicByID(id); got != c.Topic("copy") {
		t.Errorf("the id belongs to %+v, want the copy", got)
	}
}

// Any client can send that number.
func TestNegativePartitionIsUnknown(t *testing.T) {
	c := newContext()
	assign(c, "t", 0)
	if p := c.Partition(kafka.TopicPartition{Topic: "t", Partition: -1}); p != nil {
		t.Errorf("found %s", p.TopicPartition)
	}
}

func TestMissingFoldersFollowAnExchange(t *testing.T) {
	c := newContext()
	p := assign(c, "t", 0)
	first, second := statemachine.Replica{Partition: p, Broker: 1}, statemachine.Replica{Partition: p, Broker: 2}
	c.SetFolderMissing(first, true)
	c.MissingFolders() // caches a list of the same length
	c.SetFolderMissing(first, false)
	c.SetFolderMissing(second, true)
	if got := c.MissingFolders(); !slices.Equal(got, []statemachine.Replica{second}) {
		t.Errorf("the folders of %v are missing, want only that on broker 2", got)
	}
}
