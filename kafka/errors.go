package kafka

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ErrorCode is an error code of Kafka's protocol. It implements error.
type ErrorCode int16

// The codes that this project uses. String and ParseErrorCode know all of Kafka's codes.
const (
	UnknownServerError           ErrorCode = -1
	NoError                      ErrorCode = 0
	OffsetOutOfRange             ErrorCode = 1
	CorruptMessage               ErrorCode = 2
	UnknownTopicOrPartition      ErrorCode = 3
	LeaderNotAvailable           ErrorCode = 5
	NotLeaderOrFollower          ErrorCode = 6
	RequestTimedOut              ErrorCode = 7
	BrokerNotAvailable           ErrorCode = 8
	ReplicaNotAvailable          ErrorCode = 9
	MessageTooLarge              ErrorCode = 10
	StaleControllerEpoch         ErrorCode = 11
	NetworkException             ErrorCode = 13
	CoordinatorLoadInProgress    ErrorCode = 14
	CoordinatorNotAvailable      ErrorCode = 15
	NotCoordinator               ErrorCode = 16
	InvalidTopicException        ErrorCode = 17
	NotEnoughReplicas            ErrorCode = 19
	NotEnoughReplicasAfterAppend ErrorCode = 20
	InvalidRequiredAcks          ErrorCode = 21
	TopicAuthorizationFailed     ErrorCode = 29
	ClusterAuthorizationFailed   ErrorCode = 31
	InvalidTimestamp             ErrorCode = 32
	UnsupportedVersion           ErrorCode = 35
	TopicAlreadyExists           ErrorCode = 36
	InvalidPartitions            ErrorCode = 37
	InvalidReplicationFactor     ErrorCode = 38
	InvalidReplicaAssignment     ErrorCode = 39
	InvalidConfig                ErrorCode = 40
	NotController                ErrorCode = 41
	InvalidRequest               ErrorCode = 42
	PolicyViolation              ErrorCode = 44
	OutOfOrderSequenceNumber     ErrorCode = 45
	InvalidProducerEpoch         ErrorCode = 47
	InvalidTxnState              ErrorCode = 48
	TransactionCoordinatorFenced ErrorCode = 52
	OperationNotAttempted        ErrorCode = 55
	KafkaStorageError            ErrorCode = 56
	LogDirNotFound               ErrorCode = 57
	ReassignmentInProgress       ErrorCode = 60
	ListenerNotFound             ErrorCode = 72
	TopicDeletionDisabled        ErrorCode = 73
	FencedLeaderEpoch            ErrorCode = 74
	UnknownLeaderEpoch           ErrorCode = 75
	UnsupportedCompressionType   ErrorCode = 76
	StaleBrokerEpoch             ErrorCode = 77
	OffsetNotAvailable           ErrorCode = 78
	PreferredLeaderNotAvailable  ErrorCode = 80
	EligibleLeadersNotAvailable  ErrorCode = 83
	ElectionNotNeeded            ErrorCode = 84
	NoReassignmentInProgress     ErrorCode = 85
	InvalidRecord                ErrorCode = 87
	InvalidUpdateVersion         ErrorCode = 95
	FeatureUpdateFailed          ErrorCode = 96
	UnknownTopicID               ErrorCode = 100
	BrokerIDNotRegistered        ErrorCode = 102
	InconsistentTopicID          ErrorCode = 103
	IneligibleReplica            ErrorCode = 107
	NewLeaderElected             ErrorCode = 108
	MismatchedEndpointType       ErrorCode = 114
)

// lastErrorCode is above any code that a release of Kafka has.
const lastErrorCode ErrorCode = 255

// name returns Kafka's name of the code, or "".
func (e ErrorCode) name() string {
	switch e {
	case NoError:
		return "NONE"
	case NotLeaderOrFollower: // the library has the name from before 2.6
		return "NOT_LEADER_OR_FOLLOWER"
	}
	if known := kerr.TypedErrorForCode(int16(e)); known.Code == int16(e) {
		return known.Message
	}
	return "" // the library answers UNKNOWN_SERVER_ERROR
}

// String returns Kafka's name of the code, as its newest releases have it.
func (e ErrorCode) String() string {
	if name := e.name(); name != "" {
		return name
	}
	return "ErrorCode(" + strconv.Itoa(int(e)) + ")"
}

// ParseErrorCode returns the code with the given name, ignoring case, or an error if there is none.
func ParseErrorCode(name string) (ErrorCode, error) {
	for e := UnknownServerError; e < lastErrorCode && name != ""; e++ {
		if strings.EqualFold(e.name(), name) {
			return e, nil
		}
	}
	return 0, fmt.Errorf("%q is not one of Kafka's error codes, such as KAFKA_STORAGE_ERROR", name)
}

// Error returns the same as String.
func (e ErrorCode) Error() string { return e.String() }
