package brokermeta

import (
	"context"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// compareDisputed reads the znodes that the brokers contradict from each of ZooKeeper's servers.
// The znodes came from one server, which may be the only one that is wrong.
func (q *inquiry) compareDisputed(ctx context.Context, c *Cluster) {
	if len(c.Ensemble.Servers) > 0 && c.Ensemble.Differences == nil {
		c.Ensemble.Differences = q.Ensemble.Compare(ctx, c.Ensemble, c.disputedZnodes())
	}
}

// disputedZnodes returns the paths of the topics and partition states on which some broker's View differs.
// They are sorted, so that two checks compare the same ones if there are too many.
func (c *Cluster) disputedZnodes() []string {
	topics, partitions := map[string]bool{}, map[kafka.TopicPartition]bool{}
	for i := range c.Brokers {
		v := &c.Brokers[i].View.Value
		for _, name := range slices.Concat(v.Extra, v.Missing, v.OtherID, slices.Collect(maps.Keys(v.TopicIDs))) {
			topics[name] = true
		}
		for _, tp := range slices.Concat(v.Leads, v.OtherRole, slices.Collect(maps.Keys(v.Partitions)), slices.Collect(maps.Keys(v.Errors))) {
			topics[tp.Topic], partitions[tp] = true, true
		}
	}
	var paths []string
	for name := range topics {
		paths = append(paths, zkpaths.TopicPath(name))
	}
	for tp := range partitions {
		paths = append(paths, zkpaths.PartitionStatePath(tp))
	}
	slices.Sort(paths)
	return paths
}
