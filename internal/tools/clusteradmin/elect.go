package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Election is a request with its expected outcome. Dry runs report that outcome, and so does
// ByZnode, which gets no response from the controller.
type Election struct {
	unclean  bool
	named    []kafka.TopicPartition // nil means all
	Needed   []kafka.TopicPartition // to be requested
	unlikely []kafka.TopicPartition // requested by znode although they are expected to fail
	missing  []kafka.TopicPartition
	expected []Result
}

// PrepareElection returns the change that elects leaders for tps, or for all partitions if tps is nil.
// An unclean election follows Kafka's rule, and takes the first live replica.
func PrepareElection(ctx context.Context, admin Admin, unclean bool, tps []kafka.TopicPartition) (Change, error) {
	kind := "preferred"
	if unclean {
		kind = "unclean"
	}
	e, err := PredictElection(ctx, admin, unclean, tps)
	c := Change{Activity: "electing leaders", InDoubt: `the elections may have been held: see "topics describe"`}
	if e.unlikely != nil {
		c.Notes = []string{"the preferred replica cannot lead now, so expect no change for " + humanize.List(e.unlikely)}
	}
	if unclean { // always confirmed: the controller may find more to do than was predicted
		c.Notes = []string{uncleanLoss}
	}
	var lengths map[kafka.TopicPartition]brokermeta.Lengths
	var withheld []Result
	if a, ok := admin.(ByRequest); ok && unclean && err == nil {
		c.Refusals, err = a.guardElection(ctx, e)
		c.Notes = append(c.Notes, a.incompleteLeaders(ctx, e)...)
		lengths, withheld = a.compareLogs(ctx, e.Needed)
		e = e.without(withheld)
	}
	for _, tp := range e.Needed {
		c.Steps = append(c.Steps, Result{Item: tp.String(), Plan: kind + " election of " + tp.String()})
	}
	if lengths != nil {
		c.addLengths(e.Needed, lengths)
	}
	c.Apply = func(ctx context.Context, admin Admin) ([]Result, error) {
		results, err := admin.Elect(ctx, e)
		return explainWithheld(results, withheld), err
	}
	return c, err
}

// incompleteLeaders warns of each replica that an unclean election would choose although it is still being
// added. The first live replica is chosen, and during a reassignment the list begins with the target.
func (a ByRequest) incompleteLeaders(ctx context.Context, e Election) (notes []string) {
	moves, _ := a.ListMoves(ctx) // an election does not depend on these answers
	if len(moves) == 0 || len(e.Needed) == 0 {
		return nil
	}
	states, _ := a.replicaStates(ctx, e.Needed)
	for _, o := range moves {
		s := states[o.topicPartition]
		up := slices.DeleteFunc(slices.Clone(o.Replicas), func(id kafka.BrokerID) bool { return !slices.Contains(s.candidates, id) })
		older := kafka.Without(up, o.Adding)
		if len(older) == 0 || older[0] == up[0] {
			continue
		}
		remedy := `"reassign cancel" first`
		if !reassignment.MayCancel(o.assignment(), s.isr, up) {
			remedy = "leave out --first"
		}
		notes = append(notes, fmt.Sprintf("warning: %s would be led by broker %d, which a reassignment is still adding; broker %d may have more records and would lose them; %s",
			o.Partition, up[0], older[0], remedy))
	}
	return notes
}

// PredictElection finds out which of tps need an election, and how each would end. Nil means all.
func PredictElection(ctx context.Context, admin Reader, unclean bool, tps []kafka.TopicPartition) (Election, error) {
	e, all := Election{unclean: unclean, named: tps}, tps == nil
	described, err := admin.DescribeTopics(ctx, TopicsOf(tps), all)
	if err != nil && !NotAuthorized(err) { // an election needs no right on the topic
		return e, err
	}
	live, err := LiveBrokers(ctx, admin)
	if err != nil {
		return e, err
	}
	for _, t := range described {
		if all && !t.Deleting {
			for _, p := range t.Partitions {
				tps = append(tps, kafka.TopicPartition{Topic: t.Name, Partition: p.Partition})
			}
		}
	}
	topics := IndexTopics(described)
	for _, tp := range tps {
		p, ok := topics.partition(tp)
		switch {
		case !ok && topics[tp.Topic].denied != nil:
			err = nil // only the controller can tell
		case !ok:
			e.missing, err = append(e.missing, tp), kafka.UnknownTopicOrPartition
		case topics[tp.Topic].Deleting:
			err = errors.New("the topic is marked for deletion")
		default:
			err = electionError(p, unclean, live)
		}
		// The result of a znode is that it was written, whatever the controller decides.
		if _, znode := admin.(ByZnode); znode && ok && err != nil && !errors.Is(err, kafka.ElectionNotNeeded) {
			e.unlikely, err = append(e.unlikely, tp), nil
		}
		if err == nil {
			e.Needed = append(e.Needed, tp)
		}
		if !all || !errors.Is(err, kafka.ElectionNotNeeded) {
			e.expected = append(e.expected, electionResult(tp, "asked for", err))
		}
	}
	return e, nil
}

// electionError returns the error that a controller would answer, or nil.
func electionError(p Partition, unclean bool, live map[kafka.BrokerID]placement.BrokerRack) error {
	isLive := func(id kafka.BrokerID) bool { _, ok := live[id]; return ok }
	switch {
	case unclean && isLive(p.Leader):
		return kafka.ElectionNotNeeded
	case unclean && slices.ContainsFunc(p.Replicas, isLive):
		return nil
	case unclean, len(p.Replicas) == 0:
		return fmt.Errorf("%w: no replica is live", kafka.EligibleLeadersNotAvailable)
	case p.Leader == p.Replicas[0]:
		return kafka.ElectionNotNeeded
	case !isLive(p.Replicas[0]), !slices.Contains(p.ISR, p.Replicas[0]):
		return fmt.Errorf("%w: broker %d is down or not in sync", kafka.PreferredLeaderNotAvailable, p.Replicas[0])
	}
	return nil
}

func electionResult(tp kafka.TopicPartition, done string, err error) Result {
	if errors.Is(err, kafka.ElectionNotNeeded) {
		done, err = "not needed", nil
	}
	return ResultOf(tp.String(), done, err)
}
