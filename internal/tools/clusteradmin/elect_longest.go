package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// No request names the new leader: an unclean election takes the first live replica. So where another one should lead,
// a reassignment to the same brokers puts it first, and a second one restores the order after the election. During a
// move, the first one puts that replica at the head of the move's target, even if it is being removed, and the second one
// restores the target. Neither adds a replica, and neither removes one that the move would have kept.

// PrepareLongestElection returns the change that gives each of tps that has no leader the live replica that
// [brokermeta.ChooseLog] chooses. Nil means all partitions. Those without such a replica fail.
func PrepareLongestElection(ctx context.Context, admin Admin, tps []kafka.TopicPartition) (Change, error) {
	a, ok := admin.(ByRequest)
	if !ok {
		return Change{}, errkind.Usage.Errorf("only the brokers know their logs; use --bootstrap-server")
	}
	e, err := PredictElection(ctx, a, true, tps)
	if err != nil {
		return Change{}, err
	}
	choices, unclear, err := a.chooseLongest(ctx, e)
	if err != nil {
		return Change{Refusals: unclear}, err
	}
	e = e.without(unclear)
	c := Change{
		Activity: "electing leaders",
		InDoubt:  `the elections may have been held, and the replicas may be in another order, or a reassignment may have another target: see "topics describe"`,
		Apply: func(ctx context.Context, admin Admin) ([]Result, error) {
			return admin.(ByRequest).electLongest(ctx, e, choices)
		},
	}
	for _, choice := range choices {
		plan := fmt.Sprintf("unclean election of %s: %s would lead; %v", choice.partition, humanize.Broker(choice.Leader), choice.lengths)
		if len(choice.Diverged) > 0 {
			plan += "; it has the latest leader epoch, and would cut the log on " + humanize.Brokers(choice.Diverged)
		}
		c.Steps = append(c.Steps, Result{Item: choice.partition.String(), Plan: plan})
	}
	if len(choices) > 0 {
		c.Notes = []string{"an unclean election loses the records that only replicas which are down or have failed still have"}
		c.Notes = append(c.Notes, divergenceWarnings(choices)...)
	}
	if len(unclear) > 0 {
		names := slicesx.Map(unclear, func(r Result) string { return r.Item })
		c.Notes = append(c.Notes, "no leader is elected for "+humanize.List(names)+", where that could lose records of a live replica")
	}
	return c, nil
}

// divergenceWarnings returns a warning for each broker that would lose records although it is live.
func divergenceWarnings(choices []longestChoice) (warnings []string) {
	cut := map[kafka.BrokerID][]kafka.TopicPartition{}
	for _, c := range choices {
		for _, id := range c.Diverged {
			cut[id] = append(cut[id], c.partition)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(cut)) {
		warnings = append(warnings, fmt.Sprintf("warning: the elected log does not contain that on broker %d, which loses its last records of %s; "+
			"it does not know them to be committed, but they may have been acknowledged, so copy these folders on broker %[1]d first", id, humanize.List(cut[id])))
	}
	return warnings
}

// without returns e with the given failures in place of those partitions' elections.
func (e Election) without(failures []Result) Election {
	failed := map[string]Result{}
	for _, r := range failures {
		failed[r.Item] = r
	}
	e.Needed = slicesx.Filter(e.Needed, func(tp kafka.TopicPartition) bool { _, ok := failed[tp.String()]; return !ok })
	e.expected = slicesx.Map(e.expected, func(r Result) Result { return cmp.Or(failed[r.Item], r) })
	return e
}

// electLongest carries out the choices that the user has confirmed, if they still hold.
func (a ByRequest) electLongest(ctx context.Context, e Election, confirmed []longestChoice) ([]Result, error) {
	choices, unclear, err := a.chooseLongest(ctx, e)
	if err != nil {
		return unclear, err
	}
	e = e.without(unclear)
	shown := map[kafka.TopicPartition]brokermeta.Choice{}
	for _, c := range confirmed {
		shown[c.partition] = c.Choice
	}
	var reorder, restore []zkpaths.Reassignment
	for _, c := range choices {
		was, ok := shown[c.partition]
		if unwarned := kafka.Without(c.Diverged, was.Diverged); !ok || was.Leader != c.Leader || len(unwarned) > 0 {
			return nil, errkind.Refused.Errorf("refused: the replicas of %s have changed since they were compared; run the command again", c.partition)
		}
		if c.needsReordering() {
			reorder = append(reorder, zkpaths.Reassignment{Partition: c.partition, Replicas: reassignment.PutFirst(c.assignment, c.Leader)})
			restore = append(restore, zkpaths.Reassignment{Partition: c.partition, Replicas: c.assignment.Target()})
		}
	}
	if a.validateOnly {
		return e.expected, nil
	}
	results := slices.Clone(e.expected)
	if err = a.reorder(ctx, reorder); err != nil {
		results, err = nil, fmt.Errorf("no leader was elected, because the chosen replica could not be put first: %w", err)
	} else {
		err = a.electChosen(ctx, e, choices, results)
	}
	return results, errors.Join(err, a.restore(ctx, restore))
}

// restore brings back the order of replicas, or the targets of reassignments. It outlasts an interrupt, because
// another run of the command could not know them.
func (a ByRequest) restore(ctx context.Context, targets []zkpaths.Reassignment) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), a.Timeout)
	defer cancel()
	err := a.reorder(ctx, targets)
	if err == nil || errors.Is(err, kafka.UnsupportedVersion) { // such a controller has changed no order
		return nil
	}
	return fmt.Errorf(`the chosen replicas may still come first, and stay even if a reassignment was to remove them: %w; to undo that, give this plan to "reassign execute --additional": %s`,
		err, zkpaths.EncodeReassignments(targets))
}

