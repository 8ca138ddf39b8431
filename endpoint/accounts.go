package endpoint

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func (e *Endpoint) refuseToken(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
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
	var users []string
	for _, d := range req.Deletions {
		users = append(users, d.Name)
	}
	for _, u := range req.Upsertions {
		users = append(users, u.Name)
	}
	slices.Sort(users)
	resp := req.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	for _, name := range slices.Compact(users) {
		row := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
		row.User, row.ErrorCode, row.ErrorMessage = name, int16(why.Error), message(why)
		resp.Results = append(resp.Results, row)
	}
	return resp, nil
}
