package deletion

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/statemachine"
)

// resumePass is the result of one pass over the deletion queue (spec/controller.md §7.6, "resume pass").
type resumePass struct {
	Complete []string               // every replica is gone: forget the topic
	Retry    []statemachine.Replica // ineligible replicas that go back to OfflineReplica
	Start    []string               // may be deleted now
}

// planPass returns the next step for each queued topic. Topics in Complete appear in no other list.
func planPass(c *statemachine.Context) resumePass {
	var pass resumePass
	for _, name := range c.QueuedTopics() {
		if !c.Queued(name) {
			continue // deletion is disabled
		}
		counts, ineligible := survey(c, name)
		if counts.total == counts.successful {
			pass.Complete = append(pass.Complete, name)
			continue
		}
		if counts.started == 0 && len(ineligible) > 0 {
			pass.Retry = append(pass.Retry, ineligible...)
		}
		if counts.started == 0 && !c.Ineligible(name) {
			pass.Start = append(pass.Start, name)
		}
	}
	return pass
}

type counts struct{ total, successful, started int }

func survey(c *statemachine.Context, name string) (counts, []statemachine.Replica) {
	var n counts
	var ineligible []statemachine.Replica
	t := c.Topic(name)
	if t == nil {
		return n, nil
	}
	for _, p := range t.Partitions() {
		for _, id := range p.Assignment.Replicas {
			n.total++
			switch p.Replica(id) {
			case statemachine.ReplicaDeletionSuccessful:
				n.successful++
			case statemachine.ReplicaDeletionStarted:
				n.started++
			case statemachine.ReplicaDeletionIneligible:
				ineligible = append(ineligible, statemachine.Replica{Partition: p, Broker: id})
			}
		}
	}
	return n, ineligible
}

// startPlan lists the transitions that start the deletion of topics.
type startPlan struct {
	Unseen     []*statemachine.Partition // of topics not started before: go Offline, then NonExistent
	Topics     []string                  // those topics
	All        []*statemachine.Partition // brokers receive leader -2 for these
	Dead       []statemachine.Replica    // go DeletionIneligible
	Live       []statemachine.Replica    // go Offline, then DeletionStarted
	Ineligible []string                  // topics with dead replicas: marked
}

// planStart plans the start of the deletion of topics, skipping unknown ones (spec/controller.md §7.6, "start
// deletion").
func planStart(c *statemachine.Context, topics []string) startPlan {
	var s startPlan
	for _, name := range topics {
		t := c.Topic(name)
		if t == nil {
			continue
		}
		parts := t.Partitions()
		s.All = append(s.All, parts...)
		if !c.DeletionStarted(name) {
			s.Unseen = append(s.Unseen, parts...)
			s.Topics = append(s.Topics, name)
		}
		dead := len(s.Dead)
		for _, p := range parts {
			for _, id := range p.Assignment.Replicas {
				r := statemachine.Replica{Partition: p, Broker: id}
				switch {
				case !c.Online(p, id):
					s.Dead = append(s.Dead, r)
				case p.Replica(id) != statemachine.ReplicaDeletionSuccessful:
					s.Live = append(s.Live, r)
				}
			}
		}
		if len(s.Dead) > dead {
			s.Ineligible = append(s.Ineligible, name)
		}
	}
	return s
}

// SplitByQueued divides replicas by whether their topic is queued for deletion.
func SplitByQueued(c *statemachine.Context, rs []statemachine.Replica) (queued, others []statemachine.Replica) {
	for i, r := range rs {
		if c.Queued(r.TopicPartition.Topic) {
			queued = append(slices.Grow(queued, len(rs)-i), r) // allocates once
		} else {
			others = append(slices.Grow(others, len(rs)-i), r)
		}
	}
	return queued, others
}

// ineligibleAtFailover returns the queued topics for which waitsForReplica is true (spec/controller.md §3.3 step 6).
func ineligibleAtFailover(c *statemachine.Context) []string {
	var out []string
	for _, name := range c.QueuedTopics() {
		if waitsForReplica(c, name) {
			out = append(out, name)
		}
	}
	return out
}

// waitsForReplica reports whether a topic's deletion must wait for an offline replica. It never waits for a reassignment,
// which could not complete: leaders do not serve a queued topic to their followers. Kafka's controller does not wait
// at first either, but its successor does after a failover.
func waitsForReplica(c *statemachine.Context, name string) bool {
	t := c.Topic(name)
	if t == nil {
		return false
	}
	for _, p := range t.Partitions() {
		for _, id := range p.Assignment.Replicas {
			if !c.Online(p, id) {
				return true
			}
		}
	}
	return false
}
