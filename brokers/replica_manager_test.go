package brokers_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A refusal ends a round of shrinks (spec/broker.md §3.1), so the order decides which partitions wait for the next.
// Kafka's order is that of a hash map. Ours is by name, whichever partition has fallen behind first.
func TestRoundOfShrinksIsSorted(t *testing.T) {
	c := batchCase{release: kafka.V2_6IV0, shrinks: true}
	reversed := slices.Clone(batchPartitions)
	slices.Reverse(reversed)
	l := newBatchLeader(t, c, brokers.Options{Version: c.release}, reversed)
	l.trigger()
	l.wantSent(batchPartitions...)
}

// The error says whether the metadata cache has the partition (spec/broker.md §8.6). There is no configuration to wait for.
func TestRequestsForAPartitionThatIsNotHosted(t *testing.T) {
	s := newStepper[brokers.ReadTopicConfigs](t, brokers.Options{Version: kafka.V3_9IV0})
	wantError := func(want kafka.ErrorCode, known ...*control.PartitionState) {
		t.Helper()
		update := &control.UpdateMetadataRequest{Header: fromController, Metadata: &control.Metadata{Partitions: known}}
		s.step(brokers.Control{Request: update, Reply: func(control.Response) {}})
		if got := *s.produce(1); got != want.String() {
			t.Errorf("Produce gets %s, want %s", got, want)
		}
		var got kafka.ErrorCode
		s.step(brokers.ListOffsets{
			Replica: brokers.Consumer,
			Queries: []brokers.OffsetQuery{{Partition: t0, LeaderEpoch: -1, Timestamp: brokers.LatestOffset}},
			Reply:   func(answers []brokers.OffsetAnswer) { got = answers[0].Error },
		})
		if got != want {
			t.Errorf("ListOffsets gets %s, want %s", got, want)
		}
	}
	wantError(kafka.UnknownTopicOrPartition)

	elsewhere := &control.PartitionState{TopicPartition: t0}
	elsewhere.Leader, elsewhere.ISR, elsewhere.Replicas = 2, []kafka.BrokerID{2}, []kafka.BrokerID{2}
	wantError(kafka.NotLeaderOrFollower, elsewhere)
}

// A request with acks=all waits for its topic's min.insync.replicas. A later read must not append its records again.
func TestProduceThatWaitedForAConfigurationIsAppendedOnce(t *testing.T) {
	s := newStepper[brokers.ReadTopicConfigs](t, brokers.Options{Version: kafka.V3_9IV0})
	s.lead(1)
	result := s.produce(1)
	if *result != "waits" {
		t.Fatalf("without the configuration: %s", *result)
	}
	s.step(s.performHeld())
	s.create(kafka.TopicPartition{Topic: "u"}, 1)
	s.step(s.performHeld())
	if log := s.partition().Log; *result != "NONE" || log.End != 1 || log.HighWatermark != 1 {
		t.Errorf("the result is %s, the log ends at %d, and the high watermark is %d; want NONE, 1 and 1", *result, log.End, log.HighWatermark)
	}
}
