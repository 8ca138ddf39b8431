package infer

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The causes themselves are tested through the transaction logs of package txnlog.

type ids = []kafka.BrokerID

var t0 = kafka.TopicPartition{Topic: "t"}

func recalling() *Cluster {
	c := New()
	c.Recall = func(kafka.TopicPartition) (kafka.ReplicaAssignment, *kafka.Leadership, Stamp) {
		return kafka.ReplicaAssignment{Replicas: ids{1, 2}}, &kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, ISR: ids{1}}}, Stamp{Zxid: 5}
	}
	return c
}

func TestUncleanOnlyIfNoSkippedVersionExplainsIt(t *testing.T) {
	for _, c := range []struct {
		epoch, version int32
		want           bool
	}{{1, 1, true}, {2, 2, true}, {1, 2, false}} {
		d, _ := recalling().DecideState(t0, kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 2, ISR: ids{2}, LeaderEpoch: c.epoch, ZKVersion: c.version}}, Write{Op: Set})
		if d.Unclean != c.want || d.Before.Leader != 1 {
			t.Errorf("%+v: got %+v", c, d)
		}
	}
}

func TestForgetKeepsWhatCannotBeRecalled(t *testing.T) {
	c, exists := recalling(), func(kafka.TopicPartition) bool { return true }
	assign := func(replicas ...kafka.BrokerID) int {
		c.ApplyTopic(Write{Op: Set, Path: zkpaths.TopicPath("t"), At: Stamp{Zxid: 6}},
			zkpaths.Topic{Partitions: []zkpaths.PartitionAssignment{{ReplicaAssignment: kafka.ReplicaAssignment{Replicas: replicas}}}})
		c.Forget(exists)
		return len(c.partitions)
	}
	if assign(1, 2) != 0 || assign(1, 3) != 1 {
		t.Error("want only a partition with a pending move kept")
	}
	if c.Forget(func(kafka.TopicPartition) bool { return false }); len(c.partitions) != 0 {
		t.Error("a deleted partition was kept")
	}
}

func TestISROfAnOfflinePartitionWrittenByHand(t *testing.T) {
	state := func(leader kafka.BrokerID, epoch, version int32, isr ...kafka.BrokerID) kafka.Leadership {
		return kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: leader, ISR: isr, LeaderEpoch: epoch, ZKVersion: version}}
	}
	c := recalling()
	c.ApplyState(t0, new(state(kafka.NoLeader, 1, 1, 1)), Stamp{Zxid: 6})
	if _, why := c.DecideState(t0, state(kafka.NoLeader, 1, 2, 2), Write{Op: Set}); why.Text != "the state of an offline partition was edited" {
		t.Errorf("the write is blamed on %+v", why)
	}
	if d, _ := c.DecideState(t0, state(2, 2, 3, 2), Write{Op: Set}); !d.Unclean {
		t.Error("the election is clean if the write was missed")
	}
	if d, _ := c.DecideState(t0, state(2, 3, 4, 2), Write{Op: Set}); d.Unclean {
		t.Error("the election is unclean, although broker 1 may have led in between")
	}
}
