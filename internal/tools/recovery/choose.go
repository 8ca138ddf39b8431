package recovery

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// doubts returns the replicas that may have something newer than the leader, each with the evidence.
func doubts(leader replica, replicas []replica) map[replica]string {
	all, tails := map[replica]string{}, []comparison{}
	for _, r := range replicas {
		if r == leader {
			continue
		}
		if c := compare(leader, r); c.doubt() != "" {
			all[r] = c.doubt()
		} else if at := c.forkBelowStart(replicas); at < leader.Start {
			all[r] = fmt.Sprintf("has another record than a third replica at offset %d, below the other's start", at)
		} else if c.hasTail() {
			tails = append(tails, c)
		}
	}
	// High watermarks are saved only every few seconds, so records that were replicated may be committed.
	for _, c := range tails {
		if slices.ContainsFunc(tails, c.mayShareTail) {
			all[c.follower] = "is one of several replicas with records that the other lacks"
		}
	}
	return all
}

// forkBelowStart returns the offset at which the follower parts from a third replica although their epochs agree, or
// math.MaxInt64. If the leader starts above it, that start may be from either log, and would delete the records of both.
func (c comparison) forkBelowStart(replicas []replica) int64 {
	at := int64(math.MaxInt64)
	for _, third := range replicas {
		if max(third.Start, c.follower.Start) >= c.leader.Start || third == c.follower {
			continue
		}
		if other := compare(third, c.follower); other.ofChecksums() != "" {
			at = min(at, other.differs)
		}
	}
	return at
}

// mayShareTail reports whether another follower of the same leader may have a record of this one's tail. Two
// leaders that were deposed one after the other each have a tail of their own, in an epoch of its own.
func (c comparison) mayShareTail(other comparison) bool {
	a, b := c.follower, other.follower
	if a == b {
		return false
	}
	return !c.hasEpochs() || !other.hasEpochs() || a.LastEpoch >= b.epochAt(other.shared) && b.LastEpoch >= a.epochAt(c.shared)
}

// leaders returns the replicas against which nothing speaks (rule 1). The first has the most records,
// apart from those that were erased on purpose.
func leaders(replicas []replica) []replica {
	all := slicesx.Filter(replicas, func(r replica) bool { return len(doubts(r, replicas)) == 0 })
	erased, _ := erasedBelow(replicas)
	slices.SortStableFunc(all, func(a, b replica) int {
		if (a.Start < erased) != (b.Start < erased) {
			return cmp.Compare(b.Start, a.Start)
		}
		if a.isOfOldScan() || b.isOfOldScan() { // these give the leaders that their release gave
			return cmp.Compare(a.Start, b.Start)
		}
		return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.Cleaned, b.Cleaned), cmp.Compare(b.reachedEpoch(), a.reachedEpoch()))
	})
	return all
}

// inSync returns the brokers of the leader and of the replicas that are equal to it. One that still has
// erased records learns the start only when it fetches, and must not lead before.
func inSync(leader replica, replicas []replica) []kafka.BrokerID {
	_, erased := erasedBelow(replicas)
	equal := slicesx.Filter(replicas, func(r replica) bool {
		return r != leader && r.Start >= min(erased, leader.Start) && compare(leader, r).equal()
	})
	return brokersOf(append([]replica{leader}, equal...))
}

// completeFirst moves the replicas that lack the leader's first or uncompacted records to the end, so that none is the
// preferred leader.
func completeFirst(leader replica, replicas []replica) []replica {
	return toEnd(replicas, func(r replica) bool { c := compare(leader, r); return c.lacksHead() || c.lacksCleaned() })
}

func toEnd(replicas []replica, moves func(replica) bool) []replica {
	return slices.Concat(slices.DeleteFunc(slices.Clone(replicas), moves), slicesx.Filter(replicas, moves))
}

// byLastWrite returns the last written replicas first. But if the others look like the beginning of one
// log, as with a wrong clock or a broker that has long been down, that log is first.
func byLastWrite(replicas []replica) []replica {
	sorted := slices.SortedStableFunc(slices.Values(replicas), func(a, b replica) int {
		return cmp.Or(cmp.Compare(b.written(), a.written()), cmp.Compare(b.HighWatermark, a.HighWatermark), cmp.Compare(b.End, a.End))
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
	for _, r := range byLastWrite(replicas) {
		if slices.ContainsFunc(all, func(s side) bool { return !slices.Contains(s.losers, r) }) {
			continue
		}
		against := doubts(r, replicas)
		losers := slicesx.Filter(replicas, func(other replica) bool { return against[other] != "" })
		// A replica that is kept gives up its tail too, and may show that a loser's was replicated.
		givesUpTail := func(other replica) bool { return other != r && compare(r, other).hasTail() }
		losing := slicesx.Filter(replicas, func(other replica) bool { return against[other] != "" || givesUpTail(other) })
		all = append(all, side{slicesx.Filter(replicas, func(other replica) bool { return against[other] == "" }), losers, priceBeside(r, losing),
			fmt.Sprintf("Beside broker %d, broker %d %s.", r.broker, losers[0].broker, against[losers[0]])})
	}
	return all
}

// disagreements returns the partitions that have no leader.
func (t *topic) disagreements() (all []conflict) {
	for _, n := range t.numbers() {
		if replicas := t.partitions[n]; len(leaders(replicas)) == 0 {
			all = append(all, conflict{topic: t, replicas: replicas, sides: sides(replicas)})
		}
	}
	return all
}
