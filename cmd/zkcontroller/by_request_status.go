package main

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func (a byRequest) checkHealth(ctx context.Context, broker kafka.BrokerID) error {
	if resp, err := a.nodes(ctx); err != nil || resp.ControllerID < 0 {
		return cmp.Or(err, errNoController)
	}
	return checkRegistered(ctx, a, broker)
}

// status leaves out what only ZooKeeper has: epochs and pending znodes.
func (a byRequest) status(ctx context.Context) (*status, error) {
	resp, err := a.nodes(ctx)
	if err != nil {
		return nil, err
	}
	s := newStatus()
	if resp.ControllerID >= 0 {
		s.Controller = &statusController{ID: kafka.BrokerID(resp.ControllerID)}
	}
	for _, b := range resp.Brokers {
		s.Brokers = append(s.Brokers, statusBroker{ID: kafka.BrokerID(b.NodeID), Epoch: -1, Rack: rackOf(b).Rack,
			Endpoints: []string{net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))}})
	}
	slices.SortFunc(s.Brokers, func(a, b statusBroker) int { return cmp.Compare(a.ID, b.ID) })
	topics, err := a.describe(ctx, nil, true)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, a.timeout/2) // a dead controller is a finding, not a timeout
	defer cancel()
	switch moves, err := a.ongoing(ctx); {
	case err == nil:
		s.Reassignments = append([]ongoing{}, moves...)
		markMoves(topics, moves)
	case !errors.Is(err, errMovesUnknown):
		s.Problems = append(s.Problems, err.Error())
	}
	for _, t := range topics {
		s.add(t)
	}
	return s, nil
}
