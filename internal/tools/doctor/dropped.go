package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// This file is about the znodes of partitions that their topic's assignment lacks. They are either left over, or
// somebody has dropped working partitions from the assignment. The active controller ignores such an edit, but the
// next one forgets the partitions, which then get no new leader. Only the brokers can tell the two apart.

func findStrayStates(c *check) {
	for _, t := range c.topics {
		if dropped := c.dropped(t); dropped != nil {
			c.putBack(t, dropped)
		} else if hasOnlyStrayStates(t) {
			c.deleteStrayStates(t)
		}
	}
}

// hasOnlyStrayStates leaves out a topic with gaps, since filling those comes first, and needs their states.
func hasOnlyStrayStates(t *zkmeta.Topic) bool { return len(t.Strays) > 0 && gaps(t) == nil }

func (c *check) deleteStrayStates(t *zkmeta.Topic) {
	paths := slicesx.Filter(slicesx.Map(t.Strays, func(name string) string { return zkpaths.PartitionsPath(t.Name) + "/" + name }), c.holdsAt)
	if paths == nil {
		return
	}
	when := inWords("the assignment is right")
	if !c.hasViews() {
		when = neverHadStrays(t)
	}
	c.addAll(paths, "topic %s has no such partition; one that is added later would inherit this state", t.Name).
		remedyIf(when, "delete the node; the leader and ISR in it are lost", c.deleteAll(paths, "-R")...)
}

// hasViews reports whether any broker has said which partitions it knows.
func (f *facts) hasViews() bool {
	return slices.ContainsFunc(f.asked(), func(b brokermeta.Broker) bool { return b.View.Known })
}

func neverHadStrays(t *zkmeta.Topic) condition {
	return inWords("topic " + t.Name + " never had partition " + humanize.List(t.Strays))
}

// dropped returns the partitions that a topic's assignment lacks, but that have a znode and are in a broker's metadata.
func (f *facts) dropped(t *zkmeta.Topic) (all []zkpaths.PartitionAssignment) {
	for _, name := range t.Strays {
		tp, isNumber := zkpaths.ParsePartitionStatePath(zkpaths.PartitionsPath(t.Name) + "/" + name + "/state")
		if !isNumber || f.cluster.Partition(tp) != nil {
			continue
		}
		if view := f.latestView(tp); view != nil {
			all = append(all, zkpaths.PartitionAssignment{Partition: tp.Partition, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: view.Replicas}})
		}
	}
	return all
}

// latestView returns the brokers' metadata of a partition with the highest leader epoch, or nil if none differs from the znodes.
func (f *facts) latestView(tp kafka.TopicPartition) (latest *brokermeta.PartitionView) {
	for _, b := range f.asked() {
		view := b.View.Value.Partitions[tp]
		if view == nil {
			continue
		}
		if latest == nil || view.LeaderEpoch > latest.LeaderEpoch {
			latest = view
		}
	}
	return latest
}

// putBack adds an election only if one is needed. After a write that has failed, it would make the controller forget the partitions.
func (c *check) putBack(t *zkmeta.Topic, dropped []zkpaths.PartitionAssignment) {
	if !c.holdsAt(topicPath(t)) {
		return
	}
	payload := t.Payload
	payload.Partitions = slices.Concat(payload.Partitions, dropped)
	do, actions := "put them back before the next controller forgets them", []action{c.setTopic(t, payload)}
	if c.electedSinceEdit(t) {
		do = "put them back and elect a new controller, since the present one does not know them"
		actions = append(actions, c.newElection())
	}
	numbers := slicesx.SortedSet(slicesx.Map(dropped, func(p zkpaths.PartitionAssignment) int32 { return p.Partition }))
	d := c.add(topicPath(t), "the assignment lacks partitions that the brokers still have: %s; a topic cannot lose partitions", humanize.List(numbers))
	d.Severity = report.Error
	d.remedy("", do, actions...).thenRerun()
}

// electedSinceEdit reports whether the controller was elected after the last change to a topic's znode.
func (f *facts) electedSinceEdit(t *zkmeta.Topic) bool {
	return f.cluster.Controller.Stat.Czxid > t.Stat.Mzxid
}

// forgetsPartitions reports whether a course ends the term of a controller that may still know dropped partitions.
func (f *facts) forgetsPartitions(k course) bool {
	stopsController := slices.ContainsFunc(k.actions, func(a action) bool {
		return a.kind == report.StopBroker && slices.Contains(a.brokers, f.cluster.Controller.Payload.Broker)
	})
	if !stopsController && !k.has(report.ElectController) {
		return false
	}
	return slices.ContainsFunc(f.topics, func(t *zkmeta.Topic) bool { return f.dropped(t) != nil && !f.electedSinceEdit(t) })
}

// unlessDropped adds a condition to a course that would elect a controller on a topic's repaired assignment, if the
// edit that has damaged it may also have dropped partitions.
func (f *facts) unlessDropped(k course) course {
	if f.hasViews() || !k.has(report.ElectController) {
		return k
	}
	for _, a := range k.actions {
		name, isTopic := zkpaths.ParseTopicPath(a.path)
		if t := f.cluster.Topic(name); isTopic && t != nil && t.Status == zkmeta.Present && hasOnlyStrayStates(t) {
			k.when = k.when.and(neverHadStrays(t))
		}
	}
	return k
}
