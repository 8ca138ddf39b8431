package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/deletion"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/decide"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// onZkPartitionReassignment reads /admin/reassign_partitions (spec/controller.md
// §7.9, §7.10). Reading re-arms the watch, whether the node is there or not, so
// that the next one is noticed at once.
func (c *Controller) onZkPartitionReassignment(ctx context.Context, e events.ZkPartitionReassignment) error {
	if e.Changed && c.policy == reassign.KIP455 {
		_, err := c.readOne(ctx, zkpaths.Exists, zkpaths.ReassignPartitions, true)
		return err
	}
	_, err := c.startZnodeMoves(ctx)
	return err
}

// startZnodeMoves starts what the admin znode asks for and takes refused and
// failed entries out of it: as the original does, in the old flow each as soon
// as it is met, in the new one all of them behind the moves that end at once.
// It gives the partitions that were started.
func (c *Controller) startZnodeMoves(ctx context.Context) (map[kafka.TopicPartition]bool, error) {
	started := map[kafka.TopicPartition]bool{}
	entries, _, err := c.readReassignments(ctx)
	if err != nil {
		return nil, err
	}
	if c.policy == reassign.KIP455 { // where the original has the order of a hash map; in the old flow it is the node's
		slices.SortStableFunc(entries, func(a, b zkpaths.Reassignment) int { return a.Partition.Compare(b.Partition) })
	}
	drop := map[kafka.TopicPartition]bool{}
	dropped := func(e zkpaths.Reassignment) bool { return drop[e.Partition] }
	for _, some := range inTurn(entries) {
		if err := c.startEntries(ctx, some, started, drop); err != nil {
			return started, err
		}
		if c.policy == reassign.TwelveSteps && len(drop) > 0 {
			if err := c.rewriteReassignments(ctx, dropped); err != nil {
				return started, err
			}
			clear(drop)
		}
	}
	if len(drop) == 0 {
		return started, nil
	}
	return started, c.rewriteReassignments(ctx, dropped)
}

// startEntries starts entries of the admin znode: started and drop tell what became of each.
func (c *Controller) startEntries(ctx context.Context, entries []zkpaths.Reassignment, started, drop map[kafka.TopicPartition]bool) error {
	var moves []decide.Move
	for _, e := range entries {
		if reassign.CheckTarget(e.Replicas) == nil && c.endPutOff(e) {
			continue // completed; the entry is removed with the last write of the topic znode
		}
		m, refusal := decide.ZnodeMove(c.state, c.policy, e)
		switch {
		case refusal != nil:
			line := c.log.WithFields(partitionFields(e.Partition)).WithField("path", zkpaths.ReassignPartitions).WithField("error", refusal.Code.String()).
				WithField("reason", refusal.Reason).WithField("remedy", "the entry is taken out of the znode; correct it and ask again")
			c.repeats.Log(line, logrus.ErrorLevel, "reassignment refused")
			drop[e.Partition] = true
		case m.Partition != nil:
			moves = append(moves, m)
			started[e.Partition] = true
		}
	}
	for tp, why := range c.tryMoves(ctx, moves) {
		if isFatal(why) {
			return why
		}
		c.repeats.Log(c.log.WithFields(partitionFields(tp)).WithError(why), logrus.ErrorLevel, "reassignment failed, and is taken out of the znode")
		drop[tp], started[tp] = true, false
	}
	return nil
}

// readReassignments reads the admin znode with a watch, and gives its version.
// An unreadable one is reported and left in place; it counts as empty.
func (c *Controller) readReassignments(ctx context.Context) (entries []zkpaths.Reassignment, version int32, err error) {
	nodes, err := c.read(ctx, []zkpaths.Read{
		{Op: zkpaths.Exists, Path: zkpaths.ReassignPartitions, Watch: true},
		{Op: zkpaths.GetData, Path: zkpaths.ReassignPartitions},
	})
	if err != nil {
		return nil, 0, err
	}
	n := nodes[1]
	if n.Code != zkpaths.OK {
		if n.Code == zkpaths.NoNode {
			c.repaired(zkpaths.ReassignPartitions)
			return nil, 0, nil
		}
		return nil, 0, c.denied(zkpaths.ReassignPartitions, n)
	}
	entries, err = zkpaths.DecodeReassignments(n.Data, c.policy.Strict())
	if err != nil {
		c.report(err)
		return nil, 0, nil
	}
	c.repaired(zkpaths.ReassignPartitions)
	return entries, n.Stat.Version, nil
}

