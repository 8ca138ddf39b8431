package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (a ByRequest) CheckHealth(ctx context.Context, broker kafka.BrokerID) error {
	if resp, err := a.nodes(ctx); err != nil || resp.ControllerID < 0 {
		return cmp.Or(err, errNoController)
	}
	return checkRegistered(ctx, a, broker)
}

// Status leaves out what only ZooKeeper has: epochs and pending znodes.
func (a ByRequest) Status(ctx context.Context) (*Status, error) {
	resp, err := a.nodes(ctx)
	if err != nil {
		return nil, err
	}
	s := newStatus()
	if resp.ControllerID >= 0 {
		s.Controller = &statusController{ID: kafka.BrokerID(resp.ControllerID)}
	}
	if len(resp.Brokers) == 0 {
		s.addRefusing("the bootstrap server")
		return s, nil
	}
	for _, b := range resp.Brokers {
		s.Brokers = append(s.Brokers, StatusBroker{ID: kafka.BrokerID(b.NodeID), Epoch: -1, Rack: rackOf(b).Rack,
			Endpoints: []string{net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))}})
	}
	slices.SortFunc(s.Brokers, func(a, b StatusBroker) int { return cmp.Compare(a.ID, b.ID) })
	topics, err := a.DescribeTopics(ctx, nil, true)
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, a.Timeout/2) // a dead controller is a finding, not a timeout
	defer cancel()
	switch moves, err := a.ListMoves(limited); {
	case err == nil:
		s.setReassignments(moves)
		markMoves(topics, moves)
	case !errors.Is(err, errMovesUnknown):
		s.addError("reassignments are missing: ", err)
	}
	a.addObservers(ctx, topics)
	for _, t := range topics {
		s.add(t)
	}
	s.addDownBrokers(topics)
	s.addWaitingMoves(s.Reassignments, IndexTopics(topics))
	if a.Client.settings.File != "" || len(topics) == 0 || len(s.NotAuthorized) > 0 { // open clusters are spared the requests
		s.addError("", a.hiddenTopics(ctx))
	}
	if probe := probingClient(a.Client.settings); probe != nil {
		probe.Bootstrap = slicesx.Map(s.Brokers, func(b StatusBroker) string { return b.Endpoints[0] })
		s.addProbes(probe.Ask(ctx, nil, 0))
	}
	return s, nil
}

// addObservers finds the topics in which observers explain why live replicas are outside the ISR. A topic about
// which the brokers say nothing stays under-replicated.
func (a ByRequest) addObservers(ctx context.Context, topics []Topic) {
	lagging := slicesx.Filter(topics, func(t Topic) bool {
		return slices.ContainsFunc(t.Partitions, func(p Partition) bool {
			return slices.ContainsFunc(t.Health(p).Lagging, func(id kafka.BrokerID) bool { return !slices.Contains(p.Offline, id) })
		})
	})
	ctx, cancel := context.WithTimeout(ctx, a.Timeout/4)
	defer cancel()
	settings, _ := describeConfigs(ctx, a.Client, topicEntities(lagging), []string{zkmeta.PlacementKey}, isOverride)
	_ = a.askLeaders(ctx, topics, func(t Topic) bool { return zkmeta.HasObservers(settings[entity{topic: t.Name}]) })
}

// addError lists a missing right, after the prefix, or else a problem.
func (s *Status) addError(prefix string, err error) {
	if NotAuthorized(err) {
		s.NotAuthorized = append(s.NotAuthorized, prefix+err.Error())
	} else if err != nil {
		s.Problems = append(s.Problems, err.Error())
	}
}
