package adminport

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (f fixture) fault(r *http.Request) (any, error) {
	var req brokers.FaultRequest
	given, err := decodeBody(r, &req)
	if err != nil {
		return nil, err
	}
	if err := f.dev.CheckFault(req, given); err != nil {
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
	return faultJSON(resp), err
}

// apply applies a fault, and waits until the cluster has reacted.
func (f fixture) apply(ctx context.Context, r brokers.FaultRequest) (brokers.FaultResponse, error) {
	session := f.SessionOf(r.Broker)
	resp, err := f.Apply(ctx, r)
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
	ids := []kafka.BrokerID{r.Broker}
	if r.Follower != nil {
		ids = append(ids, *r.Follower)
	}
	if r.Peer != nil && *r.Peer != f.ControllerPeer() {
		ids = append(ids, *r.Peer)
	}
	if err := f.checkBrokers(ids...); err != nil {
		return err
	}
	for _, name := range r.Partitions {
		tp, _ := kafka.ParseTopicPartition(name) // CheckFault has accepted it
		if _, err := f.replicas(tp); err != nil {
			return err
		}
	}
	return nil
}

func (f fixture) checkBrokers(ids ...kafka.BrokerID) error {
	all := f.BrokerIDs()
	for _, id := range ids {
		if !slices.Contains(all, id) {
			return refuse(http.StatusNotFound, "broker %d does not exist; the cluster has %s", id, humanize.Brokers(all))
		}
	}
	return nil
}
