package adminport

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (f fixture) fault(r *http.Request) (any, error) {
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
	if err := f.dev.CheckFault(req, body.has); err != nil {
		return nil, refusal{err, http.StatusBadRequest}
	}
	if err := f.checkTargets(req); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), fixtureTimeout)
	defer cancel()
	apply := f.apply
	if req.Op == "restart" {
		apply = f.restart
	}
	resp, err := apply(ctx, req)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, refuse(http.StatusGatewayTimeout, "broker %d: %s: the cluster has not finished reacting after %v; the fault may still take effect", req.Broker, req.Op, fixtureTimeout)
	}
	if err != nil {
		return nil, err
	}
	return withFaults(ctx, resp, f.Faults())
}

func (f fixture) activeFaults(r *http.Request) (any, error) { return f.Faults().List(r.Context()) }

// requestFault sets or clears a fault on clients' requests, which takes effect at once.
func (f fixture) requestFault(body object) (any, error) {
	var req requestfault.Request
	if err := body.decode(&req); err != nil {
		return nil, err
	}
	if req.Broker != nil {
		if err := f.CheckBrokers(*req.Broker); err != nil {
			return nil, err
		}
	}
	if req.NeedsTopic() || body.has("topic") && req.Topic == "" { // an empty name would mean all topics
		if _, err := f.Partitions(req.Topic); err != nil {
			return nil, fmt.Errorf("%w, or set new_topic if a client is going to create it", err)
		}
	}
	set, err := cluster.RequestFaultsOf(f.Cluster).Apply(req)
	if err != nil {
		return nil, refusal{err, http.StatusBadRequest}
	}
	return requestfault.Response{Op: req.Op, Broker: req.Broker, Message: set.String(), Warning: set.Warning()}, nil
}

// apply applies a fault, and waits until the cluster has reacted.
func (f fixture) apply(ctx context.Context, r brokers.FaultRequest) (brokers.FaultResponse, error) {
	session := f.SessionOf(r.Broker)
	resp, err := f.Fault(ctx, r)
	switch {
	case resp.Error != "":
		return resp, refuse(http.StatusConflict, "%s", resp.Error)
	case err != nil || r.Op == "status":
		return resp, err
	}
	return resp, f.AwaitReaction(ctx, r, session)
}

// restart stops a broker unless it is down, and starts it.
func (f fixture) restart(ctx context.Context, r brokers.FaultRequest) (brokers.FaultResponse, error) {
	state, err := f.Snapshot(ctx, r.Broker)
	if err == nil && state.Phase != "down" {
		_, err = f.apply(ctx, brokers.FaultRequest{Broker: r.Broker, Op: "stop"})
	}
	if err == nil {
		_, err = f.apply(ctx, brokers.FaultRequest{Broker: r.Broker, Op: "start"})
	}
	return brokers.FaultResponse{Broker: r.Broker, Op: r.Op}, err
}

// checkTargets refuses a fault that names a broker or a partition that does not exist.
func (f fixture) checkTargets(r brokers.FaultRequest) error {
	err := f.CheckFaultBrokers(r)
	if err == nil {
		_, err = f.existing(r.Partitions)
	}
	return err
}

// existing parses names that have been checked, and refuses a partition that does not exist.
func (f fixture) existing(names []string) (tps []kafka.TopicPartition, err error) {
	for _, name := range names {
		tp, _ := kafka.ParseTopicPartition(name)
		if _, err := f.Replicas(tp); err != nil {
			return nil, err
		}
		tps = append(tps, tp)
	}
	return tps, nil
}
