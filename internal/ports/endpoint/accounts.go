package endpoint

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (e *Endpoint) refuseToken(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if r, ok := ctx.Value(originKey{}).(*wire.Request); ok && r.Principal != "" {
		return apierror.Token(req, r.Principal), nil
	}
	return e.accounts.RefuseToken(req), nil
}

func (e *Endpoint) describeQuotas(ctx context.Context, req *kmsg.DescribeClientQuotasRequest) (kmsg.Response, error) {
	return e.accounts.DescribeQuotas(ctx, req)
}

func (e *Endpoint) alterQuotas(ctx context.Context, req *kmsg.AlterClientQuotasRequest) (kmsg.Response, error) {
	return e.accounts.AlterQuotas(ctx, req)
}

func (e *Endpoint) describeSCRAM(ctx context.Context, req *kmsg.DescribeUserSCRAMCredentialsRequest) (kmsg.Response, error) {
	return e.accounts.DescribeSCRAM(ctx, req)
}

// alterSCRAM changes passwords. As in Kafka, only the controller does so.
func (e *Endpoint) alterSCRAM(ctx context.Context, req *kmsg.AlterUserSCRAMCredentialsRequest) (kmsg.Response, error) {
	c, err := e.describe(ctx, nil)
	if err != nil {
		return nil, err
	}
	why := notController
	if c.Controller == e.id && e.accounts != nil {
		// A password grants access to the brokers' other listeners, so their ACLs must apply here.
		if why, err = e.mayAlterCluster(ctx); err != nil {
			return nil, err
		}
	}
	if why.Error == kafka.NoError {
		return e.accounts.AlterSCRAM(ctx, req)
	}
	return apierror.All(req, why), nil
}
