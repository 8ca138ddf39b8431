package doctor

import (
	"maps"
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
	d := c.addAll(paths, "topic %s has no such partition; one that is added later would inherit this state", t.Name)
	c.offerAssignment(d, t)
	d.remedyIf(neverHad(t, t.Strays), "delete the node; the leader and ISR in it are lost", c.deleteAll(paths, "-R")...)
}

// offerAssignment adds the remedy for partitions that were dropped before all brokers restarted. Their replica lists
// are gone, so it takes the ISR and the brokers that have a folder.
func (c *check) offerAssignment(d draft, t *zkmeta.Topic) {
	if !c.hasViews() { // the brokers may still know the lists, and the plan says to ask them
		return
	}
	var numbers []string
	var doubtful []kafka.TopicPartition
	payload, anyCopy := t.Payload, len(c.unlisted()) > 0
	payload.Partitions = slices.Clone(payload.Partitions)
	// A topic's partitions have no gaps, so a state beyond one is left over.
	for n := int32(len(t.Partitions)); slices.Contains(t.Strays, humanize.Number(n)); n++ {
		tp := kafka.TopicPartition{Topic: t.Name, Partition: n}
		state, sizes := c.strayState(tp), c.straySizes()[tp]
		anyCopy = anyCopy || len(sizes) > 0
		if !isrHasRecords(state, sizes) {
			doubtful = append(doubtful, tp)
		}
		replicas := slicesx.Distinct(slices.Concat(ids{state.Leader}, state.ISR, slices.Sorted(maps.Keys(sizes))))
		replicas = kafka.Without(replicas, ids{kafka.NoLeader})
		payload.Partitions = append(payload.Partitions, zkpaths.PartitionAssignment{Partition: n, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: replicas}})
		numbers = append(numbers, humanize.Number(n))
	}
	if numbers == nil || !anyCopy {
		return
	}
	had := "topic " + t.Name + " had partition " + numbers[0]
	if len(numbers) > 1 {
		had = "topic " + t.Name + " had the partitions " + humanize.List(numbers)
	}
	if doubtful != nil {
		d.remedy(had, "keep the node, and write the assignment back only once each member of the ISR of "+humanize.List(doubtful)+
			" runs with its records, since an empty leader would ERASE the other copies; doctor then prints the command")
		return
	}
	d.remedy(had, "write the assignment back and elect a new controller; the lists have the ISR and the brokers with a folder, so reassign afterward if one is too short",
		c.setTopic(t, payload), c.newElection()).thenRerun()
}

// isrHasRecords reports whether every broker that a state would let lead has a folder, with records if any folder has some.
func isrHasRecords(state kafka.Leadership, sizes map[kafka.BrokerID]int64) bool {
	leaderInSync := state.Leader == kafka.NoLeader || slices.Contains(state.ISR, state.Leader)
	if len(state.ISR) == 0 || !leaderInSync {
		return false
	}
	used := slices.ContainsFunc(slices.Collect(maps.Values(sizes)), func(size int64) bool { return size != 0 })
	return !slices.ContainsFunc(state.ISR, func(id kafka.BrokerID) bool {
		size, hasFolder := sizes[id]
		emptied := used && size == 0
		return !hasFolder || emptied
	})
}

// straySizes returns the sizes of the brokers' folders of the partitions that no assignment has.
func (c *check) straySizes() map[kafka.TopicPartition]map[kafka.BrokerID]int64 {
	if c.unassigned != nil {
		return c.unassigned
	}
	c.unassigned = map[kafka.TopicPartition]map[kafka.BrokerID]int64{}
	for _, b := range c.asked() {
		for _, r := range b.Replicas() {
			if r.Future || c.cluster.Partition(r.TopicPartition) != nil {
				continue
			}
			if c.unassigned[r.TopicPartition] == nil {
				c.unassigned[r.TopicPartition] = map[kafka.BrokerID]int64{}
			}
			c.unassigned[r.TopicPartition][b.ID] = r.Size
		}
	}
	return c.unassigned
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
