package controller

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/controller/internal/edits"
	"github.com/zkcontroller/zkcontroller/controller/internal/problem"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// retryTopics reads topics that were unreadable. A repaired one is not new: it may have states.
func (rp *repairs) retryTopics(ctx context.Context, names []string) error {
	nodes, err := rp.c.read(ctx, readsOf(zkpaths.GetData, names, zkpaths.TopicPath, true))
	if err != nil {
		return err
	}
	for i, n := range nodes {
		if n.Code == zkpaths.NoNode {
			continue
		}
		if _, err := rp.c.topicRead(ctx, names[i], n); err != nil {
			return fmt.Errorf("topic %s: %w", names[i], err)
		}
	}
	return nil
}

// forgetUnlistedTopics forgets the unreadable topics that are not among the sorted names.
func (rp *repairs) forgetUnlistedTopics(names []string) {
	if rp.c.damage.ForgetUnlisted(zkpaths.BrokerTopics, names) {
		rp.c.queue.Put(events.TopicDeletion{}) // the marker of such a topic, if it has one, has waited
	}
}

// loadTopic loads a topic that was unreadable when it was found.
func (rp *repairs) loadTopic(ctx context.Context, topic string, node zkpaths.Topic, stat zkpaths.Stat) error {
	c := rp.c
	t := c.addTopic(topic, node, true)
	t.ZKVersion, t.Czxid = stat.Version, stat.Czxid
	if err := c.assignTopicIDs(ctx, []*statemachine.Topic{t}); err != nil {
		return err
	}
	c.edits.Restore(t)
	c.queue.Put(events.TopicDeletion{}) // its marker, if it has one, has waited
	if err := rp.createOrAdopt(ctx, t.Partitions()); err != nil {
		return err
	}
	if stat.NumChildren > 0 { // another controller has led the topic, so a missing state proves nothing
		c.edits.ForgetCreation(t)
	}
	c.explain.NewPartitions(t, t.Partitions())
	return rp.resumeMoves(ctx, t.Partitions())
}

// adoptIfKnown takes a newly found topic into service if it may have states already, and reports whether it did. It may
// have been restored by hand, or created by a transaction of ours whose answer was lost.
func (rp *repairs) adoptIfKnown(ctx context.Context, t *statemachine.Topic) (bool, error) {
	ours := rp.c.fast.resolveDoubt(t.Name)
	restored := rp.c.edits.Restore(t)
	if !ours && !restored {
		return false, nil
	}
	return true, rp.createOrAdopt(ctx, t.Partitions())
}

// compareTopic compares a topic znode that another client has written with memory.
func (rp *repairs) compareTopic(t *statemachine.Topic, node zkpaths.Topic) edits.Diff {
	c := rp.c
	return c.edits.Compare(t, node, c.policy, c.late.behind)
}

// takeCorrections lets partitions that have never had a leader start over with their edited replicas. It returns the
// other edits, which are ignored as in Kafka.
func (rp *repairs) takeCorrections(ctx context.Context, t *statemachine.Topic, node zkpaths.Topic) (edits.Diff, error) {
	c := rp.c
	diff := rp.compareTopic(t, node)
	if c.rec.replaysWithoutCorrections() || c.state.Queued(t.Name) {
		return diff, nil
	}
	nodes, err := c.read(ctx, c.edits.Checks(diff))
	if err != nil {
		return diff, err
	}
	corrected, ignored := c.edits.Correct(diff, nodes)
	for _, p := range corrected {
		rp.startOver(p)
	}
	return ignored, nil
}

// startOver takes a partition that has never had a leader out of the state machines. Without replicas, it counts as new.
func (rp *repairs) startOver(p *statemachine.Partition) {
	c := rp.c
	for _, r := range replicas(p, slicesx.Distinct(p.Assignment.Replicas)) {
		c.stateLog.replica(r, statemachine.NonExistentReplica, transition.Forgotten)
		c.state.ForgetReplica(r)
	}
	c.stateLog.partition(p, statemachine.NonExistentPartition, transition.Forgotten)
	p.State = statemachine.NonExistentPartition
}

// keepTopicID puts the id known in memory back into a topic znode that lost
// it, conditional on the version read; another id is reported and left
// (testdata/scenarios/better, damage-topic-ids).
func (rp *repairs) keepTopicID(ctx context.Context, t *statemachine.Topic, node zkpaths.Topic) error {
	c := rp.c
	path := zkpaths.TopicPath(t.Name)
	switch {
	case node.ID == t.ID:
		c.damage.Unblock(path, "topic_id")
		return nil
	case t.ID.IsZero():
		return c.assignTopicIDs(ctx, []*statemachine.Topic{t})
	case !node.ID.IsZero():
		c.damage.Block(path, "topic_id", "its topic_id was changed from "+t.ID.String()+" to "+node.ID.String(),
			"put the old id back; brokers refuse the partitions under the new one")
		return nil
	}
	mayBeKnown := func(p *statemachine.Partition) bool {
		return p.State != statemachine.NonExistentPartition && !c.edits.NeverLed(p)
	}
	if slices.ContainsFunc(t.Partitions(), mayBeKnown) {
		p := problem.At(path, Refused, "brokers know the topic by the id "+t.ID.String()+", so the controller puts it back", "keep that field when you edit the znode, and update a tool that drops it")
		p.Subject = "removal of topic_id from " + path
		c.problems.Report(problem.Warning("the topic znode lost its topic_id; putting it back", nil), p)
	}
	node.ID, node.Version = t.ID, 3
	w := []zkpaths.Write{{Op: zkpaths.Set, Path: path, Data: zkpaths.EncodeTopic(node), Version: t.ZKVersion}}
	out, err := c.write(ctx, w)
	if err != nil {
		return err
	}
	if out[0].OK() {
		t.ZKVersion = out[0].Version
	} else { // another client wrote first; the watch triggers a retry
		c.problems.ReportFailedWrite(problem.Warning("could not put the topic_id back yet", nil), path, out[0].Error(path), retriedOnChange)
	}
	return nil
}
