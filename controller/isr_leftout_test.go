package controller_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// proposeFullISRs lets broker 1 propose the ISR [1,2,3] in one request, as a leader of Kafka 2.8 does. It returns the
// error of each partition.
func (s simulated) proposeFullISRs(partitions ...kafka.TopicPartition) (codes []kafka.ErrorCode) {
	s.t.Helper()
	request := events.AlterPartition{Broker: 1, BrokerEpoch: s.Brokers[1].Epoch,
		Reply: func(_ kafka.ErrorCode, rows []events.AlterPartitionResult) {
			for _, row := range rows {
				codes = append(codes, row.Error)
			}
		}}
	for _, tp := range partitions {
		known, _ := s.Leadership(tp)
		request.Partitions = append(request.Partitions, events.AlterPartitionRow{Topic: tp.Topic, Partition: tp.Partition,
			LeaderEpoch: known.LeaderEpoch, ZKVersion: known.ZKVersion, ISR: []kafka.BrokerID{1, 2, 3}})
	}
	s.Active().Put(request)
	s.must(s.Settle())
	return codes
}

// ZooKeeper refuses the new epoch of the first partition, but the second one gets its own. After a success for that
// one, the leader could propose again before its LeaderAndIsr, and so lose a later proposal (KAFKA-12686).
func TestRefusedEpochLeavesOtherRowsFenced(t *testing.T) {
	s := newSimulated(t, controller.Options{})
	s.Kill(3)
	s.must(s.Stabilize())
	s.Active().Store.Inject(sim.Fault{Op: "set", Path: zkpaths.PartitionStatePath(gone0), Code: zkpaths.NoAuth, Times: -1})
	got := s.proposeFullISRs(gone0, kept0)
	if want := []kafka.ErrorCode{kafka.NoError, kafka.FencedLeaderEpoch}; !slices.Equal(got, want) {
		t.Errorf("the answers are %v, want %v", got, want)
	}
}

// The leader refuses fetches with the old epoch. So a replica that a reassignment adds needs the new epoch too, or it
// never catches up.
func TestAddingReplicaGetsTheFencingEpoch(t *testing.T) {
	s := newSimulated(t, controller.Options{})
	s.must(s.Start(4, nil))
	s.Kill(3)
	s.Lagging[4] = true
	s.reassignGone(1, 2, 4)
	if got := s.proposeFullISRs(gone0); !slices.Equal(got, []kafka.ErrorCode{kafka.FencedLeaderEpoch}) {
		t.Fatalf("the answer is %v, want a new leader epoch", got)
	}
	s.Lagging[4] = false
	s.must(s.Stabilize())
	if moving := s.Active().Controller().State().MovingPartitions(); len(moving) > 0 {
		t.Errorf("the reassignment has not ended: %v", s.CheckAtRest())
	}
}
