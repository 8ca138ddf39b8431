package krafttest

import (
	"crypto/sha256"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	// ClusterID is the id of the cluster in every tree.
	ClusterID = "AAAAAAAAAAAAAAAAAAAAAQ"
	// ControllerID is the node id of the KRaft controller.
	ControllerID = 3000
	// UserPath is the znode of the user that has a quota.
	UserPath = zkpaths.ConfigUsers + "/alice%40x"
)

type ids = treetest.IDs

// Base returns the tree G. Broker 1 is the controller. The brokers' host names
// must never be dialed; Listen replaces them.
func Base() *treetest.Builder {
	b := empty(3)
	Topic(b, "pay", ids{1, 2, 3}, ids{2, 3, 1})
	Topic(b, "log", ids{1, 2}, ids{3, 1})
	Config(b, zkpaths.TopicConfigPath("pay"), "retention.ms", "86400000")
	Config(b, UserPath, "producer_byte_rate", "1024")
	return b
}

// Large returns a healthy cluster with brokers numbered from 1 and topics of
// twenty partitions with three replicas.
func Large(brokers, partitions int) *treetest.Builder {
	b := empty(brokers)
	id := func(n int) kafka.BrokerID { return kafka.BrokerID(n%brokers + 1) }
	for first := 0; first < partitions; first += 20 {
		var lists []ids
		for n := first; n < min(first+20, partitions); n++ {
			lists = append(lists, ids{id(n), id(n + 1), id(n + 2)})
		}
		Topic(b, fmt.Sprintf("t%06d", first/20), lists...)
	}
	return b
}

func empty(brokers int) *treetest.Builder {
	b := treetest.New()
	b.Set(zkpaths.ClusterID, zkpaths.EncodeClusterID(ClusterID))
	for id := range kafka.BrokerID(brokers) {
		b.Broker(id+1, "")
	}
	b.Controller(1)
	return b
}

// Listen gives a registered broker a loopback port as its only endpoint.
func Listen(b *treetest.Builder, id kafka.BrokerID, port int32) {
	broker := kafka.Broker{ID: id, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: port}}}
	b.Set(zkpaths.BrokerPath(id), zkpaths.EncodeBroker(zkpaths.Registration{Broker: broker, JMXPort: -1, Timestamp: treetest.Mtime}))
}

// TopicID returns the id that Topic gives to a topic.
func TopicID(name string) kafka.TopicID {
	sum := sha256.Sum256([]byte(name))
	return kafka.TopicID(sum[:16])
}

// Topic is like Builder.Topic, but the topic has an id.
func Topic(b *treetest.Builder, name string, replicas ...ids) {
	b.Topic(name, replicas...)
	EditTopic(b, name, func(t *zkpaths.Topic) { t.Version, t.ID = 3, TopicID(name) })
}

// EditTopic changes the znode of a topic. It panics if there is no such topic.
func EditTopic(b *treetest.Builder, name string, edit func(*zkpaths.Topic)) {
	z, _ := b.Get(zkpaths.TopicPath(name))
	topic := must(zkpaths.DecodeTopic(name, z.Data))
	edit(&topic)
	b.Set(z.Path, zkpaths.EncodeTopic(topic))
}

// Config writes a configuration with a single key.
func Config(b *treetest.Builder, path, key, value string) {
	b.Set(path, zkpaths.EncodeConfig(map[string]string{key: value}))
}

// Claim writes the /controller of a KRaft controller with the given epoch.
func Claim(b *treetest.Builder, epoch int32) {
	b.Delete(zkpaths.Controller)
	b.Set(zkpaths.Controller, zkpaths.EncodeController(zkpaths.ControllerNode{Broker: ControllerID, Timestamp: treetest.Mtime, KRaftEpoch: epoch}))
}

// Migration returns the payload of /migration for the given offset.
func Migration(offset int64) []byte {
	return zkpaths.EncodeMigration(zkpaths.MigrationState{KRaftController: ControllerID, KRaftEpoch: 1, MetadataOffset: offset, MetadataEpoch: 1})
}

// Unclaimed returns the payload with which a KRaft quorum creates /migration.
func Unclaimed() []byte {
	return zkpaths.EncodeMigration(zkpaths.MigrationState{KRaftController: -1, KRaftEpoch: -1, MetadataOffset: -1, MetadataEpoch: -1})
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
