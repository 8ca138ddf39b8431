package troubles

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const (
	compactedTopic = "compacted"
	offsetsTopic   = "__consumer_offsets"
	countingGroup  = "counters"
)

var eagerCompaction = []string{"cleanup.policy=compact", "segment.ms=200", "min.cleanable.dirty.ratio=0.01"}

// counter writes rising numbers to the first partition of a topic with acks=all, and repeats each until it is acknowledged.
// Its requests time out soon, so a leader whose follower hangs gets a tail of repeats. In the compacted topic all
// records have one key, and in the offsets topic they are a group's commits.
type counter struct {
	c     *cluster
	topic string
	acked atomic.Int64
	stop  func()
}

// count starts a counter, and waits for its first records.
func (c *cluster) count(topic string) *counter {
	ctx, cancel := context.WithCancel(c.Context())
	var running sync.WaitGroup
	n := &counter{c: c, topic: topic, stop: func() { cancel(); running.Wait() }}
	client := c.client(kgo.DisableIdempotentWrite(), kgo.RecordRetries(1), kgo.ProduceRequestTimeout(200*time.Millisecond))
	running.Go(func() {
		defer client.Close()
		for ctxtime.Sleep(ctx, 20*time.Millisecond) == nil {
			if n.write(ctx, client, strconv.FormatInt(n.acked.Load()+1, 10)) {
				n.acked.Add(1)
			}
		}
	})
	c.Cleanup(n.stop)
	n.awaitWrites()
	return n
}

func (n *counter) write(ctx context.Context, client *kgo.Client, number string) (acked bool) {
	if n.topic != offsetsTopic {
		return client.ProduceSync(ctx, &kgo.Record{Topic: n.topic, Key: []byte("k"), Value: []byte(number)}).FirstErr() == nil
	}
	req, partition := kmsg.NewPtrOffsetCommitRequest(), kmsg.NewOffsetCommitRequestTopicPartition()
	partition.Metadata = &number
	req.Group, req.Topics = countingGroup, []kmsg.OffsetCommitRequestTopic{{Topic: compactedTopic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{partition}}}
	resp, err := req.RequestWith(ctx, client)
	return err == nil && resp.Topics[0].Partitions[0].ErrorCode == 0
}

func (n *counter) awaitWrites() {
	want := n.acked.Load() + 20
	testenv.Eventually(n.c, n.topic+" takes writes", func() bool { return n.acked.Load() >= want })
}

// awaitAppend waits until a broker has appended to the log, whether or not that is acknowledged.
func (n *counter) awaitAppend(id int) {
	since := time.Now()
	testenv.Eventually(n.c, n.topic+" grows", func() bool {
		segments, _ := filepath.Glob(n.c.folders(id, n.topic+"-0")[0] + "/*.log")
		active, err := os.Stat(segments[len(segments)-1])
		return err == nil && active.Size() > 0 && active.ModTime().After(since)
	})
}

// read passes the numbers in the topic to more, until that returns false. It reports whether that has happened.
func (n *counter) read(more func(number int64) bool) (done bool) {
	consumer := n.c.client(kgo.ConsumeTopics(n.topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(200*time.Millisecond))
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(n.c.Context(), time.Minute)
	defer cancel()
	for !done && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			number, _ := strconv.ParseInt(string(r.Value), 10, 64)
			done = done || !more(number)
		})
	}
	return done
}

// awaitCompaction waits until the leader has removed all numbers up to one.
func (n *counter) awaitCompaction(upTo int64) {
	testenv.Eventually(n.c, n.topic+" is compacted", func() bool {
		var first int64
		return n.read(func(number int64) bool { first = number; return false }) && first > upTo
	})
}

// check reads back every acknowledged number, or the last one if the topic keeps only that.
func (n *counter) check() {
	acked := n.acked.Load()
	if n.topic == offsetsTopic {
		client := n.c.client()
		defer client.Close()
		testenv.Eventually(n.c, "the last commit is read back", func() bool {
			offsets, err := kadm.NewClient(client).FetchOffsets(n.c.Context(), countingGroup)
			number, _ := strconv.ParseInt(offsets[compactedTopic][0].Metadata, 10, 64)
			return err == nil && number >= acked
		})
		return
	}
	next := int64(1)
	if n.topic == compactedTopic {
		next = acked
	}
	complete := n.read(func(number int64) bool {
		if superseded := n.topic == compactedTopic && number > next; number == next || superseded {
			next++
		}
		return next <= acked
	})
	if !complete {
		n.c.Fatalf("%s has lost record %d of %d acknowledged ones", n.topic, next, acked)
	}
}
