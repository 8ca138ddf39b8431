package brokerport_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A broker outside migration mode refuses what a KRaft controller sends, and
// stays as it was.
func TestRequestsOfAKRaftController(t *testing.T) {
	s := newSite(t, brokerport.Settings{}, "3.9")
	s.host(t, topic{name: "orders", n: 1})
	tp := kafka.TopicPartition{Topic: "orders"}
	h := control.Header{ControllerID: 3000, ControllerEpoch: 8, BrokerEpoch: kafka.NoBrokerEpoch, KRaft: true}
	away := &control.PartitionState{TopicPartition: tp,
		Leadership:        kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 2, LeaderEpoch: 5, ISR: []kafka.BrokerID{2}}, ControllerEpoch: 8},
		ReplicaAssignment: kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{2, 1}}}
	for _, r := range []control.Request{
		&control.UpdateMetadataRequest{Header: h, Metadata: &control.Metadata{Partitions: []*control.PartitionState{away}}},
		&control.LeaderAndISRRequest{Header: h, Partitions: []*control.PartitionState{away}},
		&control.StopReplicaRequest{Header: h, Partitions: []control.StopPartition{{TopicPartition: tp, LeaderEpoch: 5, Delete: true}}},
	} {
		version := map[control.Kind]int16{control.LeaderAndISRKey: 7, control.UpdateMetadataKey: 8, control.StopReplicaKey: 4}[r.Kind()]
		resp, err := s.wire.Control(t.Context(), r, version, nil)
		if err != nil || resp.Error != kafka.UnknownServerError {
			t.Errorf("%s: %v, %v", r.Kind(), resp, err)
		}
	}
	if m := s.Metadata().Topic("orders"); m == nil || m.Partitions[0].Leader != 1 {
		t.Errorf("the metadata changed: %+v", m)
	}
	// An older controller on ZooKeeper is still obeyed: the epoch was not taken over.
	s.host(t, topic{name: "more", n: 1})
}
