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

// consumerError maps the result of an append to the error code for a member of the consumer protocol.
func consumerError(code kafka.ErrorCode) kafka.ErrorCode {
	if code == kafka.RequestTimedOut {
		return kafka.CoordinatorNotAvailable
	}
	return groupError(code)
}

// commitError is the function of that name, but the members of the consumer protocol never see a timeout.
func (g *group) commitError(code kafka.ErrorCode) kafka.ErrorCode {
	if g.consumer != nil && code == kafka.RequestTimedOut {
		return consumerError(code)
	}
	return commitError(code)
}
