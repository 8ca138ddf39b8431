package accounts

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
)

// RefuseToken answers an unauthenticated request about delegation tokens. It returns nil for
// any other request.
func (*Accounts) RefuseToken(req kmsg.Request) kmsg.Response { return apierror.Token(req, "") }
