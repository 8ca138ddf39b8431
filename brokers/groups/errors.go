package groups

import (
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// groupError maps the result of appending a group record to the client's error code.
func groupError(code kafka.ErrorCode) kafka.ErrorCode {
	switch code {
	case kafka.UnknownTopicOrPartition, kafka.NotEnoughReplicas, kafka.NotEnoughReplicasAfterAppend:
		return kafka.CoordinatorNotAvailable
	case kafka.NotLeaderOrFollower, kafka.KafkaStorageError:
		return kafka.NotCoordinator
	case kafka.RequestTimedOut:
		return apierror.RebalanceInProgress
	case kafka.MessageTooLarge, apierror.RecordListTooLarge, apierror.InvalidFetchSize:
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
	case kafka.MessageTooLarge, apierror.RecordListTooLarge, apierror.InvalidFetchSize:
		return apierror.InvalidCommitOffsetSize
	}
	return code
}
