package roundtrips

import (
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// createTopics creates n topics, each as soon as the one before is answered.
func (r *rig) createTopics(n, partitions int) {
	var next func(i int)
	next = func(i int) {
		r.Put(events.CreateTopics{Topics: []events.NewTopic{{Name: fmt.Sprint("new-", i), Partitions: int32(partitions), ReplicationFactor: 3}},
			Reply: func(rows []events.NewTopicResult) {
				r.replied(rows[0].Error)
				if i+1 < n {
					next(i + 1)
				}
			}})
	}
	r.measure(func() { next(0) })
	equal(r, "replies", r.replies, n)
	r.expectHealthy(r.size + n*partitions)
}

func createSmallTopic(r *rig) {
	r.running()
	r.createTopics(1, 1)
}

func createAmongManyTopics(r *rig) {
	r.populate(r.size)
	r.start()
	r.createTopics(1, 1)
}

func createTopicsOneByOne(r *rig) {
	r.running()
	r.createTopics(25, 1)
}

func createLargeTopic(r *rig) {
	r.running()
	r.createTopics(1, r.size)
}

func createTopicByZnode(r *rig) {
	r.running()
	r.measure(func() { r.write(zkpaths.CreateTopic("new", r.newTopic(0, r.size), nil, false)...) })
	r.expectHealthy(2 * r.size)
}

// createPartitions doubles the cluster's partitions by adding to one topic.
func createPartitions(r *rig) {
	r.running()
	r.measure(func() {
		r.send(events.CreatePartitions{Topics: []events.MorePartitions{{Topic: topicName(0), Count: int32(r.size/fewTopics + r.size)}},
			Reply: func(rows []events.MorePartitionsResult) { r.replied(rows[0].Error) }})
	})
	equal(r, "replies", r.replies, 1)
	r.expectHealthy(2 * r.size)
}

func addPartitionsByZnode(r *rig) {
	r.running()
	topic := r.newTopic(0, r.size/fewTopics+r.size)
	topic.ID = r.brokers.metadata[kafka.TopicPartition{Topic: topicName(0)}].TopicID
	r.measure(func() { r.write(set(zkpaths.TopicPath(topicName(0)), zkpaths.EncodeTopic(topic))) })
	r.expectHealthy(2 * r.size)
}

// deleteByRequest deletes the first n topics.
func (r *rig) deleteByRequest(n int) {
	request := events.DeleteTopics{Reply: func(rows []events.DeletedTopic) { r.replied(rows[0].Error) }}
	for t := range n {
		request.Topics = append(request.Topics, events.TopicRef{Name: topicName(t)})
	}
	r.measure(func() { r.send(request) })
	equal(r, "replies", r.replies, 1)
	r.expectDeleted(n)
}

func (r *rig) expectDeleted(topics int) {
	r.Helper()
	partitions := topics * r.size / fewTopics
	r.expectHealthy(r.size - partitions)
	equal(r, "deleted replicas", r.brokers.deleted, 3*partitions)
	r.expectEmpty(zkpaths.DeleteTopics)
	for t := range topics {
		r.expectGone(zkpaths.TopicPath(topicName(t)))
	}
}

func deleteTopics(r *rig) {
	r.running()
	r.deleteByRequest(fewTopics)
}

func deleteByMarker(r *rig) {
	r.running()
	var markers []zkpaths.Write
	for t := range fewTopics {
		markers = append(markers, create(zkpaths.DeleteTopicPath(topicName(t)), nil))
	}
	r.measure(func() { r.write(markers...) })
	r.expectDeleted(fewTopics)
}

func deleteWithSilentBroker(r *rig) {
	r.running()
	r.brokers.silent = spare
	r.deleteByRequest(1)
}

func deleteWithLinger(r *rig) {
	r.options.DeletionLinger = time.Second
	r.running()
	r.deleteByRequest(1)
}
