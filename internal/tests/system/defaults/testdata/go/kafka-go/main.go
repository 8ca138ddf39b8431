// The driver for kafka-go, whose Reader has no assignment callback.
package main

import (
	"context"
	"log"
	"slices"

	"github.com/segmentio/kafka-go"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/defaults/testdata/go/driver"
)

func main() { (&driver.Library{NewProducer: newProducer, Consume: consume}).Serve() }

type producer struct{ *kafka.Writer }

func newProducer(servers []string) (driver.Producer, error) {
	return producer{&kafka.Writer{Addr: kafka.TCP(servers...)}}, nil
}

func (p producer) Write(topic, value string) error {
	return p.WriteMessages(context.Background(), kafka.Message{Topic: topic, Value: []byte(value)})
}

// Close also drops the connections and the metadata that all Writers share.
func (p producer) Close() error {
	defer kafka.DefaultTransport.(*kafka.Transport).CloseIdleConnections()
	return p.Writer.Close()
}

func consume(ctx context.Context, s driver.Subscription) error {
	config := kafka.ReaderConfig{Brokers: s.Servers, GroupID: s.Group, Topic: s.Topic}
	if slices.Contains(s.Settings, "latest") {
		config.StartOffset = kafka.LastOffset
	}
	reader := kafka.NewReader(config)
	for ctx.Err() == nil {
		message, err := reader.FetchMessage(ctx) // ReadMessage would drop a record whose commit fails
		if err == nil {
			s.Read(message.Value)
			err = reader.CommitMessages(ctx, message)
		}
		if err != nil && ctx.Err() == nil {
			log.Println(s.Group, err)
		}
	}
	return reader.Close()
}
