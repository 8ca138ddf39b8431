package recovery

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// doubts returns the replicas that may have something newer than the leader, each with the evidence.
func doubts(leader replica, replicas []replica) map[replica]string {
	all, tails := map[replica]string{}, []replica{}
	for _, r := range replicas {
		if r == leader {
			continue
		}
		if c := compare(leader, r); c.doubt() != "" {
			all[r] = c.doubt()
		} else if c.hasTail() {
			tails = append(tails, r)
		}
	}
	// High watermarks are saved only every few seconds, so records that were replicated may be committed.
	for _, r := range tails {
		if len(tails) > 1 {
			all[r] = "is one of several replicas with records that the other lacks"
		}
	}
	return all
}

// leaders returns the replicas against which nothing speaks (rule 1), the one with the most records first.
func leaders(replicas []replica) []replica {
	all := slicesx.Filter(replicas, func(r replica) bool { return len(doubts(r, replicas)) == 0 })
	slices.SortStableFunc(all, func(a, b replica) int {
		if a.isOfOldScan() || b.isOfOldScan() { // these give the leaders that their release gave
			return cmp.Compare(a.Start, b.Start)
		}
		return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(b.reachedEpoch(), a.reachedEpoch()))
	})
	return all
}

// inSync returns the brokers of the leader and of the replicas that are equal to it.
func inSync(leader replica, replicas []replica) []kafka.BrokerID {
	equal := slicesx.Filter(replicas, func(r replica) bool { return r != leader && compare(leader, r).equal() })
	return brokersOf(append([]replica{leader}, equal...))
}

// completeFirst moves the replicas that lack the leader's first records to the end, so that none is the
// preferred leader.
func completeFirst(leader replica, replicas []replica) []replica {
	return toEnd(replicas, func(r replica) bool { return compare(leader, r).lacksHead() })
}

func toEnd(replicas []replica, moves func(replica) bool) []replica {
	return slices.Concat(slices.DeleteFunc(slices.Clone(replicas), moves), slicesx.Filter(replicas, moves))
}

// side is one way to settle a disagreement: a leader, and the replicas that cannot follow it.
type side struct {
	leader replica
	losers []replica
	doubt  string // about the first loser
}

// byLikelihood returns the replicas with the latest record first. But if the others look like the
// beginning of one log, as with a wrong clock or a broker that has long been down, that log is first.
func byLikelihood(replicas []replica) []replica {
	sorted := slices.SortedStableFunc(slices.Values(replicas), func(a, b replica) int {
		return cmp.Or(cmp.Compare(b.lastWrite(), a.lastWrite()), cmp.Compare(b.HighWatermark, a.HighWatermark), cmp.Compare(b.End, a.End))
	})
	sorted = toEnd(sorted, replica.startsPastItsBatches)
	newest := newestByEpoch(replicas)
	if newest.startsPastItsBatches() || slices.ContainsFunc(replicas, func(r replica) bool { return !compare(newest, r).looksBehind() }) {
		return sorted
	}
	return append([]replica{newest}, slices.DeleteFunc(sorted, func(r replica) bool { return r == newest })...)
}

// sides returns a side for each replica that cannot follow an earlier one.
func sides(replicas []replica) (all []side) {
	for _, r := range byLikelihood(replicas) {
		if slices.ContainsFunc(all, func(s side) bool { return !slices.Contains(s.losers, r) }) {
			continue
		}
		against := doubts(r, replicas)
		losers := slicesx.Filter(replicas, func(other replica) bool { return against[other] != "" })
		all = append(all, side{r, losers, against[losers[0]]})
	}
	return all
}

// disagreements returns obstacles for the partitions that have no leader. Those with the same brokers
// on each side share one, since they usually have one cause.
func (t *topic) disagreements() (all []Obstacle) {
	var keys []string
	groups := map[string][][]side{}
	for _, n := range t.numbers() {
		if replicas := t.partitions[n]; len(leaders(replicas)) == 0 {
			s := sides(replicas)
			key := fmt.Sprint(brokersOf(replicas), slicesx.Map(s, func(s side) []kafka.BrokerID { return brokersOf(s.losers) }))
			if groups[key] = append(groups[key], s); len(groups[key]) == 1 {
				keys = append(keys, key)
			}
		}
	}
	for _, key := range keys {
		all = append(all, t.disagreement(groups[key]))
	}
	return all
}

// disagreement describes partitions by their sides.
func (t *topic) disagreement(partitions [][]side) Obstacle {
	var replicas []replica
	for _, p := range partitions {
		replicas = append(replicas, t.partitions[p[0].leader.Partition]...)
	}
	first := partitions[0]
	reasons := slicesx.Map(first, func(s side) string {
		return fmt.Sprintf("Beside broker %d, broker %d %s.", s.leader.broker, s.losers[0].broker, s.doubt)
	})
	reasons = append(reasons, fmt.Sprintf("Broker %d is the likeliest, but check that against the table.", first[0].leader.broker))
	o := Obstacle{Candidates: candidates(replicas), Evidence: reasons,
		Cause: "the disks do not agree on the newest replica of " + humanize.List(slicesx.Map(partitions, func(p []side) kafka.TopicPartition { return p[0].leader.TopicPartition() }))}
	if slices.ContainsFunc(replicas, replica.isOfOldScan) {
		o.Choices = append(o.Choices, Choice{When: "scan these brokers again with this release, which reads more evidence"})
	}
	for i, s := range first {
		var losers []replica
		for _, p := range partitions {
			losers = append(losers, p[i].losers...)
		}
		kept := kafka.Without(brokersOf(t.partitions[s.leader.Partition]), brokersOf(s.losers))
		o.Choices = append(o.Choices, Choice{"to keep the log of " + humanize.Brokers(kept) + ", and do without what only the others have", ignoreFlags(t.selectors(losers)...)})
	}
	return o
}
