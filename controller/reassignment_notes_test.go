package controller

import (
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestLargestNoteFitsAZnode(t *testing.T) {
	note := &deletionNote{czxid: math.MaxInt64, id: kafka.TopicID{1}, noted: time.UnixMilli(1 << 41), replicas: map[kafka.PartitionReplica]*owedDeletion{}}
	for n := range int32(maxNoted) {
		r := kafka.PartitionReplica{TopicPartition: kafka.TopicPartition{Topic: "t", Partition: 100_000 + n}, Broker: kafka.BrokerID(math.MaxInt32 - n%1000)}
		note.replicas[r] = &owedDeletion{leaderEpoch: math.MaxInt32}
	}
	data := note.encode()
	if len(data) > 1_000_000 {
		t.Errorf("it has %d bytes", len(data))
	}
	read := &deletionNote{replicas: map[kafka.PartitionReplica]*owedDeletion{}}
	if err := read.decode("t", data); err != nil || !reflect.DeepEqual(read, note) {
		t.Errorf("it is read back differently: %v", err)
	}
}
