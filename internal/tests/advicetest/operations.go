package advicetest

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The ordinary operations.
const (
	Creation        = "creation"
	AddedPartitions = "added partitions"
	Reassignment    = "reassignment"
	NewFollowers    = "new followers"
	Deletion        = "deletion"
	RollingRestart  = "rolling restart"
)

// operations choose at random between a znode and a request, where Kafka offers both.
var operations = []struct {
	name string
	run  func(*cluster)
}{
	{Creation, (*cluster).createTopic},
	{AddedPartitions, (*cluster).addPartitions},
	{Reassignment, (*cluster).reassign},
	{NewFollowers, (*cluster).replaceFollowers},
	{Deletion, (*cluster).deleteTopic},
	{RollingRestart, (*cluster).restartAll},
}

// grow adds some partitions with random replicas.
func (c *cluster) grow(topic *zkpaths.Topic, factor int) {
	for range 1 + c.rng.Intn(4) {
		topic.Partitions = append(topic.Partitions, zkpaths.PartitionAssignment{Partition: int32(len(topic.Partitions)),
			ReplicaAssignment: kafka.ReplicaAssignment{Replicas: c.replicas(factor)}})
	}
}

func (c *cluster) createTopic() {
	name, topic, factor := fmt.Sprint("t", len(c.topics)), zkpaths.Topic{Version: 2}, 2+c.rng.Intn(2)
	c.topics = append(c.topics, name)
	c.grow(&topic, factor)
	config := map[string]string{"min.insync.replicas": fmt.Sprint(factor - 1)}
	if c.coin() {
		c.put(zkpaths.TopicConfigPath(name), zkpaths.EncodeConfig(config))
		c.put(zkpaths.TopicPath(name), zkpaths.EncodeTopic(topic))
	} else {
		request := events.NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1, Assignment: map[int32]ids{}, Configs: config}
		for _, p := range topic.Partitions {
			request.Assignment[p.Partition] = p.Replicas
		}
		c.Active().Put(events.CreateTopics{Topics: []events.NewTopic{request}, Reply: func([]events.NewTopicResult) {}})
	}
}

func (c *cluster) addPartitions() {
	name := c.topics[0]
	topic := c.topic(name)
	c.grow(&topic, len(topic.Partitions[0].Replicas))
	if c.coin() {
		c.put(zkpaths.TopicPath(name), zkpaths.EncodeTopic(topic))
	} else {
		c.Active().Put(events.CreatePartitions{Topics: []events.MorePartitions{{Topic: name, Count: int32(len(topic.Partitions))}},
			Reply: func([]events.MorePartitionsResult) {}})
	}
}

// reassign gives every partition a random replica list, and each topic a random replication factor.
func (c *cluster) reassign() {
	var moves []zkpaths.Reassignment
	for _, name := range c.topics {
		factor := 1 + c.rng.Intn(3)
		for _, p := range c.topic(name).Partitions {
			tp, target := kafka.TopicPartition{Topic: name, Partition: p.Partition}, c.replicas(factor)
			moves = append(moves, zkpaths.Reassignment{Partition: tp, Replicas: target})
		}
	}
	c.move(moves)
}

// replaceFollowers reassigns a topic of which one broker leads enough partitions that a single
// other leader is within the tolerated imbalance. One partition only changes its preferred leader.
func (c *cluster) replaceFollowers() {
	b, topic := c.replicas(3), zkpaths.Topic{Version: 2}
	var moves []zkpaths.Reassignment
	for n := range int32(11) {
		from, to := ids{b[0], b[1]}, ids{b[0], b[2]}
		if n == 0 {
			from, to = ids{b[1], b[0]}, from
		}
		topic.Partitions = append(topic.Partitions, zkpaths.PartitionAssignment{Partition: n, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: from}})
		moves = append(moves, zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: "wide", Partition: n}, Replicas: to})
	}
	c.put(zkpaths.TopicPath("wide"), zkpaths.EncodeTopic(topic))
	c.rest()
	c.move(moves)
}

func (c *cluster) move(moves []zkpaths.Reassignment) {
	if c.coin() {
		c.put(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments(moves))
	} else {
		var rows []events.ReassignmentRow
		for _, m := range moves {
			rows = append(rows, events.ReassignmentRow{Partition: m.Partition, Target: m.Replicas})
		}
		c.Active().Put(events.AlterReassignments{Partitions: rows, Reply: func(kafka.ErrorCode, []events.RowError) {}})
	}
}

func (c *cluster) deleteTopic() {
	if c.coin() {
		c.put(zkpaths.DeleteTopicPath(c.topics[0]), nil)
	} else {
		c.Active().Put(events.DeleteTopics{Topics: []events.TopicRef{{Name: c.topics[0]}}, Reply: func([]events.DeletedTopic) {}})
	}
}

// restartAll shuts each broker down in a controlled way, starts it, and waits until it is in sync.
func (c *cluster) restartAll() {
	for _, id := range c.replicas(len(c.brokers)) {
		c.away = id
		c.Active().Put(events.ControlledShutdown{Broker: id, BrokerEpoch: c.Brokers[id].Epoch, Reply: func(kafka.ErrorCode, []kafka.TopicPartition) {}})
		c.settle()
		c.Crash(id)
		c.record() // the end of a session is not a write
		c.settle()
		c.start(id)
		c.rest()
	}
}
