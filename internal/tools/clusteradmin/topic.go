package clusteradmin

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Topic is one topic as the tools show it.
type Topic struct {
	Name       string            `json:"topic"`
	ID         string            `json:"topic_id,omitempty"`
	Config     map[string]string `json:"config,omitempty"`
	Deleting   bool              `json:"marked_for_deletion,omitempty"`
	Partitions []Partition       `json:"partitions"`
	Error      string            `json:"error,omitempty"`

	payload zkpaths.Topic
	version int32
	surroundings

	denied error // why ACLs hide the topic
}

// Partition is one partition. Leader is -1 if it has no leader.
type Partition struct {
	Partition int32            `json:"partition"`
	Leader    kafka.BrokerID   `json:"leader"`
	Replicas  []kafka.BrokerID `json:"replicas"`
	ISR       []kafka.BrokerID `json:"isr"`
	Adding    []kafka.BrokerID `json:"adding,omitempty"`
	Removing  []kafka.BrokerID `json:"removing,omitempty"`
	Offline   []kafka.BrokerID `json:"offline_replicas,omitempty"` // only brokers know them
	Epoch     int32            `json:"leader_epoch"`
	Error     string           `json:"error,omitempty"`

	// neverLed means that the state znode is missing. A broker's metadata cannot show that: Kafka 2.4 gives no leader
	// epoch for any partition without a leader, and older releases give none at all.
	neverLed bool
}

// Assignment returns the replicas, with those being added and removed.
func (p Partition) Assignment() kafka.ReplicaAssignment {
	return kafka.ReplicaAssignment{Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing}
}

// Find returns a partition by its number.
func (t Topic) Find(partition int32) (Partition, bool) {
	i, ok := slices.BinarySearchFunc(t.Partitions, partition, func(p Partition, n int32) int { return int(p.Partition - n) })
	if !ok {
		return Partition{}, false
	}
	return t.Partitions[i], true
}

// TopicIndex maps names to topics.
type TopicIndex map[string]Topic

// IndexTopics indexes topics by name.
func IndexTopics(topics []Topic) TopicIndex {
	index := make(TopicIndex, len(topics))
	for _, t := range topics {
		index[t.Name] = t
	}
	return index
}

func (x TopicIndex) partition(tp kafka.TopicPartition) (Partition, bool) {
	return x[tp.Topic].Find(tp.Partition)
}

// Move is one move in progress.
type Move struct {
	Partition string           `json:"partition"`
	Replicas  []kafka.BrokerID `json:"replicas"`
	Adding    []kafka.BrokerID `json:"adding"`
	Removing  []kafka.BrokerID `json:"removing"`
	Target    []kafka.BrokerID `json:"target"`
	Source    string           `json:"source,omitempty"` // "znode" until the controller starts the move

	topicPartition kafka.TopicPartition
	ignored        string // why the controller will not start the move, if that is known
}

func moveOf(tp kafka.TopicPartition, a kafka.ReplicaAssignment) Move {
	return Move{Partition: tp.String(), Replicas: a.Replicas, Adding: a.Adding, Removing: a.Removing, Target: a.Target(), topicPartition: tp}
}

func (m Move) assignment() kafka.ReplicaAssignment {
	return kafka.ReplicaAssignment{Replicas: m.Replicas, Adding: m.Adding, Removing: m.Removing}
}

func indexMoves(moves []Move) map[kafka.TopicPartition]Move {
	index := make(map[kafka.TopicPartition]Move, len(moves))
	for _, o := range moves {
		index[o.topicPartition] = o
	}
	return index
}

// markMoves sets Adding and Removing, which a Metadata response does not have.
func markMoves(topics []Topic, moves []Move) {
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

// PartitionsOf returns the partitions of moves, in order.
func PartitionsOf(moves []zkpaths.Reassignment) []kafka.TopicPartition {
	tps := make([]kafka.TopicPartition, len(moves))
	for i, m := range moves {
		tps[i] = m.Partition
	}
	return tps
}

// TopicsOf returns the topics of tps, each once.
func TopicsOf(tps []kafka.TopicPartition) []string {
	names := make([]string, len(tps))
	for i, tp := range tps {
		names[i] = tp.Topic
	}
	return slicesx.Distinct(names)
}

// LiveBrokers returns the registered brokers by id.
func LiveBrokers(ctx context.Context, admin Reader) (map[kafka.BrokerID]placement.BrokerRack, error) {
	brokers, err := admin.Brokers(ctx)
	live := map[kafka.BrokerID]placement.BrokerRack{}
	for _, b := range brokers {
		live[b.ID] = b
	}
	return live, err
}
