package apierror

import "github.com/zkcontroller/zkcontroller/kafka"

// The error codes that package kafka does not export, by number and under Kafka's names. A code
// that neither package has yet is added here; a test fails if its number stands anywhere else.
const (
	InvalidFetchSize                   kafka.ErrorCode = 4
	OffsetMetadataTooLarge             kafka.ErrorCode = 12
	RecordListTooLarge                 kafka.ErrorCode = 18
	IllegalGeneration                  kafka.ErrorCode = 22
	InconsistentGroupProtocol          kafka.ErrorCode = 23
	InvalidGroupID                     kafka.ErrorCode = 24
	UnknownMemberID                    kafka.ErrorCode = 25
	InvalidSessionTimeout              kafka.ErrorCode = 26
	RebalanceInProgress                kafka.ErrorCode = 27
	InvalidCommitOffsetSize            kafka.ErrorCode = 28
	GroupAuthorizationFailed           kafka.ErrorCode = 30
	UnsupportedSASLMechanism           kafka.ErrorCode = 33
	IllegalSASLState                   kafka.ErrorCode = 34
	UnsupportedForMessageFormat        kafka.ErrorCode = 43
	InvalidProducerIDMapping           kafka.ErrorCode = 49
	InvalidTransactionTimeout          kafka.ErrorCode = 50
	ConcurrentTransactions             kafka.ErrorCode = 51
	TransactionalIDAuthorizationFailed kafka.ErrorCode = 53
	SecurityDisabled                   kafka.ErrorCode = 54
	SASLAuthenticationFailed           kafka.ErrorCode = 58
	DelegationTokenAuthDisabled        kafka.ErrorCode = 61
	DelegationTokenRequestNotAllowed   kafka.ErrorCode = 64
	DelegationTokenAuthorizationFailed kafka.ErrorCode = 65
	NonEmptyGroup                      kafka.ErrorCode = 68
	GroupIDNotFound                    kafka.ErrorCode = 69
	FetchSessionIDNotFound             kafka.ErrorCode = 70
	InvalidFetchSessionEpoch           kafka.ErrorCode = 71
	MemberIDRequired                   kafka.ErrorCode = 79
	GroupMaxSizeReached                kafka.ErrorCode = 81
	FencedInstanceID                   kafka.ErrorCode = 82
	GroupSubscribedToTopic             kafka.ErrorCode = 86
	UnstableOffsetCommit               kafka.ErrorCode = 88
	ThrottlingQuotaExceeded            kafka.ErrorCode = 89
	ProducerFenced                     kafka.ErrorCode = 90
	ResourceNotFound                   kafka.ErrorCode = 91
	DuplicateResource                  kafka.ErrorCode = 92
	UnacceptableCredential             kafka.ErrorCode = 93
	PrincipalDeserializationFailure    kafka.ErrorCode = 97
	DuplicateBrokerRegistration        kafka.ErrorCode = 101
	InconsistentClusterID              kafka.ErrorCode = 104
	TransactionalIDNotFound            kafka.ErrorCode = 105
	FetchSessionTopicIDError           kafka.ErrorCode = 106
	FencedMemberEpoch                  kafka.ErrorCode = 110
	UnreleasedInstanceID               kafka.ErrorCode = 111
	UnsupportedAssignor                kafka.ErrorCode = 112
	StaleMemberEpoch                   kafka.ErrorCode = 113
	InvalidRegistration                kafka.ErrorCode = 119
	TransactionAbortable               kafka.ErrorCode = 120
	InvalidRegularExpression           kafka.ErrorCode = 128
)
