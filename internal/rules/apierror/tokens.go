package apierror

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Token answers a request about delegation tokens as a broker without a token secret does.
// principal is empty for an unauthenticated client. It returns nil for any other request.
func Token(req kmsg.Request, principal string) kmsg.Response {
	code := int16(DelegationTokenAuthDisabled)
	if principal == "" {
		code, principal = int16(DelegationTokenRequestNotAllowed), "User:ANONYMOUS"
	}
	resp := req.ResponseKind()
	switch resp := resp.(type) {
	case *kmsg.CreateDelegationTokenResponse:
		resp.ErrorCode, resp.ExpiryTimestamp = code, -1
		resp.IssueTimestamp, resp.MaxTimestamp = -1, -1
		resp.PrincipalType, resp.PrincipalName, _ = strings.Cut(principal, ":")
		resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = resp.PrincipalType, resp.PrincipalName
	case *kmsg.RenewDelegationTokenResponse:
		resp.ErrorCode, resp.ExpiryTimestamp = code, -1
	case *kmsg.ExpireDelegationTokenResponse:
		resp.ErrorCode, resp.ExpiryTimestamp = code, -1
	case *kmsg.DescribeDelegationTokenResponse:
		resp.ErrorCode = code
	default:
		return nil
	}
	return resp
}
