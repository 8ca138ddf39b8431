// The driver for franz-go.
package main

import (
	"context"
	"log"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/defaults/testdata/go/driver"
)

func main() { (&driver.Library{NewProducer: newProducer, Consume: consume}).Serve() }

type producer struct{ client *kgo.Client }

func newProducer(servers []string) (driver.Producer, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(servers...))
	return producer{client}, err
}

func (p producer) Write(topic, value string) error {
	return p.client.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()
}

func (p producer) Close() error {
	p.client.Close()
	return nil
}

var settings = map[string]kgo.Opt{
	"latest":   kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()),
	"eager":    kgo.Balancers(kgo.RangeBalancer()),
	"consumer": kgo.ServerSideBalancer(),
}

func consume(ctx context.Context, s driver.Subscription) error {
	options := []kgo.Opt{kgo.SeedBrokers(s.Servers...), kgo.ConsumerGroup(s.Group), kgo.ConsumeTopics(s.Topic),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { time.Sleep(driver.CallbackTime) })}
	for _, name := range s.Settings {
		options = append(options, settings[name])
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil
		}
		fetches.EachError(func(_ string, _ int32, err error) { log.Println(s.Group, err) })
		fetches.EachRecord(func(r *kgo.Record) { s.Read(r.Value) })
	}
}
