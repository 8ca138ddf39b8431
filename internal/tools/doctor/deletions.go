package doctor

import (
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// deletionPatience is how old a marker may be. It is far above what a deletion takes, also to allow for
// a difference between the local clock and ZooKeeper's.
const deletionPatience = 10 * time.Minute

// readMarkers finds out when deletions were asked for.
func (c *check) readMarkers(ctx context.Context) {
	names := c.cluster.Children[zkpaths.DeleteTopics]
	c.markers = map[string]zkpaths.Stat{}
	for i, n := range c.read(ctx, c.src, zkpaths.Exists, slicesx.Map(names, zkpaths.DeleteTopicPath)...) {
		// Only its age shows that the controller has ignored a deletion, which the next one would carry out.
		if c.markers[names[i]] = n.Stat; n.Code == zkpaths.NoAuth && c.denied == nil {
			c.denied = &zkmeta.Problem{Path: zkpaths.DeleteTopicPath(names[i]), Code: n.Code}
		}
	}
}

// deletable returns the usable topics that are marked for deletion and whose brokers are all registered.
// Other findings explain the rest. A KRaft controller does not act on markers.
func (f *facts) deletable() (topics []*zkmeta.Topic) {
	lacksBroker := func(p zkmeta.Partition) bool { return slices.ContainsFunc(p.Replicas, f.absent) }
	for _, name := range f.cluster.Children[zkpaths.DeleteTopics] {
		if t := f.cluster.Topic(name); t != nil && t.Status == zkmeta.Present && !f.kraft() && !slices.ContainsFunc(t.Partitions, lacksBroker) {
			topics = append(topics, t)
		}
	}
	return topics
}

func (f *facts) movingPartitions(t *zkmeta.Topic) []partition {
	return slicesx.Filter(slices.Collect(partitionsOf(t)), f.moving)
}

func markerPath(t *zkmeta.Topic) string { return zkpaths.DeleteTopicPath(t.Name) }

func findDeletionDuringMove(c *check) {
	topics := slicesx.Filter(c.deletable(), func(t *zkmeta.Topic) bool { return c.movingPartitions(t) != nil && c.holdsAt(markerPath(t)) })
	if topics == nil {
		return
	}
	ps := slices.Concat(slicesx.Map(topics, c.movingPartitions)...)
	d := c.addAll(slicesx.Map(topics, markerPath), "the deletion waits for the reassignment of %s; under Kafka's controller, neither ends after a failover",
		listOf(ps)).example(ps[0])
	d.remedy("the new replicas are catching up", "wait; the topic is deleted when the reassignment ends")
	// Kafka refuses to cancel the reassignment of such a topic. All replicas stay assigned, so that all are deleted.
	commands := c.assign(slicesx.Filter(ps, func(p partition) bool { return p.Reassigning() }), func(p partition) ids { return p.Replicas })
	if slices.ContainsFunc(ps, func(p partition) bool { return c.requested[p.id()] != nil }) {
		commands = append(commands, c.withdraw(slicesx.Map(ps, partition.id))...)
	} else {
		commands = append(commands, c.newElection())
	}
	d.remedy("not, and the topic is to be deleted", "end the reassignment in the znodes and elect a new controller, which deletes all replicas", commands...)
	c.offerToKeep(d, topics)
}

func findDeletionOverdue(c *check) {
	age := func(t *zkmeta.Topic) time.Duration { return c.elapsed(c.markers[t.Name]) }
	topics := slicesx.Filter(c.deletable(), func(t *zkmeta.Topic) bool {
		return c.markers[t.Name].Mtime != 0 && age(t) > deletionPatience && c.movingPartitions(t) == nil && c.holdsAt(markerPath(t))
	})
	if topics == nil {
		return
	}
	d := c.addAll(slicesx.Map(topics, markerPath), "the deletion was requested at least %v ago, and has not ended", slices.Min(slicesx.Map(topics, age)).Truncate(time.Minute))
	d.remedy("a broker has a failed log directory", "repair it and restart that broker; the deletion then completes")
	d.remedy("not, and the topic is to be deleted", "elect a new controller, which begins the deletion again", c.newElection())
	c.offerToKeep(d, topics)
}

// offerToKeep adds the remedy for a marker that should not be there.
func (c *check) offerToKeep(d draft, topics []*zkmeta.Topic) {
	d.remedy("the topic must stay", "delete the marker and elect a new controller; the records of replicas that were deleted already are lost",
		append(c.deleteAll(slicesx.Map(topics, markerPath)), c.newElection())...)
}
