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
		} else if gaps(t) == nil { // filling the gaps comes first, and needs their states
			c.deleteStrayStates(t)
		}
	}
}

// deleteStrayStates has a condition also if the brokers have answered, since they forget a partition when they restart.
func (c *check) deleteStrayStates(t *zkmeta.Topic) {
	paths := slicesx.Filter(slicesx.Map(t.Strays, func(name string) string { return zkpaths.PartitionsPath(t.Name) + "/" + name }), c.holdsAt)
	if paths == nil {
		return
	}
	c.addAll(paths, "topic %s has no such partition; one that is added later would inherit this state", t.Name).
		remedyIf(neverHad(t, t.Strays), "delete the node; the leader and ISR in it are lost", c.deleteAll(paths, "-R")...)
}

// hasViews reports whether any broker has said which partitions it knows.
func (f *facts) hasViews() bool {
	return slices.ContainsFunc(f.asked(), func(b brokermeta.Broker) bool { return b.View.Known })
}

func neverHad(t *zkmeta.Topic, partitions []string) condition {
	if len(partitions) > 1 {
		return inWords("topic " + t.Name + " never had any of the partitions " + humanize.List(partitions))
	}
	return inWords("topic " + t.Name + " never had partition " + partitions[0])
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
	do, actions := "put the partitions back before the next controller forgets them", []action{c.setTopic(t, payload)}
	if c.electedSinceEdit(t) {
		do = "put the partitions back and elect a new controller, since the present one does not know them"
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

// unlessDropped stands in for forgetsPartitions if the brokers have not answered. It adds a condition to an election
// for each topic from which an edit during this controller's term may have dropped partitions.
func (f *facts) unlessDropped(k course) course {
	if f.hasViews() || !f.hasController() || !k.has(report.ElectController) {
		return k
	}
	for _, t := range f.topics {
		if len(t.Strays) == 0 || f.electedSinceEdit(t) {
			continue
		}
		filled := slicesx.Map(gaps(t), humanize.Number) // their step precedes any election
		if rest := slicesx.Filter(t.Strays, func(name string) bool { return !slices.Contains(filled, name) }); rest != nil {
			k.when = k.when.and(neverHad(t, rest))
		}
	}
	return k
}

// mayHaveDropped reports whether a finding is about a topic that may have more partitions than its znode says.
func (c *check) mayHaveDropped(f finding) bool {
	fixed := mended(f.About, c.raw[f.About])
	correctionDrops := fixed != nil && c.dropsPartitions(f.About, fixed)
	return correctionDrops || f.is(ruleStateWithoutPartition)
}

// dropsPartitions reports whether a payload for a topic's znode has fewer partitions than there are znodes below it.
func (c *check) dropsPartitions(path string, data []byte) bool {
	name, isTopic := zkpaths.ParseTopicPath(path)
	payload, _ := zkpaths.DecodeTopic(name, data) // mended has checked it
	return isTopic && len(payload.Partitions) < len(c.cluster.Topic(name).Strays)
}
