package consumergroup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// randomAssignees have targets that may be out of date: topics may have shrunk, or be no longer subscribed.
func randomAssignees(rng *rand.Rand, alike bool) (all []*assignee) {
	var topics []Topic
	for n := range 1 + rng.IntN(4) {
		topics = append(topics, Topic{Name: fmt.Sprint(n), ID: kafka.TopicID{byte(n)}, Partitions: 1 + rng.Int32N(12)})
	}
	for n := range 1 + rng.IntN(7) {
		a := &assignee{member: newMember(fmt.Sprint(n)), topics: topics}
		if !alike {
			a.topics = slices.DeleteFunc(slices.Clone(topics), func(Topic) bool { return rng.IntN(3) == 0 })
		}
		all = append(all, a)
	}
	for _, t := range topics {
		for n := range rng.Int32N(14) {
			a := all[rng.IntN(len(all))]
			a.target = append(a.target, partition{t.ID, n})
		}
	}
	return all
}

func checkEachPartitionHasOneSubscriber(t *testing.T, all []*assignee) {
	left := map[partition]bool{}
	for _, topic := range audiences(all) {
		for n := range topic.Partitions {
			left[partition{topic.ID, n}] = true
		}
	}
	for _, a := range all {
		for _, p := range a.gets {
			if !left[p] || !slices.ContainsFunc(a.topics, func(t Topic) bool { return t.ID == p.topic }) {
				t.Fatalf("member %s gets %v", a.id, p)
			}
			delete(left, p)
		}
	}
	if len(left) > 0 {
		t.Fatalf("nobody gets %v", left)
	}
}

func TestUniformIsCompleteBalancedAndSticky(t *testing.T) {
	for seed := range sampling.Seeds(2000) {
		all := randomAssignees(rand.New(rand.NewPCG(seed, 0)), seed%2 == 0)
		assignUniformly(all)
		checkEachPartitionHasOneSubscriber(t, all)
		for _, topic := range audiences(all) {
			least := slices.MinFunc(topic.members, func(a, b *assignee) int { return len(a.gets) - len(b.gets) })
			for _, a := range topic.members {
				hasTopic := slices.ContainsFunc(a.gets, func(p partition) bool { return p.topic == topic.ID })
				if hasTopic && len(a.gets) > len(least.gets)+1 {
					t.Fatalf("seed %d: member %s has %d partitions, and could give one to a member with %d", seed, a.id, len(a.gets), len(least.gets))
				}
			}
		}
		for _, a := range all {
			*a = assignee{member: &member{id: a.id, target: a.gets}, topics: a.topics}
		}
		assignUniformly(all)
		for _, a := range all {
			if !slices.Equal(a.gets, a.target) {
				t.Fatalf("seed %d: without a change, member %s goes from %v to %v", seed, a.id, a.target, a.gets)
			}
		}
	}
}

func TestRangesAreComplete(t *testing.T) {
	for seed := range sampling.Seeds(500) {
		all := randomAssignees(rand.New(rand.NewPCG(seed, 0)), seed%2 == 0)
		assignRanges(all)
		checkEachPartitionHasOneSubscriber(t, all)
	}
}
