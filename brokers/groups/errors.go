package groups

import "github.com/zkcontroller/zkcontroller/kafka"

// The codes of the group protocol, under Kafka's numbers.
const (
	invalidFetchSize         kafka.ErrorCode = 4
	offsetMetadataTooLarge   kafka.ErrorCode = 12
	recordListTooLarge       kafka.ErrorCode = 18
	illegalGeneration        kafka.ErrorCode = 22
	inconsistentProtocol     kafka.ErrorCode = 23
	invalidGroupID           kafka.ErrorCode = 24
	unknownMemberID          kafka.ErrorCode = 25
	invalidSessionTimeout    kafka.ErrorCode = 26
	rebalanceInProgress      kafka.ErrorCode = 27
	invalidCommitOffsetSize  kafka.ErrorCode = 28
	invalidProducerIDMapping kafka.ErrorCode = 49
	nonEmptyGroup            kafka.ErrorCode = 68
	groupIDNotFound          kafka.ErrorCode = 69
	memberIDRequired         kafka.ErrorCode = 79
	groupMaxSizeReached      kafka.ErrorCode = 81
	fencedInstanceID         kafka.ErrorCode = 82
	groupSubscribedToTopic   kafka.ErrorCode = 86
	unstableOffsetCommit     kafka.ErrorCode = 88
)

// groupError maps the result of appending a group record to the client's error code.
func groupError(code kafka.ErrorCode) kafka.ErrorCode {
	switch code {
	case kafka.UnknownTopicOrPartition, kafka.NotEnoughReplicas, kafka.NotEnoughReplicasAfterAppend:
		return kafka.CoordinatorNotAvailable
	case kafka.NotLeaderOrFollower, kafka.KafkaStorageError:
		return kafka.NotCoordinator
	case kafka.RequestTimedOut:
		return rebalanceInProgress
	case kafka.MessageTooLarge, recordListTooLarge, invalidFetchSize:
		return kafka.UnknownServerError
	}
	return code
}

// commitError maps the result of appending offsets to the client's error code. A timeout is passed
// on unchanged, and the client retries.
func commitError(code kafka.ErrorCode) kafka.ErrorCode {
	switch code {
	case kafka.NetworkException:
		return kafka.CoordinatorLoadInProgress
	case kafka.UnknownTopicOrPartition, kafka.NotEnoughReplicas, kafka.NotEnoughReplicasAfterAppend:
		return kafka.CoordinatorNotAvailable
	case kafka.NotLeaderOrFollower, kafka.KafkaStorageError:
		return kafka.NotCoordinator
	case kafka.MessageTooLarge, recordListTooLarge, invalidFetchSize:
		return invalidCommitOffsetSize
	}
	return code
}
