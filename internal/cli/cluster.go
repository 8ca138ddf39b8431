package cli

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// topicView is one topic as the tools show it.
type topicView struct {
	Name       string            `json:"topic"`
	ID         string            `json:"topic_id,omitempty"`
	Config     map[string]string `json:"config,omitempty"`
	Deleting   bool              `json:"marked_for_deletion,omitempty"`
	Partitions []partitionView   `json:"partitions"`
	Error      string            `json:"error,omitempty"`

	payload zkpaths.Topic
	version int32
}

// partitionView is one partition. Leader is -1 if it has no leader.
type partitionView struct {
	Partition int32            `json:"partition"`
	Leader    kafka.BrokerID   `json:"leader"`
	Replicas  []kafka.BrokerID `json:"replicas"`
	ISR       []kafka.BrokerID `json:"isr"`
	Adding    []kafka.BrokerID `json:"adding,omitempty"`
	Removing  []kafka.BrokerID `json:"removing,omitempty"`
	Epoch     int32            `json:"leader_epoch"`
	Error     string           `json:"error,omitempty"`
}

func (p partitionView) assignment() kafka.ReplicaAssignment {
	return kafka.ReplicaAssignment{Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing}
}

// underReplicated reports whether the ISR lacks a replica that is not just being added.
func (p partitionView) underReplicated() bool {
	return len(kafka.Without(p.assignment().Original(), p.ISR)) > 0
}

func (t topicView) find(partition int32) (partitionView, bool) {
	i, ok := slices.BinarySearchFunc(t.Partitions, partition, func(p partitionView, n int32) int { return int(p.Partition - n) })
	if !ok {
		return partitionView{}, false
	}
	return t.Partitions[i], true
}

// internal reports whether Kafka itself owns the topic.
func (t topicView) internal() bool {
	return t.Name == "__consumer_offsets" || t.Name == "__transaction_state"
}

// anyLeader returns a broker that leads a partition of the topic, or NoLeader.
func (t topicView) anyLeader() kafka.BrokerID {
	for _, p := range t.Partitions {
		if p.Leader >= 0 {
			return p.Leader
		}
	}
	return kafka.NoLeader
}

// topicIndex maps names to topics.
type topicIndex map[string]topicView

func indexTopics(topics []topicView) topicIndex {
	index := make(topicIndex, len(topics))
	for _, t := range topics {
		index[t.Name] = t
	}
	return index
}

func (x topicIndex) partition(tp kafka.TopicPartition) (partitionView, bool) {
	return x[tp.Topic].find(tp.Partition)
}

// ongoing is one move in progress.
type ongoing struct {
	Partition string           `json:"partition"`
	Replicas  []kafka.BrokerID `json:"replicas"`
	Adding    []kafka.BrokerID `json:"adding"`
	Removing  []kafka.BrokerID `json:"removing"`
	Target    []kafka.BrokerID `json:"target"`
	Source    string           `json:"source,omitempty"` // "znode" until the controller starts the move

	tp kafka.TopicPartition
}

func ongoingOf(tp kafka.TopicPartition, a kafka.ReplicaAssignment) ongoing {
	return ongoing{Partition: tp.String(), Replicas: a.Replicas, Adding: a.Adding, Removing: a.Removing, Target: a.Target(), tp: tp}
}

func indexMoves(moves []ongoing) map[kafka.TopicPartition]ongoing {
	index := make(map[kafka.TopicPartition]ongoing, len(moves))
	for _, o := range moves {
		index[o.tp] = o
	}
	return index
}

// markMoves sets Adding and Removing, which a Metadata response does not have.
func markMoves(topics []topicView, moves []ongoing) {
	moving := indexMoves(moves)
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if o, ok := moving[kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}]; ok {
				p.Replicas, p.Adding, p.Removing = o.Replicas, o.Adding, o.Removing
			}
		}
	}
}

func partitionsOf(moves []zkpaths.Reassignment) []kafka.TopicPartition {
	tps := make([]kafka.TopicPartition, len(moves))
	for i, m := range moves {
		tps[i] = m.Partition
	}
	return tps
}

func topicsOf(tps []kafka.TopicPartition) []string {
	names := make([]string, len(tps))
	for i, tp := range tps {
		names[i] = tp.Topic
	}
	return distinct(names)
}

// distinct removes repeats in place and keeps the order.
func distinct(names []string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(names, func(name string) bool {
		repeat := seen[name]
		seen[name] = true
		return repeat
	})
}

// liveBrokers returns the registered brokers by id.
func liveBrokers(ctx context.Context, admin clusterReader) (map[kafka.BrokerID]reassign.BrokerRack, error) {
	brokers, err := admin.brokers(ctx)
	live := map[kafka.BrokerID]reassign.BrokerRack{}
	for _, b := range brokers {
		live[b.ID] = b
	}
	return live, err
}
