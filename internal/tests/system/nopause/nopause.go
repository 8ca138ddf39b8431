// Package nopause has users' scripts that write their next request to ZooKeeper the moment that the last one ends.
// The tests with Apache's servers and those with containers run them.
//
// Each round has a topic of its own, whose partitions move from broker 1 to broker 2. The results are read after the
// last round, since a check between two rounds would be a pause.
package nopause

import (
	"fmt"
	"slices"
	"testing"

	"github.com/go-zookeeper/zk"
)

// The brokers that the cluster must have.
const (
	source = 1
	target = 2
)

// epochsPerMove counts the start of a move, the election of the new replica, and the old one's removal from the ISR.
// A second start raises the leader epoch once more.
const epochsPerMove = 3

// Script is what a user writes as soon as /admin/reassign_partitions is gone.
type Script struct {
	Name string // also the prefix of its topics

	moves        int // the partitions of a new topic, which all move
	added        int // the partitions that a round adds to those
	createsTopic bool
	round        func(c client, topic string, moves int)
}

// PlanAfterPlan has the scripts that write nothing but plans. The controller rewrites a plan of two entries before it
// deletes it, which causes one more event.
var PlanAfterPlan = []Script{
	{Name: "one-entry", moves: 1, round: createPlan},
	{Name: "two-entries", moves: 2, round: createPlan},
}

// All has every script.
var All = slices.Concat(PlanAfterPlan, []Script{
	{Name: "plan-then-partition", moves: 2, added: 1, round: createPlanThenPartition},
	{Name: "topic-then-plan", moves: 1, createsTopic: true, round: createTopicThenPlan},
	{Name: "topic-and-plan-in-a-multi", moves: 1, createsTopic: true, round: createTopicAndPlan},
})

func createPlan(c client, topic string, moves int) {
	c.create(c.newPlan(topic, moves))
}

func createPlanThenPartition(c client, topic string, moves int) {
	node, version := c.readTopic(topic) // ahead of the plan, so that no read lies between the two writes
	c.create(c.newPlan(topic, moves))
	for !c.addPartition(topic, node, version) {
		node, version = c.readTopic(topic)
	}
}

func createTopicThenPlan(c client, topic string, moves int) {
	c.create(c.newTopic(topic, moves))
	c.create(c.newPlan(topic, moves))
}

func createTopicAndPlan(c client, topic string, moves int) {
	_, err := c.conn.Multi(c.newTopic(topic, moves), c.newPlan(topic, moves))
	c.check(err)
}

// Run runs the script, and fails the test if a move starts twice, a partition is lost or a plan is refused. The
// controller must know the brokers 1 and 2.
func (s Script) Run(t *testing.T, conn *zk.Conn, rounds int) {
	c := client{t, conn}
	var topics []string
	for round := range rounds {
		topics = append(topics, fmt.Sprintf("%s-%d", s.Name, round))
	}
	if !s.createsTopic {
		c.createTopics(topics, s.moves)
	}

	for _, topic := range topics {
		s.round(c, topic, s.moves)
		c.awaitPlanGone()
	}

	failed := map[string][]int{}
	for round, topic := range topics {
		if fault := s.faultOf(c, topic); fault != "" {
			failed[fault] = append(failed[fault], round)
		}
	}
	for fault, in := range failed {
		t.Errorf("%s in %d of %d rounds: %v", fault, len(in), rounds, in)
	}
}

// faultOf returns the first thing that is wrong with a round's topic, or "".
func (s Script) faultOf(c client, topic string) string {
	assignment := c.assignment(topic)
	if len(assignment) < s.moves+s.added {
		return "a partition was lost"
	}
	for partition := range s.moves + s.added {
		broker, epoch := target, epochsPerMove
		if partition >= s.moves {
			broker, epoch = source, 0
		}
		want := []int{broker}
		switch state := c.awaitState(topic, partition); {
		case epoch > 0 && state.LeaderEpoch == 0:
			return "a move was refused"
		case !slices.Equal(assignment[partition], want), !slices.Equal(state.ISR, want), state.Leader != broker, state.LeaderEpoch < epoch:
			return fmt.Sprintf("partition %d ended with the replicas %v and the state %+v", partition, assignment[partition], state)
		case state.LeaderEpoch > epoch:
			return fmt.Sprintf("a move started again (leader epoch %d, want %d)", state.LeaderEpoch, epoch)
		}
	}
	return ""
}
