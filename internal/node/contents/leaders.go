package contents

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// leader is what a partition's leader says about its log, or why there is none to ask.
type leader struct {
	kafka.TopicPartition
	acked.Standing
	broker             *brokernode.Broker
	epoch              int32
	end, highWatermark int64

	// At most one of these is set. Each follows the partition's name in a sentence.
	pending string // what will change by itself
	missing string // what will not, with the remedy
}

type leaders []leader

// unmarked is a condition for awaitLeaders. A producer has its answer to EndTxn before the markers are written.
func unmarked(l leader) string {
	if l.AwaitsMarker {
		return "lacks the marker of a transaction that has ended; end the faults of its brokers and of the coordinator"
	}
	return ""
}

// LeaderWaitError reports that the wait for the leaders of some partitions has ended.
type LeaderWaitError struct {
	Why   string
	cause error
}

func (e LeaderWaitError) Error() string { return "waited in vain: " + e.Why }
func (e LeaderWaitError) Unwrap() error { return e.cause }

// awaitLeaders waits until each of the partitions has a leader that has shown its log and for which unready
// returns "", or can get no leader without help.
func (c *Contents) awaitLeaders(ctx context.Context, partitions func() []kafka.TopicPartition, unready func(leader) string) (all leaders, err error) {
	why := ""
	earlier := map[kafka.TopicPartition]leader{}
	ready := func() (bool, error) {
		if all, err = c.askLeaders(ctx, partitions()); err != nil {
			return false, err
		}
		for i := range all {
			if l := &all[i]; l.broker != nil {
				l.ignoreSince(earlier[l.TopicPartition])
				l.pending, earlier[l.TopicPartition] = unready(*l), *l
			}
		}
		pending := all.describe(func(l leader) string { return l.pending })
		if pending != "" {
			why = pending
		}
		return pending == "", c.cluster.Ended()
	}
	err = c.cluster.Poll(ctx, func() (bool, error) {
		if ok, err := ready(); !ok || err != nil {
			return false, err
		}
		// The controller may have yet to react to a broker that has come or gone, so ask again once it has.
		before := all.missing()
		why = "the brokers have not learned of the latest elections"
		if err := c.cluster.AwaitMetadata(ctx); err != nil {
			return false, err
		}
		ok, err := ready()
		return ok && all.missing() == before, err
	})
	if err != nil && ctx.Err() != nil && why != "" {
		err = LeaderWaitError{why, context.Cause(ctx)}
	}
	return all, err
}

// ignoreSince leaves out what was written after an earlier answer of the same leader. Otherwise a producer that
// goes on writing could prolong a wait for ever.
func (l *leader) ignoreSince(earlier leader) {
	if earlier.broker == l.broker && earlier.epoch == l.epoch {
		l.end, l.AwaitsMarker = earlier.end, l.AwaitsMarker && earlier.AwaitsMarker
	}
}

// askLeaders asks the brokers that lead the partitions according to ZooKeeper.
func (c *Contents) askLeaders(ctx context.Context, tps []kafka.TopicPartition) (leaders, error) {
	all := make([]leader, 0, len(tps))
	ledBy := map[kafka.BrokerID][]kafka.TopicPartition{}
	for _, tp := range tps {
		id := kafka.NoLeader
		if state, ok := c.cluster.Leadership(tp); ok {
			id = state.Leader
		}
		ledBy[id] = append(ledBy[id], tp)
	}
	for _, id := range slices.Sorted(maps.Keys(ledBy)) {
		e := c.cluster.Brokers.WithID(id)
		if e == nil {
			for _, tp := range ledBy[id] {
				all = append(all, c.withoutLeader(tp, id))
			}
			continue
		}
		led, err := e.Node.Led(ctx, ledBy[id])
		if brokernode.IgnoreDown(err) != nil {
			return nil, err
		}
		for _, tp := range ledBy[id] {
			if p := led[tp]; p.Newest {
				all = append(all, leader{TopicPartition: tp, Standing: p.Standing, broker: e, epoch: p.LeaderEpoch, end: p.End, highWatermark: p.HighWatermark})
			} else {
				all = append(all, c.withoutLeader(tp, id))
			}
		}
	}
	slices.SortFunc(all, func(a, b leader) int { return a.Compare(b.TopicPartition) })
	return all, nil
}

// withoutLeader says why the broker that ZooKeeper names as a partition's leader does not show its log.
func (c *Contents) withoutLeader(tp kafka.TopicPartition, id kafka.BrokerID) leader {
	replicas, _ := c.cluster.Replicas(tp) // none if it has just been deleted
	var down []kafka.BrokerID
	starting := false
	for _, replica := range replicas {
		if e := c.cluster.Brokers.WithID(replica); e != nil {
			starting = starting || e.IsComing()
			if e.IsDown() {
				down = append(down, replica)
			}
		}
	}
	l, e := leader{TopicPartition: tp}, c.cluster.Brokers.WithID(id)
	switch leaderless := id == kafka.NoLeader || len(down) == len(replicas); {
	case leaderless && starting:
		l.pending = "has no leader, and one of its brokers is still starting"
	case leaderless && len(down) > 0:
		l.missing = fmt.Sprintf("can get no leader; start %s, or heal the cluster", humanize.Brokers(down))
	case leaderless:
		l.missing = "can get no leader; heal the cluster"
	case e == nil:
		l.missing = fmt.Sprintf("is led by broker %d, which runs in another process; move the leadership", id)
	case e.IsDown():
		l.pending = fmt.Sprintf("is still led by broker %d, which is down", id)
	default:
		l.pending = fmt.Sprintf("is led by broker %d, which has not taken it up; end that broker's faults", id)
	}
	return l
}

// describe returns a sentence about the first partition for which state returns one, and counts the others.
func (all leaders) describe(state func(leader) string) string {
	first, others := -1, 0
	for i, l := range all {
		switch {
		case state(l) == "":
		case first < 0:
			first = i
		default:
			others++
		}
	}
	switch {
	case first < 0:
		return ""
	case others == 0:
		return fmt.Sprintf("%s %s", all[first].TopicPartition, state(all[first]))
	}
	return fmt.Sprintf("%s (one of %d partitions) %s", all[first].TopicPartition, others+1, state(all[first]))
}

func (all leaders) missing() string { return all.describe(func(l leader) string { return l.missing }) }

// blocked returns [acked.Standing.Blocked] for the partitions that are.
func (all leaders) blocked() map[kafka.TopicPartition]int64 {
	blocked := map[kafka.TopicPartition]int64{}
	for _, l := range all {
		if l.broker != nil && l.Blocked != acked.NotBlocked {
			blocked[l.TopicPartition] = l.Blocked
		}
	}
	return blocked
}
