package zkpaths_test

import (
	"fmt"
	"log"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Creating this znode, with any ZooKeeper client, asks the controller to reassign a partition.
func ExampleEncodeReassignments() {
	plan := zkpaths.EncodeReassignments([]zkpaths.Reassignment{{
		Partition: kafka.TopicPartition{Topic: "orders", Partition: 0},
		Replicas:  []kafka.BrokerID{3, 2},
	}})
	fmt.Println(zkpaths.ReassignPartitions)
	fmt.Println(string(plan))
	// Output:
	// /admin/reassign_partitions
	// {"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,2]}]}
}

// A partition's state znode names its leader and its in-sync replicas.
func ExampleDecodePartitionState() {
	orders := kafka.TopicPartition{Topic: "orders", Partition: 0}
	fmt.Println(zkpaths.PartitionStatePath(orders))

	// A ZooKeeper client returns the data and the znode's version for that path.
	data := []byte(`{"controller_epoch":1,"leader":3,"version":1,"leader_epoch":2,"isr":[2,3]}`)
	const znodeVersion = 4
	state, err := zkpaths.DecodePartitionState(orders, data, znodeVersion)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("leader", state.Leader, "in sync", state.ISR)
	// Output:
	// /brokers/topics/orders/partitions/0/state
	// leader 3 in sync [2 3]
}
