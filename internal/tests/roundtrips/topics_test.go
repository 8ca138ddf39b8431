package roundtrips

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/events"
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
