package listeners_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// The real controller watches a ZooKeeper, and a znode is created for each of its five main watches.
func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	server := must(zkserver.New(zkserver.Options{}))
	defer server.Close()
	zooKeeper := zkstore.Options{Servers: []string{"zookeeper:2181"}, Dialer: server.Dial} // in memory

	// Watch -> event -> queue, as "zkcontroller run" connects them.
	queue := controller.NewQueue(nil)
	watcher := listeners.Watcher{Put: queue.Put, Causes: true}
	session := must(zkstore.Dial(ctx, zooKeeper, watcher.Notify))
	defer session.Close(ctx)

	rules := controller.Options{ID: 1000, Version: kafka.V2_4IV1, DeleteTopics: true}
	c := controller.New(rules, session, nobody{}, nobody{}, queue, nil)
	c.Handle(ctx, events.Startup{}) // it is elected, and its reads set the watches
	var last record.Record
	c.SetRecorder(func(r record.Record) { last = r })

	for _, z := range []struct{ watched, child, data string }{
		{"/brokers/ids", "/1", `{"version":1,"host":"broker-1","port":9092}`},
		{"/brokers/topics", "/orders", `{"version":1,"partitions":{"0":[1]}}`},
		{"/admin/reassign_partitions", "", `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2]}]}`},
		{"/isr_change_notification", "/isr_change_0000000000", `{"version":1,"partitions":[{"topic":"orders","partition":0}]}`},
		{"/admin/delete_topics", "/orders", ""},
	} {
		must(session.Transact(ctx, []zkpaths.Write{{Op: zkpaths.Create, Path: z.watched + z.child, Data: []byte(z.data)}}))
		for last.Cause == nil || last.Cause.Path != z.watched { // the controller's own writes fire watches too
			batch, _, ok := queue.Next(ctx)
			if !ok {
				log.Fatal("no watch has fired on ", z.watched)
			}
			c.HandleTogether(ctx, batch)
		}
		fmt.Printf("%s (%s) -> %s\n", last.Cause.Path, last.Cause.Notice, last.Event)
	}
	// Output:
	// /brokers/ids (children) -> BrokerChange
	// /brokers/topics (children) -> TopicChange
	// /admin/reassign_partitions (created) -> ZkPartitionReassignment
	// /isr_change_notification (children) -> IsrChangeNotification
	// /admin/delete_topics (children) -> TopicDeletion
}

// nobody takes the place of the brokers and the timers.
type nobody struct{}

func (nobody) Add(kafka.Broker)                         {}
func (nobody) Remove(kafka.BrokerID)                    {}
func (nobody) Send(kafka.BrokerID, control.Request)     {}
func (nobody) Clear()                                   {}
func (nobody) After(time.Duration, events.Event) func() { return func() {} }

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
