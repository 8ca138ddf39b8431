package edits

import (
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Topics remembers what the controller has seen at first hand of its topics in this term.
//
// A partition counts as never led only if this controller has seen it appear, has never given it a leader, and so has
// sent it to no broker. A partition that is loaded without a state does not qualify: its znodes may have been lost while
// brokers that are down still have its records.
type Topics struct {
	state    *statemachine.Context
	problems *problem.Reporter

	unled   map[*statemachine.Topic]map[int32]bool
	removed map[string]removedTopic
}

// NewTopics returns Topics that has seen nothing.
func NewTopics(state *statemachine.Context, problems *problem.Reporter) *Topics {
	return &Topics{state: state, problems: problems,
		unled: map[*statemachine.Topic]map[int32]bool{}, removed: map[string]removedTopic{}}
}

// Created notes new partitions after their first election. Those without a leader count as never led.
func (e *Topics) Created(ps []*statemachine.Partition) {
	for _, p := range ps {
		if p.HasLeadership || p.Topic.UsedEpochs != 0 { // brokers have replicas, if only of an earlier topic of this name
			continue
		}
		if e.unled[p.Topic] == nil {
			e.unled[p.Topic] = map[int32]bool{}
		}
		e.unled[p.Topic][p.Partition] = true
	}
}

// NeverLed reports whether p was created in this term and has had no leader since.
func (e *Topics) NeverLed(p *statemachine.Partition) bool {
	return !p.HasLeadership && e.unled[p.Topic][p.Partition]
}

// ForgetCreation makes no partition of t count as never led.
func (e *Topics) ForgetCreation(t *statemachine.Topic) { delete(e.unled, t) }

// removedTopic is what brokers still know of a topic whose znode was removed by hand. They keep its replicas, and
// refuse lower leader epochs and another id.
type removedTopic struct {
	id     kafka.TopicID
	epochs int32
}

// Removed notes that a client has deleted the znode of t. Call it before t leaves memory.
func (e *Topics) Removed(t *statemachine.Topic) {
	left := removedTopic{id: t.ID, epochs: t.UsedEpochs}
	for _, p := range t.Partitions() {
		if p.HasLeadership {
			left.epochs = max(left.epochs, p.LeaderEpoch+1)
		}
	}
	brokersKeep := !e.state.DeletionStarted(t.Name) || hasOnlineReplica(t)
	if left.epochs > 0 && brokersKeep {
		e.removed[t.Name] = left
		e.reportRemoval(t.Name)
	}
}

// hasOnlineReplica reports whether a broker still serves a replica of t. A deletion that has started leaves a replica
// online if the write that takes it out of the ISR fails, as it does if the topic's znodes have just been removed.
func hasOnlineReplica(t *statemachine.Topic) bool {
	for _, p := range t.Partitions() {
		for _, id := range p.Assignment.Replicas {
			if p.Replica(id) == statemachine.OnlineReplica {
				return true
			}
		}
	}
	return false
}

func (e *Topics) reportRemoval(topic string) {
	path := zkpaths.TopicPath(topic)
	p := problem.At(path, problem.Accepted, "the brokers keep the records",
		"use "+zkpaths.DeleteTopics+": create the topic's znode again with the same replicas, and then create "+zkpaths.DeleteTopicPath(topic))
	p.Subject = "removal of " + path
	e.problems.Report(problem.Warning("a topic's znode was removed by hand; brokers keep its records", logrus.Fields{"topic": topic}), p)
}

// BrokersKeep reports whether brokers still have the replicas of a removed topic of this name.
func (e *Topics) BrokersKeep(name string) bool {
	_, ok := e.removed[name]
	return ok
}

// KeptID returns the id under which brokers keep a removed topic, unless another topic has that id now.
func (e *Topics) KeptID(name string) (kafka.TopicID, bool) {
	id := e.removed[name].id
	return id, !id.IsZero() && e.state.TopicByID(id) == nil
}

// Restore lets a topic continue above the epochs of a removed one of the same name, and reports whether there was one.
func (e *Topics) Restore(t *statemachine.Topic) bool {
	left, ok := e.removed[t.Name]
	if !ok {
		return false
	}
	delete(e.removed, t.Name)
	t.UsedEpochs = left.epochs
	line := problem.Info("the znode of a topic that was removed by hand is back; brokers continue with the replicas that they still have",
		logrus.Fields{"topic": t.Name, "leader_epoch": left.epochs})
	p := problem.At(zkpaths.TopicPath(t.Name), problem.Accepted, "the brokers still have the records of the removed topic of this name",
		"from Kafka 3.3 on, restart the brokers that had its replicas, since they may ignore their new roles; "+
			"to delete the records, give it its old replicas, and then create "+zkpaths.DeleteTopicPath(t.Name))
	p.Subject = "topic " + t.Name
	e.problems.Report(line, p)
	return true
}
