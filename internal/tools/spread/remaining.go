package spread

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Remaining has the partitions of other topics on each broker that a plan drains of its own topics.
// Such a broker looks empty, but a topic may have been created since the plan was generated.
type Remaining map[kafka.BrokerID][]string

// RemainingAfter returns what stays on those of the brokers that plan leaves without a replica of its topics.
func RemainingAfter(c *zkmeta.Cluster, plan []zkpaths.Reassignment, brokers []kafka.BrokerID) Remaining {
	named, targets := map[string]bool{}, map[kafka.TopicPartition][]kafka.BrokerID{}
	for _, m := range plan {
		named[m.Partition.Topic], targets[m.Partition] = true, m.Replicas
	}
	remaining, undrained := Remaining{}, map[kafka.BrokerID]bool{}
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			replicas, planned := targets[tp]
			if !planned {
				replicas = p.Replicas
			}
			for _, id := range replicas {
				if named[t.Name] {
					undrained[id] = true
				} else if slices.Contains(brokers, id) {
					remaining[id] = append(remaining[id], tp.String())
				}
			}
		}
	}
	maps.DeleteFunc(remaining, func(id kafka.BrokerID, _ []string) bool { return undrained[id] })
	return remaining
}

// Print writes a sentence for each broker.
func (r Remaining) Print(w io.Writer) {
	for _, id := range slices.Sorted(maps.Keys(r)) {
		fmt.Fprint(w, report.Wrap("", "  ", fmt.Sprintf("broker %d is not empty after this plan: it keeps %s of other topics (%s)",
			id, humanize.Counted(len(r[id]), "replica"), humanize.List(r[id]))))
	}
}
