package edits

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// RereadByElection is the remedy for a partition without a state, of which this controller does not know the past.
const RereadByElection = problem.ElectController + ", which reads it; " +
	"do that only if no broker has records of the partition, because it starts empty"

// Diff is how a topic znode differs from memory in the partitions that memory has.
type Diff struct {
	Changed, Removed []*statemachine.Partition
}

// Compare compares a znode that another client has written with memory. behind reports the partitions whose
// assignment the controller has yet to write.
func (e *Topics) Compare(t *statemachine.Topic, node zkpaths.Topic, policy reassignment.Policy, behind func(kafka.TopicPartition) bool) Diff {
	var d Diff
	for _, p := range t.Partitions() {
		written, ok := assignmentIn(node, p.Partition)
		switch {
		case !ok:
			d.Removed = append(d.Removed, p)
		case len(p.Assignment.Replicas) == 0 && !e.NeverLed(p): // counts as new, as in Kafka
		case behind(p.TopicPartition):
		case !policy.Stored(written).Equal(policy.Stored(p.Assignment)):
			d.Changed = append(d.Changed, p)
		}
	}
	return d
}

func assignmentIn(node zkpaths.Topic, partition int32) (kafka.ReplicaAssignment, bool) {
	i, ok := slices.BinarySearchFunc(node.Partitions, partition, func(p zkpaths.PartitionAssignment, n int32) int { return cmp.Compare(p.Partition, n) })
	if !ok {
		return kafka.ReplicaAssignment{}, false
	}
	return node.Partitions[i].ReplicaAssignment, true
}

// Checks returns the reads that Correct needs: whether the changed partitions that were never led have znodes.
func (e *Topics) Checks(d Diff) []zkpaths.Read {
	return slicesx.Map(slicesx.Filter(d.Changed, e.NeverLed), func(p *statemachine.Partition) zkpaths.Read {
		return zkpaths.Read{Op: zkpaths.Exists, Path: zkpaths.PartitionPath(p.TopicPartition)}
	})
}

// Correct splits d into the partitions that take their new replicas, and the edits that are ignored. Taking a
// correction is the same as if it had been written in the first place. nodes are the answers to Checks.
func (e *Topics) Correct(d Diff, nodes []zkpaths.Node) (corrected []*statemachine.Partition, ignored Diff) {
	ignored.Removed = d.Removed
	for _, p := range d.Changed {
		if !e.NeverLed(p) {
			ignored.Changed = append(ignored.Changed, p)
			continue
		}
		if nodes[0].Code == zkpaths.NoNode {
			corrected = append(corrected, p)
		} else { // it is the parent of a state, which may have been deleted
			delete(e.unled[p.Topic], p.Partition)
			ignored.Changed = append(ignored.Changed, p)
		}
		nodes = nodes[1:]
	}
	return corrected, ignored
}

// ReportIgnored warns of edits that have no effect, for as long as the znode has a version.
func (e *Topics) ReportIgnored(t *statemachine.Topic, d Diff, version int32) {
	path := zkpaths.TopicPath(t.Name)
	report := func(kind string, ps []*statemachine.Partition, reason, remedy string) {
		if len(ps) == 0 {
			return
		}
		p := problem.OfPartitions(kind, ps, nil)
		p.Outcome, p.Path, p.Reason, p.Remedy = problem.Ignored, path, reason, remedy
		e.problems.ReportWhile(kind+path, problem.Warning("edit of a topic's znode ignored", logrus.Fields{"topic": t.Name}), *p,
			func() bool { return e.state.Topic(t.Name) == t && t.ZKVersion == version })
	}
	report("removal of ", d.Removed, "a topic cannot lose partitions",
		"put them back into "+path+" before the next controller forgets them; to have fewer, delete the topic and create it again")
	if len(d.Changed) == 0 {
		return
	}
	led := slices.IndexFunc(d.Changed, func(p *statemachine.Partition) bool { return p.HasLeadership })
	reason, remedy := "this controller cannot rule out that brokers have records of it", RereadByElection
	switch {
	case e.state.Queued(t.Name):
		reason, remedy = "the topic is being deleted", "wait until it is gone, then create it again"
	case led >= 0:
		first := d.Changed[led]
		reason = fmt.Sprintf("%s has had a leader, so only a reassignment can change its replicas %s",
			first.TopicPartition, humanize.BrokerList(first.Assignment.Replicas))
		remedy = "set the znode back, because the next controller would take it as it is, without copying records; then create " + zkpaths.ReassignPartitions
	}
	report("new replicas of ", d.Changed, reason, remedy)
}

// ReportOverwritten warns of edits that the controller's own write is about to undo.
func (e *Topics) ReportOverwritten(t *statemachine.Topic, d Diff) {
	if ps := slices.Concat(d.Changed, d.Removed); len(ps) > 0 {
		p := problem.OfPartitions("edit of ", ps, nil)
		p.Outcome, p.Path = problem.Refused, zkpaths.TopicPath(t.Name)
		p.Reason = "the controller had a change of its own for the topic's znode, and has overwritten the edit"
		p.Remedy = "write it again if the partition has never had a leader; otherwise create " + zkpaths.ReassignPartitions
		e.problems.Report(problem.Warning("edit of a topic's znode overwritten", logrus.Fields{"topic": t.Name}), *p)
	}
}
