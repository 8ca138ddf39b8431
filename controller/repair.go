package controller

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// repairs takes up again what the controller had left alone because a znode was unusable (package damage), and what a
// client has corrected or restored by hand (package edits). Kafka's controller needs a failover for either.
//
//	repair.go         state znodes, and the reassignments that depend on them
//	repair_topics.go  topic znodes
type repairs struct {
	c         *Controller
	unwatched []kafka.TopicPartition // unreadable states that are not watched yet
	// setAside has the stored reassignments that could not continue. They are listed, so that they can be canceled.
	setAside map[kafka.TopicPartition]bool
}

// stateUnreadable reports a state znode that cannot be decoded. Call watchStates after the reads.
func (rp *repairs) stateUnreadable(tp kafka.TopicPartition, err error) {
	if !rp.c.damage.StateUnusable(tp) {
		rp.unwatched = append(rp.unwatched, tp)
	}
	rp.c.damage.Report(err)
}

// watchStates watches the state znodes found unreadable since the last call, to notice their repair.
func (rp *repairs) watchStates(ctx context.Context) error {
	tps := rp.unwatched
	rp.unwatched = nil
	nodes, err := rp.c.read(ctx, readsOf(zkpaths.GetData, tps, zkpaths.PartitionStatePath, true))
	if err != nil {
		return err
	}
	for i, n := range nodes {
		if _, err := zkpaths.DecodePartitionState(tps[i], n.Data, n.Stat.Version); n.Code == zkpaths.OK && err == nil {
			rp.c.queue.Put(events.PartitionReassignmentISRChange{Partition: tps[i]}) // repaired between the two reads
		}
	}
	return nil
}

// resumeStates resumes those of ps whose states are readable again. Known partitions get a higher leader
// epoch, so that brokers accept the repaired state; the others are adopted as at failover.
func (rp *repairs) resumeStates(ctx context.Context, ps []*statemachine.Partition) error {
	c := rp.c
	zk, err := c.readStates(ctx, ps, true)
	if err != nil {
		return err
	}
	var unknown, led, leaderless []*statemachine.Partition
	for _, p := range ps {
		st := zk[p]
		switch {
		case st.Err != nil || c.state.Queued(p.TopicPartition.Topic):
		case !p.HasLeadership || p.State == statemachine.NewPartition:
			p.SetLeadership(st.Leadership)
			unknown = append(unknown, p)
		case p.State == statemachine.OnlinePartition && c.state.Online(p, st.Leader):
			led = append(led, p)
		default:
			leaderless = append(leaderless, p)
		}
	}
	if err := rp.adopt(ctx, unknown); err != nil {
		return err
	}
	if _, err := c.bumpAndTellBrokers(ctx, led); err != nil {
		return err
	}
	c.outbox.SendUnlessMerging()
	if _, err := c.changePartitions(ctx, leaderless, statemachine.OnlinePartition, statemachine.OfflineElection); err != nil {
		return err
	}
	return rp.resumeMoves(ctx, unknown) // they were set aside at failover
}

// createOrAdopt takes partitions into service that this controller did not know:
// those without a state as new ones, the others with what their state says.
func (rp *repairs) createOrAdopt(ctx context.Context, ps []*statemachine.Partition) error {
	if err := rp.c.cacheStates(ctx, ps); err != nil {
		return err
	}
	var fresh, old []*statemachine.Partition
	for _, p := range ps {
		if p.HasLeadership {
			old = append(old, p)
		} else {
			fresh = append(fresh, p)
		}
	}
	if err := rp.adopt(ctx, old); err != nil {
		return err
	}
	fresh, err := rp.electable(ctx, fresh)
	if err != nil {
		return err
	}
	return rp.c.onNewPartitionCreation(ctx, fresh)
}

