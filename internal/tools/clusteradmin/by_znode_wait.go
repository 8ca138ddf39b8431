package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/views"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func (a ByZnode) syncState(ctx context.Context, w Wait) (s SyncState, _ error) {
	c, err := zkmeta.Read(ctx, a.Store)
	if err != nil {
		return s, fmt.Errorf("read the cluster: %w", err)
	}
	if phase.Of(c).KRaft() {
		return s, errkind.Refused.Errorf("a KRaft controller is in charge, so the znodes may be out of date and lack brokers; give --bootstrap-server")
	}
	if c.Rebuilding() {
		return SyncState{Broker: w.Broker, WaitingFor: UnfinishedRecovery}, nil
	}
	paths := []string{zkpaths.Controller, zkpaths.BrokerIDs, zkpaths.BrokerTopics}
	var live []kafka.BrokerID
	epochs := map[kafka.BrokerID]int64{}
	for _, b := range c.Brokers {
		live, epochs[b.ID] = append(live, b.ID), b.Stat.Czxid
	}
	if s, err = w.assess(withRequestedReplicas(topicViews(c, c.Children[zkpaths.BrokerTopics]), c.Reassignments.Payload), live); err != nil {
		return s, err
	}
	s.epochs = epochs
	for _, id := range s.needed { // the controller ignores a broker whose registration is damaged
		paths = append(paths, zkpaths.BrokerPath(id))
	}
	for _, path := range paths {
		if p := c.Problem(path); p != nil {
			return s, fmt.Errorf("cannot tell whether the replicas are in sync: %w", p.Err)
		}
	}
	switch {
	case s.WaitingFor != "":
	case c.Controller.Status != zkmeta.Present: // nobody takes a broker that restarts out of its ISRs
		s.WaitingFor = errNoController.Error()
	case w.SessionTimeout == 0:
		answers := w.Probe.Ask(ctx, c, views.Parts)
		s.WaitingFor, s.differences = silentBroker(answers, s.needed), views.Compare(c, answers, time.Now()).Differences
	}
	return s, nil
}

// withRequestedReplicas adds the replicas of reassignments that the controller has not begun yet.
func withRequestedReplicas(topics []Topic, wanted []zkpaths.Reassignment) []Topic {
	index := IndexTopics(topics)
	var moves []Move
	for _, m := range wanted {
		if p, ok := index.partition(m.Partition); ok {
			moves = append(moves, moveOf(m.Partition, kafka.ReplicaAssignment{Replicas: slices.Concat(p.Replicas, kafka.Without(m.Replicas, p.Replicas))}))
		}
	}
	markMoves(topics, moves)
	return topics
}

// silentBroker describes the first of ids that does not answer with metadata, or returns "".
func silentBroker(answers *brokermeta.Cluster, ids []kafka.BrokerID) string {
	for _, b := range answers.Brokers {
		switch {
		case !slices.Contains(ids, b.ID):
		case errors.Is(b.Err, brokermeta.ErrNoListener), errors.Is(b.Err, brokermeta.ErrLogin), errors.Is(b.Err, brokermeta.ErrTooOld):
			return fmt.Sprintf("broker %d cannot be asked whether it is running (%v); give --command-config or --session-timeout", b.ID, b.Err)
		case b.Err != nil:
			return fmt.Sprintf("broker %d is registered but does not answer (%v); if this machine cannot reach brokers, give --session-timeout", b.ID, b.Err)
		case b.NoMetadata:
			return fmt.Sprintf("broker %d: %v", b.ID, brokermeta.ErrNoMetadata)
		case b.View.Err != nil:
			return fmt.Sprintf("broker %d does not show its metadata and replicas (%v)", b.ID, b.View.Err)
		}
	}
	return ""
}
