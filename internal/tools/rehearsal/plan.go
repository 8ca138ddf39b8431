package rehearsal

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// checkInProgress refuses what reassign execute refuses: by request any other
// move, by znode an existing request znode or another move of the same partition.
func (r *rehearsal) checkInProgress(c Reassign) {
	if r.cluster.Reassignments.Status != zkmeta.Missing && (r.opts.ByZnode || !c.Additional) {
		r.fail("reassignment-in-progress", zkpaths.ReassignPartitions, "the request znode exists", "wait until the controller has removed it")
	}
	if c.Additional {
		return
	}
	planned := map[kafka.TopicPartition]bool{}
	for _, m := range c.Moves {
		planned[m.Partition] = true
	}
	for _, t := range r.cluster.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			wouldConflict := planned[tp] || !r.opts.ByZnode
			if p.Reassigning() && wouldConflict {
				r.fail("reassignment-in-progress", tp.String(), "another reassignment is in progress", "wait for it, or give --additional")
			}
		}
	}
}

// deleting reports whether a topic was marked for deletion. The takeover may have deleted it since.
func (r *rehearsal) deleting(topic string) bool {
	t := r.cluster.Topic(topic)
	return t != nil && t.Deleting && r.opts.Settings.DeleteTopics
}

// checkNames reports whether the partition and the new brokers of a row exist.
func (r *rehearsal) checkNames(row events.ReassignmentRow) bool {
	name, p := row.Partition.String(), r.state().Partition(row.Partition)
	switch {
	case r.deleting(row.Partition.Topic):
		r.report.Predicted[name] = kafka.UnknownTopicOrPartition.String()
		r.warn("queued-for-deletion", row.Partition.Topic, "the topic is marked for deletion, so it would not be reassigned", "take it out of the plan")
		return false
	case p == nil:
		return r.answered(name, events.RowError{Error: kafka.UnknownTopicOrPartition})
	}
	err := reassignment.CheckLive(r.state(), p.Assignment, row.Target)
	if err == nil {
		return true
	}
	r.report.Predicted[name] = reassignment.RefusalOf(err).Code.String()
	for _, id := range kafka.Without(row.Target, p.Assignment.Original()) {
		if !r.running(id) {
			r.fail("unknown-broker", name, humanize.Broker(id)+" would get a replica, but is not registered", "start it, or change the plan")
		}
	}
	return false
}

// checkPlanSize reports whether moves fit into the request znode.
func (r *rehearsal) checkPlanSize(moves []zkpaths.Reassignment) bool {
	size, pieces := planfile.ZnodeSize(moves)
	if pieces > 1 {
		r.fail("plan-too-large", "plan", fmt.Sprintf("the plan has %d bytes as a znode and needs at least %d pieces", size, pieces), "split it, or go through brokers")
	}
	return pieces == 1
}

// checkRequestZnode warns if the cluster's request znode is one that Kafka mishandles.
func (r *rehearsal) checkRequestZnode() {
	if r.cluster.Reassignments.Status == zkmeta.Unusable {
		r.differs(zkpaths.ReassignPartitions, "leaves requests unanswered and cannot fail over while this znode is malformed")
	}
	if r.hasUnknownField() {
		r.differs(zkpaths.ReassignPartitions, "rejects the whole request for its unknown field, from release 2.4 on, and cannot fail over")
	}
	r.checkEntries(r.cluster.Reassignments.Payload)
}

func (r *rehearsal) checkEntries(entries []zkpaths.Reassignment) {
	for _, e := range entries {
		if reassignment.CheckTarget(e.Replicas) != nil {
			r.differs(e.Partition.String(), "acts on the invalid entry in the request znode instead of removing it")
		}
	}
}

// checkPlacement warns of targets that are valid but probably not intended.
func (r *rehearsal) checkPlacement(started []events.ReassignmentRow) {
	r.checkRacks(started)
	seen := map[string]bool{}
	for _, row := range started {
		tp := row.Partition
		moved := r.partition(tp)
		r.checkSpare(moved, r.spareReplicas(moved, len(moved.before.Original())))
		if seen[tp.Topic] {
			continue
		}
		seen[tp.Topic] = true
		least, most := len(row.Target), len(row.Target)
		for _, p := range r.state().Topic(tp.Topic).Partitions() {
			n := len(p.Assignment.Target())
			least, most = min(least, n), max(most, n)
		}
		if least != most {
			r.warn("mixed-replication-factor", tp.Topic, fmt.Sprintf("its partitions would have %d to %d replicas", least, most), "")
		}
	}
}

// estimateCopy adds up what the new replicas fetch from the present leaders.
func (r *rehearsal) estimateCopy(started []events.ReassignmentRow) {
	sizes := slices.Sorted(maps.Values(r.opts.Sizes))
	c, guessed := &r.report.Copy, 0
	if len(sizes) > 0 {
		c.Bytes, c.In, c.Out = new(int64), map[kafka.BrokerID]int64{}, map[kafka.BrokerID]int64{}
	}
	var busiest int64
	for _, row := range started {
		was := r.partition(row.Partition).before
		empty := kafka.Without(kafka.Without(row.Target, was.Original()), was.ISR)
		if c.Replicas += len(empty); len(empty) == 0 || len(sizes) == 0 {
			continue
		}
		size, known := r.opts.Sizes[row.Partition]
		if !known {
			size = sizes[len(sizes)/2]
			guessed++
		}
		for _, id := range empty {
			*c.Bytes += size
			c.In[id] += size
			if r.running(was.Leader) {
				c.Out[was.Leader] += size
			}
			busiest = max(busiest, c.In[id], c.Out[was.Leader])
		}
	}
	if guessed > 0 {
		r.limit("the median size is assumed for %s of unknown size", humanize.Counted(guessed, "partition"))
	}
	if r.opts.Throttle > 0 && len(sizes) > 0 {
		c.Seconds, c.throttle = new(float64(busiest)/float64(r.opts.Throttle)), r.opts.Throttle
	} else if r.opts.Throttle > 0 {
		r.limit("the time to copy is unknown without the sizes of partitions")
	}
}
