package spread

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Remaining has the partitions that stay on each broker that a plan drains. Such a broker looks
// empty, but a topic may have been created or have grown since the plan was generated.
type Remaining map[kafka.BrokerID][]string

// Drained returns the brokers that a plan seems meant to empty, which its file does not say. They
// lose all their replicas of the plan's topics, except of partitions that may have been added since:
// those after the last one that the plan names. A plan of one partition gets no such exception,
// or every reassignment of a partition 0 would look like a drain.
//
// c needs only the plan's topics. former has brokers that the plan's partitions may have left already.
func Drained(c *zkmeta.Cluster, plan []zkpaths.Reassignment, former []kafka.BrokerID) []kafka.BrokerID {
	last, planned := map[string]int32{}, partitionsOf(plan)
	sources := slices.Clone(former)
	var staying []kafka.BrokerID
	for _, m := range plan {
		last[m.Partition.Topic] = max(last[m.Partition.Topic], m.Partition.Partition)
		staying = append(staying, m.Replicas...)
	}
	for _, t := range c.Topics {
		end, named := last[t.Name]
		for _, p := range t.Partitions {
			mayBeNew := len(plan) > 1 && p.Partition > end
			if planned[kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}] {
				sources = append(sources, p.Replicas...)
			} else if named && !mayBeNew {
				staying = append(staying, p.Replicas...)
			}
		}
	}
	return kafka.Without(slicesx.SortedSet(sources), slicesx.SortedSet(staying))
}

// RemainingAfter returns what stays on the brokers that [Drained] returns. c needs all topics.
func RemainingAfter(c *zkmeta.Cluster, plan []zkpaths.Reassignment, former []kafka.BrokerID) Remaining {
	drained, planned := Drained(c, plan, former), partitionsOf(plan)
	remaining := Remaining{}
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			for _, id := range p.Replicas {
				if slices.Contains(drained, id) && !planned[tp] {
					remaining[id] = append(remaining[id], tp.String())
				}
			}
		}
	}
	return remaining
}

func partitionsOf(plan []zkpaths.Reassignment) map[kafka.TopicPartition]bool {
	planned := make(map[kafka.TopicPartition]bool, len(plan))
	for _, m := range plan {
		planned[m.Partition] = true
	}
	return planned
}

// Print writes a sentence for each broker.
func (r Remaining) Print(w io.Writer) {
	for _, id := range slices.Sorted(maps.Keys(r)) {
		fmt.Fprint(w, report.Wrap("", "  ", fmt.Sprintf("broker %d is not empty after this plan: it keeps %s (%s)",
			id, humanize.Counted(len(r[id]), "replica"), humanize.List(r[id]))))
	}
}
