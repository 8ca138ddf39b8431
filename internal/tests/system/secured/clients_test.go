package secured

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
)

// The topic of all tests.
const (
	topic      = "orders"
	partitions = 2
)

func (c *cluster) client(user string, seed int, options ...kgo.Opt) *kgo.Client {
	config, err := clientconfig.Read(filepath.Join(c.dir, user+".properties"), java.Decoder{})
	c.check(err)
	options = append(options, kgo.SeedBrokers(c.addrs[seed]), kgo.MetadataMinAge(50*time.Millisecond), kgo.RequestTimeoutOverhead(time.Minute),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }), kgo.RequestRetries(1000), kgo.RetryTimeout(patience))
	client, err := kgo.NewClient(append(config.Options(patience), options...)...)
	c.check(err)
	c.Cleanup(client.Close)
	return client
}

// awaitMetadata waits until the metadata that each running node gives to user is accepted.
func (c *cluster) awaitMetadata(user string, accept func(*kmsg.MetadataResponse) error) {
	c.Helper()
	for id := range c.nodes {
		client := c.client(user, id)
		c.await(func() error {
			req := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(topic)}}}
			resp, err := req.RequestWith(c.limit(), client.SeedBrokers()[0])
			if err == nil {
				err = accept(resp)
			}
			return errorUnless(err == nil, "node %d: %w", id, err)
		})
		client.Close()
	}
}

// awaitController waits until all nodes know the controller and each other.
func (c *cluster) awaitController(id int) {
	c.Helper()
	c.awaitMetadata("admin", func(m *kmsg.MetadataResponse) error {
		return errorUnless(int(m.ControllerID) == id && len(m.Brokers) == len(c.nodes), "controller %d, brokers %v", m.ControllerID, m.Brokers)
	})
}

func (c *cluster) awaitTopicError(user string, want error) {
	c.Helper()
	c.awaitMetadata(user, func(m *kmsg.MetadataResponse) error {
		got := kerr.ErrorForCode(m.Topics[0].ErrorCode)
		return errorUnless(errors.Is(got, want), "%s gets %v, want %v", user, got, want)
	})
}

// awaitLeaders waits until all nodes report each partition's leader and sorted ISR, as in "1[1 2] 2[2]".
func (c *cluster) awaitLeaders(want string) {
	c.Helper()
	c.awaitMetadata("admin", func(m *kmsg.MetadataResponse) error {
		got := make([]string, partitions)
		for _, p := range m.Topics[0].Partitions {
			slices.Sort(p.ISR)
			got[p.Partition] = fmt.Sprintf("%d%v", p.Leader, p.ISR)
		}
		return errorUnless(strings.Join(got, " ") == want, "leaders %v, want %s", got, want)
	})
}

// roundTrip appends records as alice and reads back all that were ever produced.
// Each record is larger than a TLS record.
func (c *cluster) roundTrip() {
	c.Helper()
	value := func(partition int32, n int) string { return strings.Repeat(fmt.Sprintf("%d/%03d", partition, n), 4000) }
	var records []*kgo.Record
	for range 10 {
		for p := range int32(partitions) {
			records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: []byte(value(p, c.produced))})
		}
		c.produced++
	}
	client := c.client("alice", 1, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.UnknownTopicRetries(-1), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	ctx := c.limit()
	defer context.AfterFunc(ctx, client.Close)() // an idempotent producer outlasts its context
	c.check(client.ProduceSync(ctx, records...).FirstErr())
	for read := make([]int, partitions); slices.Min(read) < c.produced; {
		fetches := client.PollFetches(ctx)
		c.check(fetches.Err())
		for _, r := range fetches.Records() {
			if string(r.Value) != value(r.Partition, read[r.Partition]) {
				c.Fatalf("record %d of partition %d begins with %.5s", read[r.Partition], r.Partition, r.Value)
			}
			read[r.Partition]++
		}
	}
}
