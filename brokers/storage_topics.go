package brokers

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
)

// The logManager reads the configurations of the topics that it hosts, and applies them to their logs.

// topicState is what the partitions of one topic that are hosted here share.
type topicState struct {
	name   string
	config *TopicConfig      // never changed in place
	known  bool              // config has been read
	logs   map[int32]*stored // by partition

	throttled throttledReplicas
}

// topicConfigs has the configurations that were read, for the port, which reads
// them on other goroutines.
type topicConfigs struct {
	mu       sync.RWMutex
	defaults TopicConfig  // what the broker was started with; never changed
	changed  *TopicConfig // dynamic defaults, or nil; never changed in place
	fetchers int          // dynamic num.replica.fetchers, or 0; used by the loop only
	topics   map[string]TopicConfig

	noVerification bool          // as in TransactionOptions, but dynamic; used by the loop only
	cleanerBackoff time.Duration // dynamic log.cleaner.backoff.ms, or 0; used by the loop only
}

func (c *topicConfigs) get(topic string) TopicConfig {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if t, ok := c.topics[topic]; ok {
		return t
	}
	return *c.inForce()
}

// base returns the current topic defaults.
func (c *topicConfigs) base() *TopicConfig {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.inForce()
}

func (c *topicConfigs) inForce() *TopicConfig {
	if c.changed != nil {
		return c.changed
	}
	return &c.defaults
}

func (c *topicConfigs) put(topic string, t TopicConfig, own bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !own {
		delete(c.topics, topic)
		return
	}
	if c.topics == nil {
		c.topics = map[string]TopicConfig{}
	}
	c.topics[topic] = t
}

// topic returns a hosted topic's state. For a new topic it schedules a read of the configuration.
func (m *logManager) topic(name string) *topicState {
	t := m.topics[name]
	if t == nil {
		t = &topicState{name: name, config: m.configs.base(), logs: map[int32]*stored{}}
		m.topics[name] = t
		m.wantConfigs = append(m.wantConfigs, name)
	}
	return t
}

// TopicConfigsChanged makes the broker read the configurations of Topics again, if it hosts
// them. Nil means all topics.
type TopicConfigsChanged struct{ Topics []string }

func (m *logManager) rereadConfigs(topics []string) {
	if topics == nil {
		topics = slices.Sorted(maps.Keys(m.topics))
	}
	for _, name := range topics {
		if m.topics[name] != nil {
			m.wantConfigs = append(m.wantConfigs, name)
		}
	}
}

// DefaultsChanged carries a dynamic broker configuration: the topic defaults,
// num.replica.fetchers, log.cleaner.backoff.ms and transaction.partition.verification.enable.
type DefaultsChanged struct {
	Topic          TopicConfig
	Fetchers       int
	NoVerification bool
	CleanerBackoff time.Duration
}

func (m *logManager) setDefaults(e DefaultsChanged) {
	m.configs.noVerification = e.NoVerification
	if e.Fetchers > 0 {
		m.configs.fetchers = e.Fetchers
	}
	if *m.configs.base() != e.Topic {
		m.configs.mu.Lock()
		m.configs.changed = &e.Topic
		m.configs.mu.Unlock()
		m.rereadConfigs(nil)
	}
	if e.CleanerBackoff > 0 && e.CleanerBackoff != m.cleanerBackoff() {
		m.configs.cleanerBackoff = e.CleanerBackoff
		if !m.cleanAt.IsZero() {
			m.cleanAt = m.now.Add(e.CleanerBackoff)
		}
	}
}

// flushConfigs asks for all configurations that are wanted, in one effect.
func (m *logManager) flushConfigs() {
	if len(m.wantConfigs) > 0 {
		read := ReadTopicConfigs{Topics: m.wantConfigs, run: m.run}
		for _, name := range read.Topics {
			read.of = append(read.of, m.topics[name])
		}
		m.emit(read)
		m.wantConfigs = nil
	}
}

// takeConfigs applies the configurations that were read. If the read has failed, it returns false.
func (m *logManager) takeConfigs(e topicConfigsRead) bool {
	if e.err != nil {
		m.logger.WithError(e.err).Warn("topic configurations could not be read; retrying")
		m.later(m.now.Add(time.Second), func() { m.wantConfigs = append(m.wantConfigs, e.topics...) })
		return false
	}
	for i, name := range e.topics {
		if t := m.topics[name]; t != nil && t == e.of[i] { // a topic that was created again has its own read
			m.configure(t, m.configs.base().inherited(m.opts.Release).With(e.sets[i]))
			m.configs.put(name, *t.config, len(e.sets[i]) > 0)
			m.listThrottled(t, e.sets[i])
		}
	}
	return true
}

// configure applies a configuration to a topic and its logs.
func (m *logManager) configure(t *topicState, c TopicConfig) {
	if t.known && *t.config == c {
		return
	}
	t.known = true
	m.wakeMover()
	t.config = &c
	if c == *m.configs.base() {
		t.config = m.configs.base()
	}
	if m.compacts(t) && m.cleanAt.IsZero() {
		m.cleanAt = m.now.Add(m.cleanerBackoff())
	}
	for _, st := range t.logs {
		if st.log != nil {
			st.log.SetOptions(c.log())
		}
	}
}

// throttledReplicas are the partitions of a topic that are throttled on this broker, in each role.
type throttledReplicas struct{ asLeader, asFollower quota.Replicas }

// listThrottled takes the throttled replicas from a topic's configuration.
func (m *logManager) listThrottled(t *topicState, set map[string]string) {
	parse := func(key string) quota.Replicas {
		replicas, err := quota.ParseReplicas(set[key], m.opts.ID)
		if err != nil {
			m.logger.WithField("topic", t.name).WithField("key", key).WithError(err).Warn("ignoring a part of a list of throttled replicas")
		}
		return replicas
	}
	t.throttled = throttledReplicas{parse("leader.replication.throttled.replicas"), parse("follower.replication.throttled.replicas")}
}
