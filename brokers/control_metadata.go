package brokers

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// MetadataCache holds the live brokers, the controller and the partition states from
// UpdateMetadata. Any goroutine may read it, and returned values never change.
type MetadataCache struct {
	mu         sync.RWMutex
	controller kafka.BrokerID
	kraft      atomic.Bool
	updates    atomic.Int64   // how often the topics may have changed
	brokers    []kafka.Broker // sorted by id; shared with other caches, so never changed
	topics     map[string]*TopicMetadata
	names      map[kafka.TopicID]string
	board      *Board // shares topics between the brokers of a process
}

// TopicMetadata is one topic of the cache. It is never changed in place.
type TopicMetadata struct {
	Name       string
	ID         kafka.TopicID
	Partitions []*control.PartitionState // sorted by number
}

func newMetadataCache(board *Board) *MetadataCache {
	return &MetadataCache{controller: kafka.NoController, topics: map[string]*TopicMetadata{}, names: map[kafka.TopicID]string{}, board: board}
}

// update replaces the brokers and the controller, and merges partitions regardless of their
// epochs (spec/broker.md §9.3).
func (c *MetadataCache) update(r *control.UpdateMetadataRequest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.updates.Add(1)
	c.controller = r.ControllerID
	c.kraft.Store(r.KRaft)
	if r.ControllerID < 0 {
		c.controller = kafka.NoController
	}
	if r.Metadata == nil {
		c.brokers = nil
		return
	}
	c.brokers = sortedBrokers(r.LiveBrokers)
	for parts := range byTopic(r.Partitions) {
		c.merge(parts[0].Topic, parts)
	}
}

