package durability

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	transactionTopic = "__transaction_state"
	// statePartitions is the number of partitions of each coordinator's topic.
	statePartitions = 2
)

// coordinators follows the leaders of the partitions that hold the copiers' group and transactions.
type coordinators struct {
	admin *kadm.Client

	mu      sync.Mutex
	used    map[string][]int32 // by topic; the partition used last comes last
	latest  map[kafka.TopicPartition]kadm.PartitionDetail
	changes map[string]int // by topic
}

// use notes a group or a transactional id.
func (c *coordinators) use(topic, key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.used[topic] = append(c.used[topic], kafka.GroupPartition(key, statePartitions))
}

// watch counts changes until ctx ends. It misses those that are undone between two looks.
func (c *coordinators) watch(ctx context.Context) {
	for ctxtime.Sleep(ctx, 200*time.Millisecond) == nil {
		within, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		topics, _ := c.admin.ListTopics(within, transactionTopic, kafka.OffsetsTopic) // the next look will do
		cancel()
		c.mu.Lock()
		topics.EachPartition(func(p kadm.PartitionDetail) {
			tp := kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}
			before, known := c.latest[tp]
			if p.Leader < 0 || p.LeaderEpoch < before.LeaderEpoch { // a broker that is cut off tells old news
				return
			}
			if c.latest[tp] = p; known && p.Leader != before.Leader && slices.Contains(c.used[p.Topic], p.Partition) {
				c.changes[p.Topic]++
			}
		})
		c.mu.Unlock()
	}
}

// current returns the partition of a topic that was used last, if it has been seen.
func (c *coordinators) current(topic string) (kadm.PartitionDetail, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	used := c.used[topic]
	if len(used) == 0 {
		return kadm.PartitionDetail{}, false
	}
	p, ok := c.latest[kafka.TopicPartition{Topic: topic, Partition: used[len(used)-1]}]
	return p, ok
}

func (c *coordinators) changed(topic string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changes[topic]
}

// handOver has another replica elected for a topic's current partition, while its leader lives.
func (c *coordinators) handOver(ctx context.Context, topic string) error {
	p, ok := c.current(topic)
	i := slices.Index(p.Replicas, p.Leader)
	if !ok || i < 0 {
		return errors.New("there is no coordinator")
	}
	if err := (Scene{Topic: topic, Admin: c.admin}).Reassign(ctx, p.Partition, slices.Concat(p.Replicas[i+1:], p.Replicas[:i+1])); err != nil {
		return err
	}
	results, err := c.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {p.Partition: {}}})
	if err = errors.Join(err, results[topic][p.Partition].Err); err != nil {
		return fmt.Errorf("elect: %w", err)
	}
	return nil
}
