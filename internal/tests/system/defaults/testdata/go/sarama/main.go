// The driver for sarama.
package main

import (
	"context"
	"log"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/defaults/testdata/go/driver"
)

func main() { (&driver.Library{NewProducer: newProducer, Consume: consume}).Serve() }

type producer struct{ sarama.SyncProducer }

func newProducer(servers []string) (driver.Producer, error) {
	p, err := sarama.NewSyncProducer(servers, nil)
	return producer{p}, err
}

func (p producer) Write(topic, value string) error {
	_, _, err := p.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)})
	return err
}

func consume(ctx context.Context, s driver.Subscription) error {
	config := sarama.NewConfig()
	if slices.Contains(s.Settings, "cooperative") {
		config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{sarama.NewBalanceStrategyCooperativeSticky()}
	}
	group, err := sarama.NewConsumerGroup(s.Servers, s.Group, config)
	if err != nil {
		return err
	}
	for ctx.Err() == nil { // a call lasts until the next rebalance
		if err := group.Consume(ctx, []string{s.Topic}, handler{s.Read}); err != nil {
			log.Println(s.Group, err)
		}
	}
	return group.Close()
}

type handler struct{ read func([]byte) }

func (handler) Setup(sarama.ConsumerGroupSession) error {
	time.Sleep(driver.CallbackTime)
	return nil
}

func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		h.read(message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}
