package assembly_test

import (
	"context"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// A controller and two brokers run on a ZooKeeper. One znode creates a topic, a Kafka client produces a
// record, another znode reassigns the partition, and a group consumes the record from the new leader.
// The second run finds the topic in ZooKeeper, but not its record, which was in memory.
func Example() {
	server := must(zktest.NewZooKeeper())
	defer server.Close()
	address := server.Connect() // or the HOST:PORT of your own ZooKeeper

	for range 2 {
		runCluster(zkstore.Options{Servers: []string{address}, Chroot: "/sandbox"})
	}
	// Output:
	// broker 1 leads
	// broker 2 leads
	// offset 0: two coffees
	// broker 2 leads
	// broker 1 leads
	// offset 0: two coffees
}

func runCluster(zooKeeper zkstore.Options) {
	version := kafka.V3_9IV0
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
	check(b.Ready(ctx))

	session := must(zkstore.Dial(ctx, zooKeeper, nil)) // any ZooKeeper client would do
	defer session.Close(ctx)
	create(ctx, session, "/config/topics/orders", `{"version":1,"config":{}}`)
	create(ctx, session, "/brokers/topics/orders", `{"version":1,"partitions":{"0":[1]}}`)
	leader := awaitLeader(ctx, session)
	fmt.Printf("broker %d leads\n", leader)

	producer := must(kgo.NewClient(
		kgo.SeedBrokers(b.Bootstrap()...),
		kgo.MetadataMinAge(100*time.Millisecond), // to see a new leader soon
	))
	defer producer.Close()
	check(producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("two coffees")}).FirstErr())

	target := 1
	if leader == 1 {
		target = 2
	}
	plan := fmt.Sprintf(`{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[%d]}]}`, target)
	create(ctx, session, "/admin/reassign_partitions", plan)
	for get(ctx, session, "/admin/reassign_partitions").Code != zkpaths.NoNode { // the controller deletes it when it is done
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Printf("broker %d leads\n", awaitLeader(ctx, session))

	consumer := must(kgo.NewClient(
		kgo.SeedBrokers(b.Bootstrap()...),
		kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
	))
	defer consumer.Close()
	fetches := consumer.PollFetches(ctx)
	check(fetches.Err())
	for _, record := range fetches.Records() {
		fmt.Printf("offset %d: %s\n", record.Offset, record.Value)
	}
}

// create creates a znode, unless an earlier run has done so.
func create(ctx context.Context, session *zkstore.Session, path, data string) {
	outcome := must(session.Transact(ctx, []zkpaths.Write{{Op: zkpaths.Create, Path: path, Data: []byte(data)}}))[0]
	if outcome.Code != zkpaths.NodeExists {
		check(outcome.Error(path))
	}
}

func get(ctx context.Context, session *zkstore.Session, path string) zkpaths.Node {
	return must(session.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: path}}))[0]
}

// awaitLeader waits until the controller has written a leader to /brokers/topics/orders/partitions/0/state.
func awaitLeader(ctx context.Context, session *zkstore.Session) kafka.BrokerID {
	partition := kafka.TopicPartition{Topic: "orders", Partition: 0}
	for ; ; time.Sleep(10 * time.Millisecond) {
		znode := get(ctx, session, zkpaths.PartitionStatePath(partition))
		if znode.Code == zkpaths.NoNode {
			continue
		}
		state := must(zkpaths.DecodePartitionState(partition, znode.Data, znode.Stat.Version))
		if state.Leader != kafka.NoLeader {
			return state.Leader
		}
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}
