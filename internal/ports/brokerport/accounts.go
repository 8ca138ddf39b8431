package brokerport

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
)

// Any broker serves these requests. Only the controller changes passwords.

func (l *Listener) describeQuotas(ctx context.Context, req *kmsg.DescribeClientQuotasRequest) (kmsg.Response, error) {
	return l.accounts.DescribeQuotas(ctx, req)
}

func (l *Listener) alterQuotas(ctx context.Context, req *kmsg.AlterClientQuotasRequest) (kmsg.Response, error) {
	return l.accounts.AlterQuotas(ctx, req)
}

func (l *Listener) describeSCRAM(ctx context.Context, req *kmsg.DescribeUserSCRAMCredentialsRequest) (kmsg.Response, error) {
	return l.accounts.DescribeSCRAM(ctx, req)
}

func (l *Listener) refuseToken(r *wire.Request, req kmsg.Request) {
	r.Reply(apierror.Token(req, r.Principal))
}

func (l *Listener) answerACLs(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return l.authorizer.Answer(ctx, req, func(acl acls.Binding) error {
		return authorizer.CheckPrefixed(acl, humanize.Broker(l.node.ID()), l.node.Options().Version)
	})
}