// sortedBrokers returns live sorted by id, with the last entry of each. A sorted list is not copied:
// a copy for each broker of a process would cost the square of their number.
func sortedBrokers(live []kafka.Broker) []kafka.Broker {
	sorted := true
	for i := 1; i < len(live) && sorted; i++ {
		sorted = live[i-1].ID < live[i].ID
	}
	if sorted {
		return live
	}
	live = slices.Clone(live)
	slices.Reverse(live)
	slices.SortStableFunc(live, func(a, b kafka.Broker) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(live, func(a, b kafka.Broker) bool { return a.ID == b.ID })
}

// byTopic yields runs of partitions of one topic. If all is not sorted, a topic may occur
// more than once.
func byTopic(all []*control.PartitionState) iter.Seq[[]*control.PartitionState] {
	return func(yield func([]*control.PartitionState) bool) {
		for from, to := 0, 0; from < len(all); from = to {
			for to = from + 1; to < len(all) && all[to].Topic == all[from].Topic; to++ {
			}
			if !yield(all[from:to]) {
				return
			}
		}
	}
}

func (c *MetadataCache) merge(topic string, parts []*control.PartitionState) {
	old := c.topics[topic]
	// Usually another broker of this OS process has just built the same topic.
	if t := c.board.lookup(topic); t != nil && t.resultsFrom(old, parts) {
		c.put(t)
		return
	}
	next := &TopicMetadata{Name: topic, Partitions: make([]*control.PartitionState, 0, len(parts))}
	if old != nil {
		next.Name = old.Name
		delete(c.names, old.ID)
		next.Partitions = append(next.Partitions, old.Partitions...)
	}
	for _, p := range parts {
		next.ID = p.TopicID // a zero id removes a known one (spec/control-plane.md §1.4)
		i, had := slices.BinarySearchFunc(next.Partitions, p.Partition, func(p *control.PartitionState, n int32) int { return cmp.Compare(p.Partition, n) })
		if had {
			next.Partitions[i] = p
		} else {
			next.Partitions = slices.Insert(next.Partitions, i, p)
		}
	}
	// In one pass: removing them one by one would cost the square of their number.
	next.Partitions = slices.DeleteFunc(next.Partitions, func(p *control.PartitionState) bool { return p.Leader == kafka.LeaderDuringDelete })
	if len(next.Partitions) == 0 {
		delete(c.topics, topic)
		c.board.unshare(topic)
		return
	}
	c.put(c.board.share(next))
}

// resultsFrom reports whether t is what merge would make of old, which may be nil. It recognizes
// only a new topic, and changes to existing partitions in their order.
func (t *TopicMetadata) resultsFrom(old *TopicMetadata, parts []*control.PartitionState) bool {
	if t.ID != parts[len(parts)-1].TopicID {
		return false
	}
	if old == nil {
		return slices.EqualFunc(t.Partitions, parts, sameState)
	}
	return t.ID == old.ID && slices.EqualFunc(t.Partitions, old.Partitions, func(have, want *control.PartitionState) bool {
		if len(parts) > 0 && parts[0].Partition == want.Partition {
			want, parts = parts[0], parts[1:]
		}
		return sameState(have, want)
	}) && len(parts) == 0
}

func (c *MetadataCache) put(t *TopicMetadata) {
	c.topics[t.Name] = t
	if !t.ID.IsZero() {
		c.names[t.ID] = t.Name
	}
}

func sameTopic(a, b *TopicMetadata) bool {
	return a.Name == b.Name && a.ID == b.ID && slices.EqualFunc(a.Partitions, b.Partitions, sameState)
}

func sameState(a, b *control.PartitionState) bool {
	if a == b {
		return true
	}
	return a.TopicPartition == b.TopicPartition && a.TopicID == b.TopicID && a.Leader == b.Leader && a.LeaderEpoch == b.LeaderEpoch &&
		a.Recovery == b.Recovery && a.ZKVersion == b.ZKVersion && a.ControllerEpoch == b.ControllerEpoch && a.IsNew == b.IsNew &&
		slices.Equal(a.ISR, b.ISR) && slices.Equal(a.Replicas, b.Replicas) && slices.Equal(a.Adding, b.Adding) &&
		slices.Equal(a.Removing, b.Removing) && slices.Equal(a.Offline, b.Offline)
}

func (c *MetadataCache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.controller, c.brokers, c.topics = kafka.NoController, nil, map[string]*TopicMetadata{}
	clear(c.names)
	c.kraft.Store(false)
}

// KRaft reports whether the last UpdateMetadata came from a KRaft controller.
func (c *MetadataCache) KRaft() bool { return c.kraft.Load() }

// Alive reports whether the last UpdateMetadata listed the broker.
func (c *MetadataCache) Alive(id kafka.BrokerID) bool {
	_, ok := c.Broker(id)
	return ok
}

// Broker returns the live broker with the given id, if there is one.
func (c *MetadataCache) Broker(id kafka.BrokerID) (kafka.Broker, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.broker(id)
}

// broker is Broker for a caller that holds the lock.
func (c *MetadataCache) broker(id kafka.BrokerID) (kafka.Broker, bool) {
	i, ok := slices.BinarySearchFunc(c.brokers, id, func(b kafka.Broker, id kafka.BrokerID) int { return cmp.Compare(b.ID, id) })
	if !ok {
		return kafka.Broker{}, false
	}
	return c.brokers[i], true
}

// Knows reports whether the cache contains the partition.
func (c *MetadataCache) Knows(tp kafka.TopicPartition) bool { return c.partition(tp) != nil }

// checkFetch refuses a row whose topic id or partition the cache lacks, whoever asks and however the
// request arrives (spec/broker.md §8.6).
func (c *MetadataCache) checkFetch(row *FetchRow) kafka.ErrorCode {
	c.mu.RLock()
	defer c.mu.RUnlock()
	t := c.topics[row.Partition.Topic]
	switch {
	case !row.TopicID.IsZero() && (t == nil || t.ID != row.TopicID):
		return kafka.UnknownTopicID
	case t.partition(row.Partition.Partition) == nil:
		return kafka.UnknownTopicOrPartition
	}
	return kafka.NoError
}

// partition returns a partition's state, or nil.
func (c *MetadataCache) partition(tp kafka.TopicPartition) *control.PartitionState {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.topics[tp.Topic].partition(tp.Partition)
}

// partition returns the state of the partition with a number, or nil. t may be nil.
func (t *TopicMetadata) partition(number int32) *control.PartitionState {
	if t == nil {
		return nil
	}
	if n := int(number); n >= 0 && n < len(t.Partitions) && t.Partitions[n].Partition == number {
		return t.Partitions[n]
	}
	if n, ok := slices.BinarySearchFunc(t.Partitions, number, func(p *control.PartitionState, n int32) int { return cmp.Compare(p.Partition, n) }); ok {
		return t.Partitions[n]
	}
	return nil
}

// Controller returns the controller's id, or kafka.NoController, and its
// registration if the last UpdateMetadata listed it.
func (c *MetadataCache) Controller() (id kafka.BrokerID, b kafka.Broker, listed bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	b, listed = c.broker(c.controller)
	return c.controller, b, listed
}

// Brokers returns the live brokers, sorted by id.
func (c *MetadataCache) Brokers() []kafka.Broker {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return append([]kafka.Broker{}, c.brokers...)
}

// Topic returns one topic, or nil.
func (c *MetadataCache) Topic(name string) *TopicMetadata {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.topics[name]
}

// TopicByID returns the topic with an id, or nil.
func (c *MetadataCache) TopicByID(id kafka.TopicID) *TopicMetadata {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if name, ok := c.names[id]; ok {
		return c.topics[name]
	}
	return nil
}

// Topics returns all topics, sorted by name.
func (c *MetadataCache) Topics() []*TopicMetadata {
	c.mu.RLock()
	defer c.mu.RUnlock()
	out := make([]*TopicMetadata, 0, len(c.topics))
	for _, name := range slices.Sorted(maps.Keys(c.topics)) {
		out = append(out, c.topics[name])
	}
	return out
}
