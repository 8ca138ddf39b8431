package replay

import (
	"math"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Change is the events of one change, with the partitions that they concern.
type Change struct {
	Partitions
	events []*timeline.Kept
}

// LatestChange returns the last change of a ring. It may have no events.
func LatestChange(ring *timeline.Ring) Change {
	kept := changeAround(ring, Latest(ring, math.MaxUint64))
	return Change{partitionsOf(ring, kept, 0), kept}
}

// Focus returns the partition in which to watch the change, or the zero value. That is drawn if its leader, ISR or
// replicas have changed, then one that has lost records, and otherwise the first of Choices.
func (c Change) Focus(drawn kafka.TopicPartition) kafka.TopicPartition {
	if c.altered(drawn) {
		return drawn
	}
	for _, k := range c.events {
		if in, lost := k.Head().LostIn(); lost {
			return kafka.TopicPartition{Topic: in.Topic, Partition: in.Partition}
		}
	}
	if len(c.Choices) == 0 {
		return kafka.TopicPartition{}
	}
	return c.Choices[0]
}

// altered searches the events, because Choices has only the first few partitions.
func (c Change) altered(tp kafka.TopicPartition) bool {
	for _, k := range c.events {
		for change := range k.Changes(timeline.ScopeOf(tp)) {
			if change.Name() == tp && change.Cause != timeline.Seen { // the scope of the zero value has all partitions
				return true
			}
		}
	}
	return false
}
