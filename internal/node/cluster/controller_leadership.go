package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// LeadershipChange is a change of a partition's leader or ISR that the controller decided.
type LeadershipChange struct {
	Partition kafka.TopicPartition
	From, To  kafka.Leadership
	Cause     string // such as "broker 2 left"
}

// leadershipWatch finds the changes of one event by comparing the state znodes that
// the controller writes with what it read before. The controller's memory would not
// do: leaders before 2.7 announce their own changes seconds late. All methods run on
// the controller's loop.
type leadershipWatch struct {
	report func(LeadershipChange) // nil: nothing is watched
	before map[string][]byte      // by path
	after  map[kafka.TopicPartition][]byte
}

// wrap returns a store whose reads and writes are watched.
func (w *leadershipWatch) wrap(s controller.Store) controller.Store {
	if w.report == nil {
		return s
	}
	return watchedStore{s, w}
}

type watchedStore struct {
	controller.Store
	*leadershipWatch
}

// Read implements controller.Store.
func (s watchedStore) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	nodes, err := s.Store.Read(ctx, reads)
	for i, n := range nodes {
		tp, isState := zkpaths.ParsePartitionStatePath(reads[i].Path)
		if !isState || n.Data == nil || s.after[tp] != nil {
			continue
		}
		if s.before == nil {
			s.before, s.after = map[string][]byte{}, map[kafka.TopicPartition][]byte{}
		}
		s.before[reads[i].Path] = n.Data
	}
	return nodes, err
}

// Write implements controller.Store.
func (s watchedStore) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	out, err := s.Store.Write(ctx, fence, writes)
	if err != nil {
		return out, err
	}
	for i, w := range writes {
		if w.Op == zkpaths.Set && out[i].OK() && s.before[w.Path] != nil {
			tp, _ := zkpaths.ParsePartitionStatePath(w.Path)
			s.after[tp] = w.Data
		}
	}
	return out, nil
}

// flush reports the changes of the event that has just ended.
func (w *leadershipWatch) flush(event string, state *statemachine.Context) {
	before, after := w.before, w.after
	w.before, w.after = nil, nil
	written := slices.Collect(maps.Keys(after))
	kafka.SortPartitions(written)
	for _, tp := range written {
		if state.Queued(tp.Topic) {
			continue // the steps of a deletion are of no interest
		}
		from, err1 := zkpaths.DecodePartitionState(tp, before[zkpaths.PartitionStatePath(tp)], 0)
		to, err2 := zkpaths.DecodePartitionState(tp, after[tp], 0)
		if err1 != nil || err2 != nil || from.Leader == to.Leader && slices.Equal(from.ISR, to.ISR) {
			continue
		}
		change := LeadershipChange{Partition: tp, From: from, To: to}
		change.Cause = change.cause(event, state)
		w.report(change)
	}
}

func (c LeadershipChange) cause(event string, state *statemachine.Context) string {
	var causes []string
	for _, id := range c.From.ISR {
		switch {
		case c.From.Leader == kafka.NoLeader, c.To.Leader != kafka.NoLeader && slices.Contains(c.To.ISR, id):
		case state.ReplicaFailed(id, c.Partition):
			causes = append(causes, fmt.Sprintf("the log directory of broker %d failed", id))
		case !state.Live(id), event == events.BrokerChange{}.Name(): // a bounced broker is live again
			causes = append(causes, fmt.Sprintf("broker %d left", id))
		}
	}
	switch {
	case c.To.Leader != kafka.NoLeader && !slices.Contains(c.From.ISR, c.To.Leader):
		causes = append(causes, "unclean election")
	case len(causes) > 0:
	case c.From.Leader == kafka.NoLeader:
		return fmt.Sprintf("broker %d is back", c.To.Leader)
	case len(c.To.ISR) < len(c.From.ISR):
		return "reassignment"
	case event == events.ElectLeaders{}.Name(), event == events.AutoPreferredElection{}.Name():
		return "preferred leader election"
	default:
		return "event " + event
	}
	return strings.Join(causes, ", ")
}
