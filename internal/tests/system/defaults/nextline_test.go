package defaults

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// nextLine uses one producer and one consumer after each call of a fixture. Both stay connected throughout,
// unless the table says that they cannot.
func nextLine(s stage, l library) {
	var producer *client
	write := func(topic, value string) (stored func()) {
		if producer != nil && l.staleProducer {
			producer.close()
			producer = nil
		}
		if producer == nil {
			producer = s.driver.producer(s.fixture)
		}
		return s.beginWrite(producer, topic, value)
	}
	stored := write("orders", "after-the-start")
	stored()

	orders := s.newProbe("orders")
	consumer := s.join("billing")
	s.awaitReading("billing", 1)
	orders.expect("after-the-wait", consumer)

	s.post("topics", object{"name": "audit", "partitions": partitions})
	stored = write("audit", "after-a-new-topic")
	auditor := s.driver.consumer(s.fixture, "auditors", "audit", s.settings...)
	audit := s.newProbe("audit")
	s.awaitReading("auditors", 1)
	audit.expect("after-a-new-topic", auditor)
	stored()
	auditor.close() // after the reset, it might have its topic created again

	// Each broker leads a partition of the topic, and the first of these two coordinates the group.
	var group struct{ Coordinator int }
	s.get("groups/billing", &group)
	s.post("faults", object{"op": "kill", "broker": group.Coordinator})
	s.post("faults", object{"op": "cut-zookeeper", "broker": group.Coordinator%3 + 1})
	s.post("faults", object{"op": "heal"})
	stored = write("orders", "after-heal")
	orders.expect("after-heal", consumer)
	stored()

	if l.staleConsumer {
		s.awaitCommit("billing", "orders") // aiokafka hangs if it is closed before it has found the new coordinator
		consumer.close()
	}
	s.resetWatched()
	stored = write("orders", "after-reset")
	if l.staleConsumer {
		consumer = s.join("billing")
	}
	s.awaitReading("billing", 1) // the reference asks for this, since the member has to join again
	orders.expect("after-reset", consumer)
	stored()
}

// beginWrite lets a producer write a value. The function that it returns fails the test unless the producer
// reports success and the topic has the value.
func (f *fixture) beginWrite(producer *client, topic, value string) (stored func()) {
	result := producer.begin("write", topic, value)
	return func() {
		f.t.Helper()
		check(f.t, result())
		check(f.t, testenv.Poll(testenv.Patience, func() error { // with acks=0, the report comes first
			if !slices.Contains(f.values(topic), value) {
				return fmt.Errorf("the producer has reported %s as written, but %s lacks it", value, topic)
			}
			return nil
		}))
	}
}

// resetWatched resets the fixture while each broker is asked for Metadata without a pause, which is more often
// than any library asks. Every answer must have the brokers and the topic.
func (f *fixture) resetWatched() {
	ctx, stop := context.WithCancel(f.t.Context())
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer stop()
	for _, broker := range f.connect(kgo.RequestRetries(0)).SeedBrokers() {
		watchers.Go(func() {
			for ctx.Err() == nil {
				answer, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, broker)
				if err != nil { // the broker is being replaced
					time.Sleep(time.Millisecond)
				} else if len(answer.Brokers) == 0 || !slices.ContainsFunc(answer.Topics, isOrders) {
					f.t.Errorf("during reset, Metadata has %d brokers and %d topics", len(answer.Brokers), len(answer.Topics))
					return
				}
			}
		})
	}
	f.post("faults", object{"op": "reset"})
}

func isOrders(topic kmsg.MetadataResponseTopic) bool { return *topic.Topic == "orders" }
