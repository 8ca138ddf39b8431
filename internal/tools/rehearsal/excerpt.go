package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// excerpt returns the part of the tree that a change needs. When brokers leave,
// the controller does nothing about healthy partitions on other brokers, and
// loading those is most of the work. The report is the same without them.
func (r *rehearsal) excerpt(change Change) *zkmeta.Tree {
	var leaving []kafka.BrokerID
	switch c := change.(type) {
	case Stop:
		leaving = c.Brokers
	case Lose:
		leaving = c.Brokers
	}
	if leaving == nil || r.opts.After || r.opts.NewController != nil || !r.report.Complete || hasRequests(r.cluster) || len(r.offline) > 0 {
		return r.tree
	}
	staying := map[kafka.BrokerID]bool{}
	for _, b := range r.cluster.Brokers {
		staying[b.ID] = !slices.Contains(leaving, b.ID)
	}
	part := zkmeta.NewTree()
	part.NoStats = r.tree.NoStats
	for _, root := range zkmeta.KafkaRoots() {
		if root == zkpaths.Brokers {
			root = zkpaths.BrokerIDs
		}
		r.copySubtree(part, root)
	}
	for i := range r.cluster.Topics {
		r.copyTopic(part, &r.cluster.Topics[i], staying)
	}
	return part
}

// hasRequests reports whether a znode asks for work that may concern any partition.
func hasRequests(c *zkmeta.Cluster) bool {
	return c.Reassignments.Status != zkmeta.Missing || c.Elections.Status != zkmeta.Missing ||
		c.NumChildren[zkpaths.ISRNotifications]+c.NumChildren[zkpaths.LogDirNotifications] > 0
}

func (r *rehearsal) copySubtree(to *zkmeta.Tree, root string) {
	if z, ok := r.tree.Get(root); ok {
		to.Put(z)
		for z := range r.tree.Below(root) {
			to.Put(z)
		}
	}
}

// copyTopic copies the partitions of t that may change, or all of t if the
// controller may write more than their states.
func (r *rehearsal) copyTopic(to *zkmeta.Tree, t *zkmeta.Topic, staying map[kafka.BrokerID]bool) {
	path := zkpaths.TopicPath(t.Name)
	getsID := t.Payload.ID.IsZero() && !r.opts.Settings.Version.Less(kafka.V2_8IV0)
	unsettled := func(p zkmeta.Partition) bool { return p.Reassigning() || p.State.Status != zkmeta.Present }
	if t.Deleting || getsID || slices.ContainsFunc(t.Partitions, unsettled) {
		r.copySubtree(to, path)
		return
	}
	kept := zkpaths.Topic{Version: t.Payload.Version, ID: t.Payload.ID}
	for i := range t.Partitions {
		if p := &t.Partitions[i]; !r.unaffected(p, staying) {
			kept.Partitions = append(kept.Partitions, *p.PartitionAssignment)
			r.copySubtree(to, zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}))
		}
	}
	if len(kept.Partitions) > 0 {
		to.Put(zkmeta.Znode{Path: path, Data: zkpaths.EncodeTopic(kept), Stat: t.Stat})
	}
}

// unaffected reports whether p has a leader, and all its replicas are in sync and staying.
func (r *rehearsal) unaffected(p *zkmeta.Partition, staying map[kafka.BrokerID]bool) bool {
	s := &p.State.Payload
	return s.ControllerEpoch <= r.cluster.ControllerEpoch.Payload && slices.Contains(p.Replicas, s.Leader) && len(s.ISR) == len(p.Replicas) &&
		!slices.ContainsFunc(p.Replicas, func(id kafka.BrokerID) bool { return !staying[id] || !slices.Contains(s.ISR, id) })
}