// reorder changes the order of replicas.
func (a ByRequest) reorder(ctx context.Context, moves []zkpaths.Reassignment) error {
	if len(moves) == 0 {
		return nil
	}
	results, err := a.StartMoves(ctx, moves)
	if i := slices.IndexFunc(results, func(r Result) bool { return r.Error != "" }); err == nil && i >= 0 {
		return fmt.Errorf("%s: %w", results[i].Item, results[i].err)
	}
	return err
}

// electChosen holds the elections, and puts their outcomes into results, which has a row for each partition of e.
func (a ByRequest) electChosen(ctx context.Context, e Election, choices []longestChoice, results []Result) error {
	outcomes := map[string]Result{}
	for _, tp := range e.Needed {
		outcomes[tp.String()] = electionResult(tp, "", kafka.ElectionNotNeeded) // unless it is among the choices
	}
	e.Needed = nil
	for _, c := range choices {
		e.Needed = append(e.Needed, c.partition)
		outcomes[c.partition.String()] = ResultOf(c.partition.String(), "", errors.New("the controller did not answer"))
	}
	answers, err := a.ElectNeeded(ctx, e)
	for _, r := range answers {
		outcomes[r.Item] = r
	}
	elected := slices.DeleteFunc(slices.Clone(choices), func(c longestChoice) bool { return outcomes[c.partition.String()].Result != "elected" })
	leaders := a.awaitLeaders(ctx, elected)
	for _, c := range elected {
		item := c.partition.String()
		switch id, ok := leaders[c.partition]; {
		case !ok:
			outcomes[item] = ResultOf(item, "", errors.New(`the election was held, but the brokers name no leader yet; see "topics describe"`))
		case id != c.Leader:
			outcomes[item] = ResultOf(item, "", fmt.Errorf("broker %d was elected instead of broker %d, which must have begun to stop; copy that broker's folder %s before it starts again", id, c.Leader, item))
		}
	}
	for i, r := range results {
		results[i] = cmp.Or(outcomes[r.Item], r)
	}
	return err
}

// awaitLeaders returns the leaders of the partitions once the controller's metadata has them all, or what it has by then.
func (a ByRequest) awaitLeaders(ctx context.Context, elected []longestChoice) map[kafka.TopicPartition]kafka.BrokerID {
	ctx, cancel := context.WithTimeout(ctx, a.Timeout/5)
	defer cancel()
	tps, leaders := make([]kafka.TopicPartition, len(elected)), map[kafka.TopicPartition]kafka.BrokerID{}
	for i, c := range elected {
		tps[i] = c.partition
	}
	for len(tps) > 0 {
		states, _ := a.replicaStates(ctx, tps) // the next round asks again
		for tp, s := range states {
			if s.leader != kafka.NoLeader {
				leaders[tp] = s.leader
			}
		}
		if len(leaders) == len(tps) {
			break
		}
		select {
		case <-ctx.Done():
			return leaders
		case <-time.After(50 * time.Millisecond):
		}
	}
	return leaders
}
