package consumergroup

import (
	"cmp"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// assignUniformly gives all members about the same number of partitions, and moves as few as it can.
func assignUniformly(all []*assignee) {
	topics := audiences(all)
	free := keepTargets(all, topics)
	if slices.ContainsFunc(topics, func(t *audience) bool { return len(t.members) < len(all) }) {
		balanceByTopic(all, topics, free)
	} else if len(topics) > 0 {
		fillQuotas(all, topics, free)
	}
}

// keepTargets lets each member keep what it still subscribes to, and returns the other partitions by topic.
func keepTargets(all []*assignee, topics []*audience) (free map[kafka.TopicID][]partition) {
	taken := map[partition]bool{}
	for _, a := range all {
		sizes := map[kafka.TopicID]int32{}
		for _, t := range a.topics {
			sizes[t.ID] = t.Partitions
		}
		for _, p := range a.target {
			if p.n >= 0 && p.n < sizes[p.topic] && !taken[p] {
				a.gets, taken[p] = append(a.gets, p), true
			}
		}
	}
	free = map[kafka.TopicID][]partition{}
	for _, t := range topics {
		for n := range t.Partitions {
			if p := (partition{t.ID, n}); !taken[p] {
				free[t.ID] = append(free[t.ID], p)
			}
		}
	}
	return free
}

// fillQuotas is for members with the same topics, whose shares differ by one at most. The larger shares go to those
// that have as many partitions already, and the rest of them to the last members.
func fillQuotas(all []*assignee, topics []*audience, freeByTopic map[kafka.TopicID][]partition) {
	var free []partition
	total := 0
	for _, t := range topics {
		free = append(free, freeByTopic[t.ID]...)
		total += int(t.Partitions)
	}
	quotas, extras := make([]int, len(all)), total%len(all)
	for i, a := range all {
		quotas[i] = total / len(all)
		hasMore, isAmongLast := len(a.gets) > quotas[i], len(all)-i <= extras
		if extras > 0 && (hasMore || isAmongLast) {
			quotas[i]++
			extras--
		}
		if len(a.gets) > quotas[i] {
			free = append(free, a.gets[quotas[i]:]...)
			a.gets = a.gets[:quotas[i]]
		}
	}
	for i, a := range all {
		n := quotas[i] - len(a.gets)
		a.gets, free = append(a.gets, free[:n]...), free[n:]
	}
}

// balancingRounds limits the work of balanceByTopic, as in Kafka.
const balancingRounds = 16

// balanceByTopic is for members with different topics. It hands out the free partitions, and then moves single
// ones between the subscribers of each topic until no move helps.
func balanceByTopic(all []*assignee, topics []*audience, free map[kafka.TopicID][]partition) {
	// Topics that load their subscribers most come first, so that the others can make up for them.
	load := func(t *audience) float64 { return float64(t.Partitions) / float64(len(t.members)) }
	slices.SortStableFunc(topics, func(a, b *audience) int {
		return cmp.Or(cmp.Compare(load(b), load(a)), cmp.Compare(len(a.members), len(b.members)))
	})
	for _, a := range all {
		a.held = map[kafka.TopicID][]partition{}
		for _, p := range a.gets {
			a.hold(p)
		}
		a.gets = nil
	}
	for _, t := range topics {
		for _, p := range free[t.ID] {
			slices.MinFunc(t.members, byLoad).hold(p)
		}
	}
	for round, moved := 0, true; moved && round < balancingRounds; round++ {
		moved = false
		for _, t := range topics {
			moved = t.balance() || moved
		}
	}
	for _, t := range topics {
		for _, a := range t.members {
			a.gets = append(a.gets, a.held[t.ID]...)
		}
	}
}

// balance moves partitions of the topic from its most loaded subscribers to the least loaded ones, and reports
// whether it has moved any.
func (t *audience) balance() (moved bool) {
	hasNone := func(a *assignee) bool { return len(a.held[t.ID]) == 0 }
	givers := slices.DeleteFunc(slices.Clone(t.members), hasNone)
	slices.Reverse(givers) // of equals, the last one gives
	for len(givers) > 0 {
		most, least := slices.MaxFunc(givers, byLoad), slices.MinFunc(t.members, byLoad)
		if most.load-least.load <= 1 {
			break
		}
		least.hold(most.giveUp(t.ID))
		moved = true
		if hasNone(most) {
			givers = slices.DeleteFunc(givers, func(a *assignee) bool { return a == most })
		}
	}
	return moved
}

// holdings are a member's partitions while balanceByTopic moves them. They are kept by topic, so a move needs no search.
type holdings struct {
	held map[kafka.TopicID][]partition
	load int // how many they are
}

func byLoad(a, b *assignee) int { return cmp.Compare(a.load, b.load) }

func (h *holdings) hold(p partition) {
	h.held[p.topic] = append(h.held[p.topic], p)
	h.load++
}

// giveUp removes the partition of a topic that the member has got last, which it is least likely to own already.
func (h *holdings) giveUp(topic kafka.TopicID) partition {
	held := h.held[topic]
	h.held[topic] = held[:len(held)-1]
	h.load--
	return held[len(held)-1]
}