// adopt takes partitions that have a leader already into service, as a new
// controller does at its start.
func (rp *repairs) adopt(ctx context.Context, ps []*statemachine.Partition) error {
	c := rp.c
	var online, offline []statemachine.Replica
	for _, p := range ps {
		for _, id := range slicesx.Distinct(p.Assignment.Replicas) {
			r := statemachine.Replica{Partition: p, Broker: id}
			if c.state.Online(p, id) {
				c.loadReplica(r, statemachine.OnlineReplica)
				c.demotions.Expect(id) // it may have missed an election of the last controller
				online = append(online, r)
			} else {
				c.loadReplica(r, statemachine.ReplicaDeletionIneligible)
				offline = append(offline, r)
			}
		}
		if c.state.Online(p, p.Leader) {
			c.loadPartition(p, statemachine.OnlinePartition)
		} else {
			c.loadPartition(p, statemachine.OfflinePartition)
		}
	}
	if err := c.changeReplicas(ctx, online, statemachine.OnlineReplica); err != nil {
		return err
	}
	if err := c.changeReplicas(ctx, offline, statemachine.OfflineReplica); err != nil {
		return err
	}
	_, err := c.changePartitions(ctx, slices.DeleteFunc(slices.Clone(ps), func(p *statemachine.Partition) bool {
		return p.State != statemachine.OfflinePartition
	}), statemachine.OnlinePartition, statemachine.OfflineElection)
	return err
}

// electable returns ps without the new partitions whose state znode exists but is unreadable, since creating it
// would fail. It checks those znodes again, because an operator may have removed them.
func (rp *repairs) electable(ctx context.Context, ps []*statemachine.Partition) ([]*statemachine.Partition, error) {
	c := rp.c
	if !c.damage.Any() {
		return ps, nil
	}
	var damaged []*statemachine.Partition
	for _, p := range ps {
		if p.State == statemachine.NewPartition && c.damage.StateUnusable(p.TopicPartition) {
			damaged = append(damaged, p)
		}
	}
	nodes, err := c.read(ctx, readsOf(zkpaths.Exists, damaged, statePath, false))
	if err != nil {
		return nil, err
	}
	out := map[*statemachine.Partition]bool{}
	for i, p := range damaged {
		if nodes[i].Code == zkpaths.NoNode {
			c.damage.Forget(statePath(p))
		} else {
			out[p] = true
		}
	}
	return slices.DeleteFunc(ps, func(p *statemachine.Partition) bool { return out[p] }), nil
}

// resumeMoves continues stored reassignments that were not started in this term because a znode was unreadable.
func (rp *repairs) resumeMoves(ctx context.Context, ps []*statemachine.Partition) error {
	var stored []*statemachine.Partition
	for _, p := range ps {
		if !p.Assignment.Reassigning() || rp.c.state.Queued(p.TopicPartition.Topic) {
			continue
		}
		if decide.WhyNotResumable(p) != "" {
			rp.setMoveAside(p)
			continue
		}
		rp.clearSetAsideReport(p)
		stored = append(stored, p)
	}
	return rp.c.continueMoves(ctx, stored)
}

// setMoveAside reports a stored move that cannot continue, and leaves its partition unchanged.
func (rp *repairs) setMoveAside(p *statemachine.Partition) {
	reason := fmt.Sprintf("the move of partition %d stored here cannot continue: %s", p.Partition, decide.WhyNotResumable(p))
	rp.c.damage.Block(zkpaths.TopicPath(p.TopicPartition.Topic), aboutMove(p), reason,
		"cancel it or set another target; the partition is left as it is")
	rp.c.state.SetMoving(p.TopicPartition, false)
	rp.setAside[p.TopicPartition] = true
}

// aboutMove names the work that setMoveAside blocks.
func aboutMove(p *statemachine.Partition) string { return fmt.Sprintf("move of %d", p.Partition) }

// movesSetAside returns the partitions of setMoveAside.
func (rp *repairs) movesSetAside() iter.Seq[kafka.TopicPartition] { return maps.Keys(rp.setAside) }

// clearSetAsideReport ends the report of setMoveAside, when the move is replaced or continues.
func (rp *repairs) clearSetAsideReport(p *statemachine.Partition) {
	rp.c.damage.Unblock(zkpaths.TopicPath(p.TopicPartition.Topic), aboutMove(p))
}
