package brokerport

import (
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Error codes that only a broker returns.
const (
	transactionalIDAuthorizationFailed kafka.ErrorCode = 53
	fetchSessionIDNotFound             kafka.ErrorCode = 70
	invalidFetchSessionEpoch           kafka.ErrorCode = 71
	fetchSessionTopicIDError           kafka.ErrorCode = 106
)
