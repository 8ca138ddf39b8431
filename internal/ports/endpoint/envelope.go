package endpoint

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// answerForwarded answers a request that a broker in migration mode sent in an Envelope
// (spec/control-plane.md §4.4). It never relays the request, since the broker would send it back.
func (e *Endpoint) answerForwarded(ctx context.Context, a api, req kmsg.Request) (kmsg.Response, error) {
	c, err := e.describe(ctx, nil)
	if err != nil {
		return nil, err
	}
	if c.Controller != e.id { // the broker retries with the next controller
		return &kmsg.EnvelopeResponse{ErrorCode: int16(kafka.NotController)}, nil
	}
	// Brokers leave the authorization of forwarded requests to the controller.
	denied, err := e.mayAlterCluster(ctx)
	switch {
	case err != nil:
		return nil, err
	case denied.Error == kafka.RequestTimedOut:
		return nil, errNoBroker // the broker retries after a disconnect
	case denied.Error != kafka.NoError:
		e.log.WithField("request", a.key.Name()).
			Warn("refused a forwarded request: anonymous clients may not alter the cluster; give the controller the brokers' authorizer.class.name")
		return &kmsg.EnvelopeResponse{ErrorCode: int16(denied.Error)}, nil
	case e.authorizer == nil && (a.key == kmsg.CreateACLs || a.key == kmsg.DeleteACLs):
		return apierror.ACLs(req, apierror.Row(apierror.NoAuthorizer.Error,
			"brokers in migration mode leave ACLs to the controller, which has no authorizer; give the controller the brokers' authorizer.class.name")), nil
	}
	return a.handle(e, ctx, req)
}
