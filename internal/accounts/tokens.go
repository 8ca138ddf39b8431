package accounts

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// tokenNotAllowed is Kafka's answer to unauthenticated token requests. Listeners here never authenticate.
const tokenNotAllowed kafka.ErrorCode = 64

// RefuseToken answers a request about delegation tokens. It returns nil for any other request.
func (*Accounts) RefuseToken(req kmsg.Request) kmsg.Response {
	resp := req.ResponseKind()
	switch resp := resp.(type) {
	case *kmsg.CreateDelegationTokenResponse:
		resp.ErrorCode, resp.ExpiryTimestamp = int16(tokenNotAllowed), -1
		resp.IssueTimestamp, resp.MaxTimestamp = -1, -1
		resp.PrincipalType, resp.PrincipalName = "User", "ANONYMOUS"
		resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = resp.PrincipalType, resp.PrincipalName
	case *kmsg.RenewDelegationTokenResponse:
		resp.ErrorCode, resp.ExpiryTimestamp = int16(tokenNotAllowed), -1
	case *kmsg.ExpireDelegationTokenResponse:
		resp.ErrorCode, resp.ExpiryTimestamp = int16(tokenNotAllowed), -1
	case *kmsg.DescribeDelegationTokenResponse:
		resp.ErrorCode = int16(tokenNotAllowed)
	default:
		return nil
	}
	return resp
}
