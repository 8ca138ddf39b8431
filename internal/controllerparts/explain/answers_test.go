package explain_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

type errorsByPartition = map[kafka.TopicPartition]kafka.ErrorCode

func partition(number int32) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: "t", Partition: number}
}

func TestRemedyOfARefusalFitsItsCode(t *testing.T) {
	for code, remedy := range map[kafka.ErrorCode]string{
		kafka.ClusterAuthorizationFailed: "--allow-principal 'User:ANONYMOUS'",
		kafka.InconsistentTopicID:        "another topic id",
		kafka.StaleControllerEpoch:       "a newer controller",
		kafka.StaleBrokerEpoch:           "just registered again",
		kafka.KafkaStorageError:          "the broker's log",
	} {
		f := newFixture(t)
		f.Refusal(2, "an UpdateMetadata", code, nil)
		f.expect("an UpdateMetadata refused: broker 2 answers " + code.String() + " … " + remedy + " … brokers=[2]")
	}
}

func TestRefusedPartitionsHaveOneRowForEachCodeThatNothingElseHandles(t *testing.T) {
	f := newFixture(t)
	f.RefusedPartitions(events.LeaderAndISRResponse{Broker: 2, Errors: errorsByPartition{
		partition(6): kafka.InconsistentTopicID,
		partition(5): kafka.InconsistentTopicID,
		partition(4): kafka.InconsistentTopicID,
		partition(3): kafka.StaleBrokerEpoch,
		partition(2): kafka.NoError,
		partition(1): kafka.KafkaStorageError,
		partition(0): kafka.StaleControllerEpoch,
	}})
	f.expect(
		"LeaderAndIsr for t-3 refused: broker 2 answers STALE_BROKER_EPOCH … just registered again",
		"LeaderAndIsr for t-4, t-5, t-6 refused: broker 2 answers INCONSISTENT_TOPIC_ID … path=/brokers/topics/t topic=t",
	)
}

// Brokers give that answer to every leader epoch that they know already.
func TestStaleControllerEpochCountsOnlyForTheFirstEpochOfANewPartition(t *testing.T) {
	answer := func(isNew bool, epoch int32, code kafka.ErrorCode) func(*fixture) {
		p := &control.PartitionState{TopicPartition: partition(0), IsNew: isNew}
		p.LeaderEpoch = epoch
		request := &control.LeaderAndISRRequest{Partitions: []*control.PartitionState{p}}
		return func(f *fixture) {
			f.RefusedPartitions(events.LeaderAndISRResponse{Broker: 2, Request: request, Errors: errorsByPartition{partition(0): code}})
		}
	}
	try(t, func(*fixture) {}, []situation{
		{"first epoch", answer(true, 0, kafka.StaleControllerEpoch), rows("LeaderAndIsr for t-0 refused … knew these new partitions")},
		{"later epoch", answer(true, 1, kafka.StaleControllerEpoch), nil},
		{"not new", answer(false, 0, kafka.StaleControllerEpoch), nil},
		{"another code", answer(true, 0, kafka.KafkaStorageError), nil},
	})
}

func TestFailedDeletionsHaveOneRowThatNamesTheFirst(t *testing.T) {
	f := newFixture(t)
	failed := []statemachine.Replica{{Partition: f.led("t", 0, 2), Broker: 2}, {Partition: f.led("u", 0, 2), Broker: 2}}
	f.FailedDeletions(events.StopReplicaResponse{Broker: 2, Errors: errorsByPartition{
		failed[0].TopicPartition: kafka.StaleControllerEpoch,
		failed[1].TopicPartition: kafka.KafkaStorageError,
	}}, failed)
	f.expect("StopReplica of 2 replicas, such as t-0, refused: broker 2 answers STALE_CONTROLLER_EPOCH … " +
		"a newer controller … topic=t … brokers=[2]")
}
