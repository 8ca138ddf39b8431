package treetest

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The epochs and the time of everything that a Builder writes.
const (
	ControllerEpoch = 5
	LeaderEpoch     = 2
	Mtime           = 1767582727000
)

// IDs is a list of brokers.
type IDs = []kafka.BrokerID

// Builder writes Kafka's znodes into a tree.
type Builder struct {
	*zkmeta.Tree
	zxid int64
}

// New returns a cluster without brokers, controller and topics.
func New() *Builder {
	b := &Builder{Tree: zkmeta.NewTree()}
	for _, path := range zkpaths.PersistentPaths(kafka.V3_9IV0) {
		b.Set(path, nil)
	}
	b.Set(zkpaths.ClusterID, zkpaths.EncodeClusterID("c3VydmV5dGVzdGNsdXN0cg"))
	b.Set(zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(ControllerEpoch))
	return b
}

// Healthy returns a cluster of three brokers in three racks, with two topics. The first
// replica of each partition leads, and all replicas are in sync.
func Healthy() *Builder {
	b := New()
	b.Broker(11, "a")
	b.Broker(12, "b")
	b.Broker(13, "c")
	b.Controller(11)
	b.Topic("pay", IDs{11, 12, 13}, IDs{12, 13, 11})
	b.Topic("log", IDs{11, 12}, IDs{13, 11})
	return b
}

// Uneven returns five brokers in three racks, and a topic that leaves broker 25 empty.
func Uneven() *Builder {
	b := New()
	for i, rack := range []string{"a", "b", "c", "a", "b"} {
		b.Broker(kafka.BrokerID(21+i), rack)
	}
	b.Controller(21)
	b.Topic("pay", IDs{21, 22}, IDs{22, 23}, IDs{23, 24}, IDs{24, 22}, IDs{21, 23}, IDs{21, 22})
	return b
}

// Large returns a healthy cluster with brokers numbered from 1 and topics of ten
// partitions with three replicas.
func Large(brokers, partitions int) *Builder {
	b := New()
	id := func(n int) kafka.BrokerID { return kafka.BrokerID(n%brokers + 1) }
	for n := range brokers {
		b.Broker(id(n), "")
	}
	b.Controller(1)
	for first := 0; first < partitions; first += 10 {
		var lists []IDs
		for n := first; n < min(first+10, partitions); n++ {
			lists = append(lists, IDs{id(n), id(n + 1), id(n + 2)})
		}
		b.Topic(fmt.Sprintf("t%06d", first/10), lists...)
	}
	return b
}

// Set creates a persistent node, or changes the payload of one that exists.
func (b *Builder) Set(path string, data []byte) { b.write(path, data, 0) }

func (b *Builder) write(path string, data []byte, owner int64) {
	b.zxid++
	z, ok := b.Get(path)
	if ok {
		z.Stat.Version++
	} else {
		z = zkmeta.Znode{Path: path, Stat: zkpaths.Stat{Czxid: b.zxid, EphemeralOwner: owner}}
	}
	z.Data, z.Stat.Mzxid, z.Stat.Mtime = data, b.zxid, Mtime
	b.Put(z)
}

func sessionOf(id kafka.BrokerID) int64 { return 0x1000000 + int64(id) }

// Broker registers a broker. Its host name must never be dialed.
func (b *Builder) Broker(id kafka.BrokerID, rack string) {
	endpoint := kafka.Endpoint{Listener: "PLAINTEXT", Host: fmt.Sprintf("k%d.example.net", id), Port: 9092}
	broker := kafka.Broker{ID: id, Rack: rack, HasRack: rack != "", Endpoints: []kafka.Endpoint{endpoint}}
	b.write(zkpaths.BrokerPath(id), zkpaths.EncodeBroker(zkpaths.Registration{Broker: broker, JMXPort: -1, Timestamp: Mtime}), sessionOf(id))
}

// Controller makes a broker the controller.
func (b *Builder) Controller(id kafka.BrokerID) {
	b.Delete(zkpaths.Controller)
	node := zkpaths.ControllerNode{Broker: id, Timestamp: Mtime, KRaftEpoch: zkpaths.NoKRaftEpoch}
	b.write(zkpaths.Controller, zkpaths.EncodeController(node), sessionOf(id))
}

// Topic writes a topic without a topic id. The first replica of each partition
// leads, and all are in sync.
func (b *Builder) Topic(name string, replicas ...IDs) {
	topic := zkpaths.Topic{Version: 2}
	for p, list := range replicas {
		topic.Partitions = append(topic.Partitions, zkpaths.PartitionAssignment{Partition: int32(p), ReplicaAssignment: kafka.ReplicaAssignment{Replicas: list}})
	}
	b.Set(zkpaths.TopicConfigPath(name), zkpaths.EncodeConfig(nil))
	b.Set(zkpaths.TopicPath(name), zkpaths.EncodeTopic(topic))
	for p, list := range replicas {
		b.State(name, int32(p), list[0], list...)
	}
}

// State writes a partition's leader and ISR.
func (b *Builder) State(topic string, partition int32, leader kafka.BrokerID, isr ...kafka.BrokerID) {
	state := kafka.Leadership{ControllerEpoch: ControllerEpoch, LeaderAndISR: kafka.LeaderAndISR{Leader: leader, LeaderEpoch: LeaderEpoch, ISR: isr}}
	b.Set(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: topic, Partition: partition}), zkpaths.EncodePartitionState(state))
}
