package troubles

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// producer keeps writing to a topic with acks=all, and remembers the records that were acknowledged.
type producer struct {
	c     *cluster
	topic string
	stop  func()
	run   string // begins each of its records

	strangers int // records of others that check came across

	mu    sync.Mutex
	acked map[string]bool
}

// produce starts a producer and waits for its first records.
func (c *cluster) produce(topic string) *producer {
	c.Helper()
	p := c.startProducer(topic)
	p.awaitWrites()
	return p
}

func (c *cluster) startProducer(topic string) *producer {
	ctx, cancel := context.WithCancel(c.Context())
	var running sync.WaitGroup
	p := &producer{c: c, topic: topic, acked: map[string]bool{}, run: rand.Text(), stop: func() { cancel(); running.Wait() }}
	client := c.client(kgo.DisableIdempotentWrite(), kgo.RecordRetries(1), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	running.Go(func() {
		defer client.Close()
		for n := 0; ctxtime.Sleep(ctx, 20*time.Millisecond) == nil; n++ {
			value := fmt.Sprintf("%s %d %s", p.run, n, strings.Repeat("x", 200))
			if client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr() == nil {
				p.mu.Lock()
				p.acked[value] = true
				p.mu.Unlock()
			}
		}
	})
	c.Cleanup(p.stop)
	return p
}

// restart replaces the producer with a new client, which also answers for the records so far.
func (p *producer) restart() *producer {
	p.stop()
	next := p.c.produce(p.topic)
	next.mu.Lock()
	defer next.mu.Unlock()
	maps.Copy(next.acked, p.records())
	return next
}

func (c *cluster) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.addresses()...), kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(time.Second))...)
	c.must(err)
	return client
}

func (p *producer) records() map[string]bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.acked)
}

// awaitWrites waits until the topic has taken more records.
func (p *producer) awaitWrites() {
	p.c.Helper()
	want := len(p.records()) + 20
	testenv.Eventually(p.c, p.topic+" takes writes", func() bool { return len(p.records()) >= want })
}

// check waits until the topic takes writes, stops the producer, and reads every acknowledged record back.
func (p *producer) check() {
	p.c.Helper()
	p.awaitWrites()
	p.stop()
	missing := p.records()
	consumer := p.c.client(kgo.ConsumeTopics(p.topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(200*time.Millisecond))
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(p.c.Context(), time.Minute)
	defer cancel()
	for len(missing) > 0 && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			delete(missing, string(r.Value))
			if !strings.HasPrefix(string(r.Value), p.run) {
				p.strangers++
			}
		})
	}
	if len(missing) > 0 {
		p.c.Fatalf("%s has lost %d of %d acknowledged records", p.topic, len(missing), len(p.acked))
	}
	p.c.Logf("%s has all %d acknowledged records", p.topic, len(p.acked))
}

// commit commits an offset for a topic, which creates the offsets topic. The result checks that it is still there.
func (c *cluster) commit(topic string) (check func()) {
	const group, note = "readers", "kept" // the offset is 0, since doctor takes one beyond the log for lost records
	client := c.client()
	c.Cleanup(client.Close)
	testenv.Eventually(c, "an offset is committed", func() bool {
		req, partition := kmsg.NewPtrOffsetCommitRequest(), kmsg.NewOffsetCommitRequestTopicPartition()
		partition.Metadata = new(note)
		req.Group, req.Topics = group, []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{partition}}}
		resp, err := req.RequestWith(c.Context(), client)
		return err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0
	})
	return func() {
		testenv.Eventually(c, "the committed offset is read back", func() bool {
			offsets, err := kadm.NewClient(client).FetchOffsets(c.Context(), group)
			return err == nil && offsets[topic][0].Metadata == note
		})
	}
}
