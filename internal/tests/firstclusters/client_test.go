package firstclusters

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// partitions gives each broker one to lead.
const partitions = 3

var tasks = []struct {
	name string
	do   func(*cluster, context.Context, string) error
}{
	{"create", (*cluster).create},
	{"write", (*cluster).write},
	{"read", (*cluster).read},
	{"transact", (*cluster).transact},
}

func (c *cluster) clientWorks() { c.Helper(); c.clientFailsTo("") }

// clientFailsTo demands that the tasks before the named one succeed, and that this one does not.
func (c *cluster) clientFailsTo(failing string) {
	c.Helper()
	c.tries++
	c.clientTries(fmt.Sprint("orders", c.tries), failing)
}

// clientTries is clientFailsTo with a given name for the topic, the group and the transaction.
func (c *cluster) clientTries(topic, failing string) {
	c.Helper()
	for _, task := range tasks {
		limit := c.patience()
		if task.name == failing { // clients retry most errors without end
			limit = time.Second
			if c.real {
				limit = 10 * time.Second
			}
		}
		ctx, cancel := context.WithTimeout(c.Context(), limit)
		err := task.do(c, ctx, topic)
		cancel()
		if (err != nil) != (task.name == failing) {
			c.Fatalf("%s: the client's error is %v, and doctor says:\n%v", task.name, err, c.doctor())
		}
		if err != nil {
			c.Logf("the client fails to %s: %v", task.name, err)
			return
		}
	}
}

// client connects to the first broker, on the listener CLIENTS if it has that. It is closed when ctx ends.
func (c *cluster) client(ctx context.Context, options ...kgo.Opt) *kgo.Client {
	seed := c.brokers[0].address()
	if strings.Contains(c.brokers[0].settings["listeners"], "CLIENTS") {
		seed = c.brokers[0].second
	}
	return c.clientOf(ctx, seed, options...)
}

func (c *cluster) clientOf(ctx context.Context, seed string, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(seed), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
		kgo.RequestRetries(10_000), kgo.UnknownTopicRetries(-1), kgo.FetchMaxWait(100*time.Millisecond))...)
	c.must(err)
	context.AfterFunc(ctx, client.Close)
	return client
}

// awaitListed waits until the first broker knows of n brokers, so that each gets a partition of the next topic.
func (c *cluster) awaitListed(n int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.brokers[0].address()))
	c.must(err)
	defer client.Close()
	testenv.Eventually(c, "the brokers are listed", func() bool {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(c.Context(), client.SeedBrokers()[0])
		return err == nil && len(resp.Brokers) == n
	})
}

// create leaves the replication factor to the brokers. It retries, since they may not yet know of each other.
func (c *cluster) create(ctx context.Context, topic string) error {
	admin := kadm.NewClient(c.client(ctx))
	deadline, _ := ctx.Deadline()
	admin.SetTimeoutMillis(1000)
	return testenv.Poll(time.Until(deadline)/2, func() error {
		_, err := admin.CreateTopic(ctx, partitions, -1, nil, topic)
		if errors.Is(err, kerr.TopicAlreadyExists) { // an earlier try timed out
			return nil
		}
		return err
	})
}

func produce(ctx context.Context, client *kgo.Client, topic, value string) error {
	var records []*kgo.Record
	for p := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: []byte(value)})
	}
	return client.ProduceSync(ctx, records...).FirstErr()
}

func (c *cluster) write(ctx context.Context, topic string) error {
	err := produce(ctx, c.client(ctx), topic, "plain")
	if err == nil {
		c.topics = append(c.topics, topic)
	}
	return err
}

// read also demands the records of earlier tries, which no edit may have lost.
func (c *cluster) read(ctx context.Context, group string) error {
	client := c.client(ctx, kgo.ConsumerGroup(group), kgo.ConsumeTopics(c.topics...), kgo.DisableAutoCommit())
	seen := map[string]bool{}
	for want := partitions * len(c.topics); len(seen) < want; {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("%d of %d records: %w", len(seen), want, err)
		}
		for _, r := range client.PollFetches(ctx).Records() {
			if string(r.Value) == "plain" {
				seen[fmt.Sprint(r.Topic, "-", r.Partition)] = true
			}
		}
	}
	return client.CommitUncommittedOffsets(ctx)
}

func (c *cluster) transact(ctx context.Context, topic string) error {
	client := c.client(ctx, kgo.TransactionalID(topic))
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	if err := produce(ctx, client, topic, "transactional"); err != nil {
		return err
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}
