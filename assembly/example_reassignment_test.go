package assembly_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// A controller and two brokers run on a ZooKeeper. One znode creates a topic, and another reassigns its partition.
func Example_reassignment() {
	server := must(zktest.NewZooKeeper())
	defer server.Close()
	address := server.Connect() // or the HOST:PORT of your own ZooKeeper

	version := kafka.V3_9IV0
	zooKeeper := zkstore.Options{Servers: []string{address}, Chroot: "/sandbox"}
	logger := logrus.New()
	logger.SetLevel(logrus.WarnLevel)

	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()

	c := must(assembly.NewController(ctx, assembly.ControllerOptions{
		Rules:     assembly.Defaults(1000, version), // an id that no broker has
		ZooKeeper: zooKeeper,
		// Leaders send their ISR changes to the advertised address.
		Listeners: []assembly.Listener{{
			Name:      "PLAINTEXT",
			Bind:      "127.0.0.1:0",
			Advertise: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1"}},
		}},
		Log: logger,
	}))
	running.Go(func() { check(c.Run(ctx)) })

	b := must(assembly.NewBrokers(ctx, assembly.BrokersOptions{
		Brokers: []assembly.BrokerOptions{
			assembly.LocalBroker(1, "127.0.0.1", 0, version),
			assembly.LocalBroker(2, "127.0.0.1", 0, version),
		},
		ZooKeeper: zooKeeper,
		Log:       logger,
	}))
	running.Go(func() { check(b.Run(ctx)) })
	check(c.Await(ctx, func(g controller.Gauges) bool { return g.Ready && g.ActiveBrokers == 2 }))

	// Any ZooKeeper client could do the rest.
	session := must(zkstore.Dial(ctx, zooKeeper, nil))
	defer session.Close(ctx)
	create := func(path, data string) {
		outcomes := must(session.Transact(ctx, []zkpaths.Write{{Op: zkpaths.Create, Path: path, Data: []byte(data)}}))
		check(outcomes[0].Error(path))
	}
	get := func(path string) zkpaths.Node {
		return must(session.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: path}}))[0]
	}
	show := func(when string) {
		partition := kafka.TopicPartition{Topic: "orders", Partition: 0}
		znode := get(zkpaths.PartitionStatePath(partition))
		state := must(zkpaths.DecodePartitionState(partition, znode.Data, znode.Stat.Version))
		fmt.Printf("%s: leader %d, ISR %v\n", when, state.Leader, state.ISR)
	}

	create("/config/topics/orders", `{"version":1,"config":{}}`)
	create("/brokers/topics/orders", `{"version":1,"partitions":{"0":[1]}}`)
	check(c.Await(ctx, func(g controller.Gauges) bool { return g.Partitions == 1 }))
	show("created")

	create("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[2]}]}`)
	for get("/admin/reassign_partitions").Code != zkpaths.NoNode { // the controller deletes it when it is done
		time.Sleep(10 * time.Millisecond)
	}
	show("reassigned")
	// Output:
	// created: leader 1, ISR [1]
	// reassigned: leader 2, ISR [2]
}
