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
	lacksHead := func(r replica) bool { return compare(leader, r).lacksHead() }
	return slices.Concat(slices.DeleteFunc(slices.Clone(replicas), lacksHead), slicesx.Filter(replicas, lacksHead))
}

// side is one way to settle a disagreement: a leader, and the replicas that cannot follow it.
type side struct {
	leader replica
	losers []replica
	doubt  string // about the first loser
}

// sides returns a side for each replica that cannot follow an earlier one, the latest record first.
func sides(replicas []replica) (all []side) {
	byTime := slices.SortedStableFunc(slices.Values(replicas), func(a, b replica) int {
		return cmp.Or(cmp.Compare(b.lastWrite(), a.lastWrite()), cmp.Compare(b.HighWatermark, a.HighWatermark), cmp.Compare(b.End, a.End))
	})
	for _, r := range byTime {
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
	everyReplica := t.replicas()
	for _, key := range keys {
		all = append(all, t.disagreement(groups[key], everyReplica))
	}
	return all
}

// disagreement describes partitions by their sides.
func (t *topic) disagreement(partitions [][]side, everyReplica []replica) Obstacle {
	var replicas []replica
	for _, p := range partitions {
		replicas = append(replicas, t.partitions[p[0].leader.Partition]...)
	}
	first := partitions[0]
	reasons := slicesx.Map(first, func(s side) string {
		return fmt.Sprintf("Beside broker %d, broker %d %s.", s.leader.broker, s.losers[0].broker, s.doubt)
	})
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
		o.Choices = append(o.Choices, Choice{"to keep the log of " + humanize.Brokers(kept), ignoreFlags(selectors(losers, everyReplica)...)})
	}
	return o
}

// onlyOnGone returns an obstacle if only brokers that will not start again could lead some partitions.
func (t *topic) onlyOnGone(gone []kafka.BrokerID) (all []Obstacle) {
	var replicas, best []replica
	for _, n := range t.numbers() {
		able := leaders(t.partitions[n])
		if len(without(able, gone)) == 0 && slices.ContainsFunc(able, func(r replica) bool { return r.End > 0 }) {
			replicas = append(replicas, t.partitions[n]...)
			best = append(best, onBrokers(t.partitions[n], gone)...)
		}
	}
	if len(best) == 0 {
		return nil
	}
	return []Obstacle{{Cause: "the newest records of topic " + t.name + " are on a broker that --gone names: " + humanize.List(best), Candidates: candidates(replicas), Choices: []Choice{
		{When: "to keep them, copy these folders into the log directory of another broker, in place of its own, and scan that broker again"},
		{"to do without them", ignoreFlags(selectors(best, t.replicas())...)}}}}
}

func onBrokers(replicas []replica, brokers []kafka.BrokerID) []replica {
	return slicesx.Filter(replicas, func(r replica) bool { return slices.Contains(brokers, r.broker) })
}

// without returns the replicas that are not on some brokers.
func without(replicas []replica, brokers []kafka.BrokerID) []replica {
	return slicesx.Filter(replicas, func(r replica) bool { return !slices.Contains(brokers, r.broker) })
}
