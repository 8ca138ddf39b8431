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
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// A controller and two brokers run on a ZooKeeper. A Kafka client produces a record, and consumes it in a group.
func Example() {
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
	check(b.Ready(ctx))

	client := must(kgo.NewClient(
		kgo.SeedBrokers(b.Bootstrap()...),
		kgo.AllowAutoTopicCreation(),
		kgo.MetadataMinAge(100*time.Millisecond), // to see the new topic soon
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
	))
	defer client.Close()
	check(client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("two coffees")}).FirstErr())

	fetches := client.PollFetches(ctx)
	check(fetches.Err())
	for _, record := range fetches.Records() {
		fmt.Printf("offset %d: %s\n", record.Offset, record.Value)
	}
	// Output:
	// offset 0: two coffees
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