// rewriteReassignments takes entries out of the admin znode; the last one
// takes the znode along. An unreadable znode stays as it is.
func (c *Controller) rewriteReassignments(ctx context.Context, drop func(zkpaths.Reassignment) bool) error {
	for range maxRetries {
		entries, version, err := c.readReassignments(ctx)
		if errors.Is(err, errDenied) {
			return nil // its entries stay
		}
		if err != nil {
			return err
		}
		rest := slices.DeleteFunc(slices.Clone(entries), drop)
		if len(rest) == len(entries) {
			return nil
		}
		w := zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.ReassignPartitions, Data: zkpaths.EncodeReassignments(rest), Version: version}
		if len(rest) == 0 {
			w = zkpaths.Write{Op: zkpaths.Delete, Path: zkpaths.ReassignPartitions, Version: version}
		}
		out, err := c.write(ctx, []zkpaths.Write{w})
		if err != nil {
			return err
		}
		if out[0].Code != zkpaths.BadVersion {
			if out[0].OK() && w.Op == zkpaths.Delete {
				c.queue.Put(events.ZkPartitionReassignment{}) // somebody may have made the next one meanwhile
			}
			return nil
		}
	}
	return fmt.Errorf("%s: other writers won too often", zkpaths.ReassignPartitions)
}

// onAlterReassignments starts or cancels moves by request (spec/controller.md §7.9).
func (c *Controller) onAlterReassignments(ctx context.Context, e events.AlterReassignments) error {
	if c.policy == reassign.TwelveSteps {
		e.Reply(kafka.UnsupportedVersion, nil)
		return nil
	}
	rows := make([]events.RowError, len(e.Partitions))
	var moves []decide.Move
	index := map[kafka.TopicPartition]int{}
	for i, row := range e.Partitions {
		m, refusal := decide.RequestedMove(c.state, row)
		if refusal != nil {
			rows[i] = events.RowError{Error: refusal.Code, Message: refusal.Reason}
			continue
		}
		if _, twice := index[row.Partition]; twice {
			rows[i] = events.RowError{Error: kafka.InvalidRequest, Message: "the request names the partition twice"}
			continue
		}
		index[row.Partition] = i
		moves = append(moves, m)
	}
	var err error
	if len(moves) > 0 {
		err = c.rewriteReassignments(ctx, func(z zkpaths.Reassignment) bool { _, ok := index[z.Partition]; return ok })
	}
	if err == nil {
		for tp, why := range c.tryMoves(ctx, moves) {
			rows[index[tp]] = events.RowError{Error: kafka.UnknownServerError, Message: why.Error()}
			if r, ok := errors.AsType[*reassign.Refusal](why); ok {
				rows[index[tp]] = events.RowError{Error: r.Code, Message: r.Reason}
			}
			if isFatal(why) {
				err = why
			}
		}
	}
	if err != nil {
		e.Reply(topLevel(err), nil)
		return err
	}
	e.Reply(kafka.NoError, rows)
	return nil
}

// topLevel is the code of a request whose event failed.
func topLevel(err error) kafka.ErrorCode {
	if isFatal(err) {
		return kafka.NotController
	}
	return kafka.UnknownServerError
}

