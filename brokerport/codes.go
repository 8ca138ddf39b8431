package brokerport

import (
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Codes that only a broker's port answers.
const (
	// transactionalIDAuthorizationFailed is the one code of InitProducerId that
	// ends every client's attempts.
	transactionalIDAuthorizationFailed kafka.ErrorCode = 53
	securityDisabled                   kafka.ErrorCode = 54
	fetchSessionIDNotFound             kafka.ErrorCode = 70
	invalidFetchSessionEpoch           kafka.ErrorCode = 71
	fetchSessionTopicIDError           kafka.ErrorCode = 106
)
