package deletion

import (
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// MetadataPatience is how long a deletion waits for the brokers' answers.
const MetadataPatience = time.Second

// znodeWaits says when the znodes of a topic may go, once all its replicas are deleted. It lasts for one term. Kafka's
// controller deletes them at once. Ours waits for three things:
//
//   - The brokers have answered the UpdateMetadata that says that the topic is gone, or MetadataPatience has passed.
//     That request is sent only once, queued requests are lost with the controller, and the next one repeats only
//     what ZooKeeper still shows. A broker that misses the request lists the topic until it restarts, as under Kafka.
//   - The pause after a failed attempt is over.
//   - Options.DeletionLinger has passed, which lets a test meet a topic that is still queued.
type znodeWaits struct {
	unconfirmed map[string]pendingAnswers
	failed      map[string]bool
	lingering   map[string]time.Time // until when
}

// pendingAnswers has the brokers that may still have a topic in their metadata.
type pendingAnswers struct {
	brokers map[kafka.BrokerID]bool
	until   time.Time
}

// newZnodeWaits returns a znodeWaits in which no topic waits.
func newZnodeWaits() *znodeWaits {
	return &znodeWaits{unconfirmed: map[string]pendingAnswers{}, failed: map[string]bool{}, lingering: map[string]time.Time{}}
}

// announcedTopics returns the topics of which an UpdateMetadata for ps says anything: those that have had a leader.
func announcedTopics(ps []*statemachine.Partition) (topics []string) {
	for _, p := range ps {
		if p.HasLeadership && (len(topics) == 0 || topics[len(topics)-1] != p.TopicPartition.Topic) {
			topics = append(topics, p.TopicPartition.Topic)
		}
	}
	return topics
}

// Expect starts the wait for brokers to confirm that topics are gone. Call Expire after MetadataPatience.
func (t *znodeWaits) Expect(topics []string, brokers []kafka.BrokerID, now time.Time) {
	until := now.Add(MetadataPatience)
	for _, topic := range topics {
		if old, ok := t.unconfirmed[topic]; ok && old.until.Equal(until) {
			continue
		}
		pending := pendingAnswers{brokers: make(map[kafka.BrokerID]bool, len(brokers)), until: until}
		for _, id := range brokers {
			pending.brokers[id] = true
		}
		t.unconfirmed[topic] = pending
	}
}

// Confirm takes the answer to an UpdateMetadata. It reports whether that was the last one for some topic.
func (t *znodeWaits) Confirm(e events.UpdateMetadataResponse) (anyDone bool) {
	if e.Request == nil || len(t.unconfirmed) == 0 {
		return false
	}
	last := ""
	for _, p := range e.Request.Partitions {
		if p.Leader == kafka.LeaderDuringDelete && p.Topic != last {
			last = p.Topic
			anyDone = t.stopWaitingFor(e.Broker, p.Topic) || anyDone
		}
	}
	return anyDone
}

// BrokersGone stops waiting for brokers that have left. It reports whether that ended the wait of some topic.
func (t *znodeWaits) BrokersGone(ids []kafka.BrokerID) (anyDone bool) {
	for _, id := range ids {
		for topic := range t.unconfirmed {
			anyDone = t.stopWaitingFor(id, topic) || anyDone
		}
	}
	return anyDone
}

func (t *znodeWaits) stopWaitingFor(id kafka.BrokerID, topic string) (wasLast bool) {
	pending, ok := t.unconfirmed[topic]
	if !ok || !pending.brokers[id] {
		return false
	}
	delete(pending.brokers, id)
	if len(pending.brokers) > 0 {
		return false
	}
	delete(t.unconfirmed, topic)
	return true
}

// overdueTopic is a topic whose deletion goes on without some brokers' answers.
type overdueTopic struct {
	Topic  string
	Silent []kafka.BrokerID
}

// Expire ends the waits for answers that have lasted for MetadataPatience, and reports whether others remain.
func (t *znodeWaits) Expire(now time.Time) (overdue []overdueTopic, othersRemain bool) {
	for _, topic := range slices.Sorted(maps.Keys(t.unconfirmed)) {
		if pending := t.unconfirmed[topic]; !pending.until.After(now) {
			overdue = append(overdue, overdueTopic{topic, slices.Sorted(maps.Keys(pending.brokers))})
			delete(t.unconfirmed, topic)
		}
	}
	return overdue, len(t.unconfirmed) > 0
}

// Failed makes a topic whose znodes could not be deleted wait until Retry.
func (t *znodeWaits) Failed(topic string) { t.failed[topic] = true }

// Retry ends the pause of all topics that have failed.
func (t *znodeWaits) Retry() { clear(t.failed) }

// Due takes topics whose replicas are all deleted, and returns those whose znodes may go. If some linger, next is the
// time after which to ask again.
func (t *znodeWaits) Due(topics []string, linger time.Duration, clock func() time.Time) (due []string, next time.Duration) {
	topics = slicesx.Filter(topics, func(topic string) bool {
		_, unconfirmed := t.unconfirmed[topic]
		return !unconfirmed && !t.failed[topic]
	})
	if linger <= 0 || len(topics) == 0 {
		return topics, 0
	}
	now := clock()
	for _, topic := range topics {
		if _, ok := t.lingering[topic]; !ok {
			t.lingering[topic] = now.Add(linger)
		}
		if left := t.lingering[topic].Sub(now); left <= 0 {
			due = append(due, topic)
		} else if next == 0 || left < next {
			next = left
		}
	}
	return due, next
}

// Forget drops a topic that is gone.
func (t *znodeWaits) Forget(topic string) {
	delete(t.unconfirmed, topic)
	delete(t.failed, topic)
	delete(t.lingering, topic)
}