// isFatal tells whether an error ends our term, rather than one entity's change.
func isFatal(err error) bool {
	return errors.Is(err, zkpaths.ErrControllerMoved) || errors.Is(err, zkpaths.ErrFenceLost) ||
		errors.Is(err, zkpaths.ErrSessionExpired) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// onListReassignments answers from memory.
func (c *Controller) onListReassignments(_ context.Context, e events.ListReassignments) error {
	tps := e.Partitions
	if e.All {
		tps = c.state.MovingPartitions()
	}
	var rows []events.OngoingReassignment
	for _, tp := range tps {
		if p := c.state.Partition(tp); p != nil && p.Assignment.Reassigning() {
			rows = append(rows, events.OngoingReassignment{Partition: tp, ReplicaAssignment: p.Assignment})
		}
	}
	e.Reply(kafka.NoError, rows)
	return nil
}

// resumeReassignments goes on with moves found at failover: what the znode asks
// for first, then every other move stored in a topic znode (spec/controller.md §3.3 step 12).
func (c *Controller) resumeReassignments(ctx context.Context) error {
	started, err := c.startZnodeMoves(ctx)
	if err := c.without(events.ZkPartitionReassignment{}, err); err != nil {
		return err
	}
	var rest []decide.Move
	for _, tp := range c.state.MovingPartitions() {
		p := c.state.Partition(tp)
		if p == nil || started[tp] || !p.Assignment.Reassigning() {
			continue
		}
		if c.state.Queued(tp.Topic) && !c.state.Ineligible(tp.Topic) {
			continue // it does not hold the topic's deletion up
		}
		if decide.WhyNotResumable(p) != "" {
			c.setAside(p)
			continue
		}
		rest = append(rest, decide.Move{Partition: p, Want: decide.Resume(c.state, p)})
	}
	for tp, why := range c.tryMoves(ctx, rest) {
		if isFatal(why) {
			return why
		}
		c.repeats.Log(c.log.WithFields(partitionFields(tp)).WithError(why), logrus.ErrorLevel, "could not go on with a reassignment; it is set aside")
	}
	return nil
}

// setAside leaves a partition as it is whose stored move cannot go on.
func (c *Controller) setAside(p *statemachine.Partition) {
	c.remark(zkpaths.TopicPath(p.TopicPartition.Topic), aboutMove(p), fmt.Sprintf("the move of partition %d stored here cannot go on: %s", p.Partition, decide.WhyNotResumable(p)),
		"cancel it or set another target; the partition is left as it is")
	c.state.SetMoving(p.TopicPartition, false)
	if name := p.TopicPartition.Topic; c.state.Queued(name) && !deletion.Waits(c.state, name) {
		c.state.ClearIneligible(name) // a move that never ends is nothing to wait for
	}
}

// fewMoves is up to how many moves are carried out one after the other, znodes
// included, as the original carries out all of them. More share their writes.
const fewMoves = 16

// inTurn cuts a list into what is done together.
func inTurn[T any](all []T) [][]T {
	if len(all) > fewMoves {
		return [][]T{all}
	}
	return slices.Collect(slices.Chunk(all, 1))
}

// tryMoves stores and steps moves and gives what failed by partition. A fatal
// error stands for every partition.
func (c *Controller) tryMoves(ctx context.Context, moves []decide.Move) map[kafka.TopicPartition]error {
	failed := map[kafka.TopicPartition]error{}
	slices.SortStableFunc(moves, func(a, b decide.Move) int { return a.TopicPartition.Compare(b.TopicPartition) })
	for _, some := range inTurn(moves) {
		bad, err := c.startMoves(ctx, some)
		for tp, why := range bad {
			failed[tp] = why
		}
		if err != nil && isFatal(err) {
			some = moves
		}
		for _, m := range some {
			if err != nil {
				failed[m.TopicPartition] = err
			}
		}
		if err != nil && isFatal(err) {
			break
		}
	}
	return failed
}

// startMoves stores moves and takes their first steps. The old flow keeps a
// target only in the admin znode: the topic znode is written when replicas are
// added, each time, and at the end, but not before a move that can end at once
// (spec/controller.md §7.10).
func (c *Controller) startMoves(ctx context.Context, moves []decide.Move) (bad map[kafka.TopicPartition]error, err error) {
	write := func(m decide.Move) bool { return !m.Want.Equal(m.Assignment) }
	var zk map[*statemachine.Partition]statemachine.ZKState
	if c.policy == reassign.TwelveSteps {
		if zk, err = c.readMoved(ctx, moves); err != nil {
			return nil, err
		}
		write = func(m decide.Move) bool { return !c.mayEnd(m.Partition, m.Want, zk[m.Partition]) }
	}
	stored, bad, err := c.storeMoves(ctx, moves, write)
	if err != nil {
		return bad, err
	}
	if zk == nil {
		if zk, err = c.readMoved(ctx, stored); err != nil {
			return bad, err
		}
	}
	return bad, c.stepMoves(ctx, stored, zk)
}

// restepMoves goes on with moves that are stored.
func (c *Controller) restepMoves(ctx context.Context, ps []*statemachine.Partition) error {
	moves := mapped(ps, func(p *statemachine.Partition) decide.Move { return decide.Move{Partition: p, Want: p.Assignment} })
	for tp, why := range c.tryMoves(ctx, moves) {
		if isFatal(why) {
			return why
		}
		c.repeats.Log(c.log.WithFields(partitionFields(tp)).WithError(why), logrus.ErrorLevel, "could not go on with a reassignment; it waits for the next broker that starts, or controller")
	}
	return nil
}

// readMoved reads the states of partitions that move.
func (c *Controller) readMoved(ctx context.Context, moves []decide.Move) (map[*statemachine.Partition]statemachine.ZKState, error) {
	ps := make([]*statemachine.Partition, len(moves))
	for i, m := range moves {
		ps[i] = m.Partition
	}
	return c.readStates(ctx, ps, c.watchesStates())
}

// mayEnd tells whether a partition's move to an assignment can end, given its state.
func (c *Controller) mayEnd(p *statemachine.Partition, a kafka.ReplicaAssignment, zk statemachine.ZKState) bool {
	return !a.Reassigning() || (zk.Err == nil && !slices.ContainsFunc(a.Adding, p.Stale) && reassign.MayEnd(c.state, p, a, zk.Leadership))
}

// storeMoves is phase U: the new assignment goes into memory and, where write
// says so, to the topic znode before, and replicas that neither the old target
// nor the new one needs go. One topic is written once, however many of its
// partitions move.
func (c *Controller) storeMoves(ctx context.Context, moves []decide.Move, write func(decide.Move) bool) (stored []decide.Move, bad map[kafka.TopicPartition]error, err error) {
	bad = map[kafka.TopicPartition]error{}
	if err := c.dropStaleMembers(ctx, moves, bad); err != nil {
		return nil, nil, err
	}
	if moves, err = c.handOver(ctx, moves, bad); err != nil {
		return nil, nil, err
	}
	want := map[*statemachine.Partition]kafka.ReplicaAssignment{}
	var topics []*statemachine.Topic
	listed := map[*statemachine.Topic]bool{}
	for _, m := range moves {
		c.awaitMove(m.TopicPartition.Topic)
		if !write(m) {
			continue
		}
		want[m.Partition] = m.Want
		if t := m.Partition.Topic; !listed[t] {
			listed[t] = true
			topics = append(topics, t)
		}
	}
	failed, err := c.writeTopics(ctx, topics, func(p *statemachine.Partition) kafka.ReplicaAssignment { // U1
		if a, ok := want[p]; ok {
			// Replicas that go at once stay in the znode until their brokers have
			// confirmed it: after a crash in between they are still known.
			return decide.Abandon(a, kafka.Without(p.Assignment.Replicas, a.Replicas))
		}
		return p.Assignment
	})
	if err != nil {
		return nil, nil, err
	}
	var unneeded []statemachine.Replica
	for _, m := range moves {
		if why := failed[m.TopicPartition.Topic]; why != nil {
			bad[m.TopicPartition] = fmt.Errorf("writing the new assignment: %w", why)
			continue
		}
		if !m.Want.Equal(m.Assignment) {
			unneeded = append(unneeded, replicas(m.Partition, kafka.Without(m.Assignment.Replicas, m.Want.Replicas))...)
			c.keepEnd(m.TopicPartition)
			m.Partition.Assignment = m.Want // U2
			c.settled(zkpaths.TopicPath(m.TopicPartition.Topic), aboutMove(m.Partition))
			c.repeats.Log(c.log.WithFields(partitionFields(m.TopicPartition)).WithField("replicas", m.Want.Replicas).WithField("adding", m.Want.Adding).
				WithField("removing", m.Want.Removing), logrus.InfoLevel, "reassignment stored")
		}
		stored = append(stored, m)
	}
	if unneeded, err = c.fenceLeaders(ctx, unneeded); err != nil {
		return stored, bad, err
	}
	if err := c.removeReplicas(ctx, unneeded); err != nil { // U3
		return stored, bad, err
	}
	for _, p := range partitionsOf(unneeded) {
		c.endMove(p.TopicPartition, nil)
	}
	return stored, bad, nil
}

// removeReplicas stops and deletes replicas without waiting for the answers.
func (c *Controller) removeReplicas(ctx context.Context, rs []statemachine.Replica) error {
	return c.outbox.Hold(func() error {
		for _, to := range []statemachine.ReplicaState{statemachine.OfflineReplica, statemachine.ReplicaDeletionStarted,
			statemachine.ReplicaDeletionSuccessful, statemachine.NonExistentReplica} {
			if err := c.moveReplicas(ctx, rs, to); err != nil {
				return err
			}
		}
		return nil
	})
}

// stepMoves carries moves on that are stored: phase B for those whose target
// is in sync, phase A for the others (spec/controller.md §7.9, "Step").
func (c *Controller) stepMoves(ctx context.Context, moves []decide.Move, zk map[*statemachine.Partition]statemachine.ZKState) error {
	var ready, waiting []*statemachine.Partition
	for _, m := range moves {
		c.state.SetMoving(m.TopicPartition, true)
		if c.mayEnd(m.Partition, m.Assignment, zk[m.Partition]) {
			ready = append(ready, m.Partition)
		} else {
			waiting = append(waiting, m.Partition)
		}
	}
	if err := c.beginMoves(ctx, waiting); err != nil {
		return err
	}
	return c.endMoves(ctx, ready)
}

// watchesStates tells whether leaders write ISRs themselves, so that the state
// znodes of moving partitions have to be watched.
func (c *Controller) watchesStates() bool { return c.opts.Version.Less(kafka.V2_7IV2) }

// beginMoves is phase A: old and new replicas learn of each other under a
// higher leader epoch.
func (c *Controller) beginMoves(ctx context.Context, ps []*statemachine.Partition) error {
	if len(ps) == 0 {
		return nil
	}
	return c.outbox.Hold(func() error {
		bumped, err := c.bumpEpochs(ctx, ps) // A1
		if err != nil {
			return err
		}
		var added []statemachine.Replica
		for _, p := range bumped {
			c.tellLeadership(p, p.Leadership, p.Assignment.Original(), false)
			c.tellLeadership(p, p.Leadership, p.Assignment.Adding, true)
			for _, id := range p.Assignment.Adding {
				if p.Replica(id) == statemachine.NonExistentReplica { // a second A finds them there already
					added = append(added, statemachine.Replica{Partition: p, Broker: id})
				}
			}
		}
		return c.moveReplicas(ctx, added, statemachine.NewReplica) // A2
	})
}

// bumpEpochs raises leader epochs and takes stale members out of ISRs. It returns
// the partitions that were written; the others are reported.
func (c *Controller) bumpEpochs(ctx context.Context, ps []*statemachine.Partition) ([]*statemachine.Partition, error) {
	var bumped []*statemachine.Partition
	for round := 0; len(ps) > 0; round++ {
		if round == maxRetries {
			c.outwritten(ps, "a higher leader epoch")
			break
		}
		zk, err := c.readStates(ctx, ps, false)
		if err != nil {
			return bumped, err
		}
		plan := c.state.PlanBumps(ps, zk)
		out, err := c.write(ctx, plan.Writes)
		if err != nil {
			return bumped, err
		}
		res := plan.Settle(out)
		for _, ch := range res.Done {
			ch.Partition.SetLeadership(*ch.Leadership)
			bumped = append(bumped, ch.Partition)
		}
		c.reportPartitions(statemachine.OnlinePartition, statemachine.ReassignElection, res)
		ps = res.Retry
	}
	return bumped, nil
}

// endMoves is phase B.
func (c *Controller) endMoves(ctx context.Context, ps []*statemachine.Partition) error {
	for _, some := range inTurn(ps) {
		if err := c.endTogether(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

// endTogether is phase B of moves that share their writes. B6 and B7, the writes
// of the topic and admin znodes, are put off where the topic is large: until
// then a new controller would do B again.
func (c *Controller) endTogether(ctx context.Context, ps []*statemachine.Partition) error {
	if err := c.switchToTargets(ctx, ps); err != nil {
		return err
	}
	var topics []string
	for _, p := range ps {
		if p.Assignment.Reassigning() {
			continue // taken back
		}
		c.endMove(p.TopicPartition, p.Assignment.Replicas) // B6, B7
		c.state.SetMoving(p.TopicPartition, false)
		topics = append(topics, p.TopicPartition.Topic)
		c.repeats.Log(c.log.WithFields(partitionFields(p.TopicPartition)).WithField("replicas", p.Assignment.Replicas), logrus.InfoLevel, "reassignment completed")
	}
	if err := c.flushDue(ctx); err != nil && isFatal(err) {
		return err // others are tried again, and told then
	}
	slices.Sort(topics)
	return c.resumeDeletionFor(ctx, slices.Compact(topics))
}

// switchToTargets is B1 to B5 and B8. Followers learn of the new leader (B3)
// before the others are taken away.
func (c *Controller) switchToTargets(ctx context.Context, ps []*statemachine.Partition) error {
	var added, removed []statemachine.Replica
	for _, p := range ps {
		added = append(added, replicas(p, p.Assignment.Adding)...)
		removed = append(removed, replicas(p, p.Assignment.Removing)...)
	}
	err := c.outbox.Hold(func() error {
		if err := c.moveReplicas(ctx, added, statemachine.OnlineReplica); err != nil { // B1
			return err
		}
		return c.leadTargets(ctx, ps)
	})
	if err != nil {
		return err
	}
	removed = slices.DeleteFunc(removed, func(r statemachine.Replica) bool { return r.Assignment.Reassigning() })
	return c.outbox.Hold(func() error {
		c.tellMetadata(c.state.BrokerIDs(), ps) // B8
		return c.removeReplicas(ctx, removed)   // B4, B5
	})
}

// leadTargets is B2 and B3: only target replicas are left, and one leads.
func (c *Controller) leadTargets(ctx context.Context, ps []*statemachine.Partition) error {
	var elect, bump []*statemachine.Partition
	before := make(map[*statemachine.Partition]kafka.ReplicaAssignment, len(ps))
	for _, p := range ps {
		before[p] = p.Assignment
		p.Assignment = kafka.ReplicaAssignment{Replicas: p.Assignment.Target()} // B2
		if slices.Contains(p.Assignment.Replicas, p.Leader) && c.state.Online(p, p.Leader) {
			bump = append(bump, p)
		} else {
			elect = append(elect, p)
		}
	}
	elected, err := c.movePartitions(ctx, elect, statemachine.OnlinePartition, statemachine.ReassignElection) // B3
	if err != nil {
		return err
	}
	if err := c.takeBackUnled(ctx, elected.failures, before); err != nil {
		return err
	}
	bumped, err := c.bumpEpochs(ctx, bump)
	if err != nil {
		return err
	}
	for _, p := range bumped {
		c.tellLeadership(p, p.Leadership, p.Assignment.Replicas, false)
	}
	return nil
}

// completeMoves ends the moves among ps whose target is in sync by what memory
// says, which the caller has just brought up to date.
func (c *Controller) completeMoves(ctx context.Context, ps []*statemachine.Partition) error {
	var ready []*statemachine.Partition
	for _, p := range ps {
		if c.state.Moving(p.TopicPartition) && p.HasLeadership && c.mayEnd(p, p.Assignment, statemachine.ZKState{Leadership: p.Leadership}) {
			ready = append(ready, p)
		}
	}
	return c.endMoves(ctx, ready)
}

// onReassignmentISRChange looks at the state znodes that are watched: those of
// moving partitions whose leaders write them themselves (before 2.7-IV2), and
// unreadable ones.
func (c *Controller) onReassignmentISRChange(ctx context.Context, batch []events.PartitionReassignmentISRChange) error {
	tps := mapped(batch, func(e events.PartitionReassignmentISRChange) kafka.TopicPartition { return e.Partition })
	kafka.SortPartitions(tps)
	var ps, repaired []*statemachine.Partition
	for _, tp := range slices.Compact(tps) {
		p := c.state.Partition(tp)
		switch {
		case p == nil:
		case c.damage[zkpaths.PartitionStatePath(tp)] != "":
			repaired = append(repaired, p)
		case c.state.Moving(tp):
			ps = append(ps, p)
		}
	}
	if err := c.onStatesRepaired(ctx, repaired); err != nil {
		return err
	}
	for _, p := range repaired {
		if c.state.Moving(p.TopicPartition) {
			ps = append(ps, p)
		}
	}
	zk, err := c.readStates(ctx, ps, true)
	if err != nil {
		return err
	}
	return c.endMoves(ctx, slices.DeleteFunc(ps, func(p *statemachine.Partition) bool {
		return zk[p].Err != nil || !c.mayEnd(p, p.Assignment, zk[p])
	}))
}

// dropDeletedMoves takes the entries of deleted topics out of the admin znode.
func (c *Controller) dropDeletedMoves(ctx context.Context, topics []string) error {
	return c.rewriteReassignments(ctx, func(e zkpaths.Reassignment) bool {
		return slices.Contains(topics, e.Partition.Topic) && c.state.Topic(e.Partition.Topic) == nil
	})
}
