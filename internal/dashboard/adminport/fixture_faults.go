package adminport

import (
	"context"
	"net/http"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/fixture"
)

func (f testCluster) fault(r *http.Request) (any, error) {
	body, err := readObject(r)
	if err != nil {
		return nil, err
	}
	if op, _ := body.fields["op"].(string); requestfault.IsOp(op) {
		return f.requestFault(body)
	} else if cluster.IsChangeOp(op) {
		return f.change(r.Context(), body)
	}
	var req brokers.FaultRequest
	if err := body.decode(&req); err != nil {
		return nil, err
	}
	resp, err := f.within(fixture.Timeout).Fault(r.Context(), req, body.has)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), fixture.Timeout)
	defer cancel()
	return withFaults(ctx, resp, f.Faults())
}

func (f testCluster) activeFaults(r *http.Request) (any, error) { return f.Faults().List(r.Context()) }

// requestFault sets or clears a fault on clients' requests, which takes effect at once.
func (f testCluster) requestFault(body object) (any, error) {
	var req requestfault.Request
	if err := body.decode(&req); err != nil {
		return nil, err
	}
	if err := f.within(fixture.Timeout).CheckRequestFault(req, body.has("topic")); err != nil {
		return nil, err
	}
	set, err := cluster.RequestFaultsOf(f.Cluster).Apply(req)
	if err != nil {
		return nil, refusal{err, http.StatusBadRequest}
	}
	return requestfault.Response{Op: req.Op, Broker: req.Broker, Message: set.String(), Warning: set.Warning()}, nil
}
