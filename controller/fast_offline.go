package controller

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/statemachine"
)

// electAndTakeOffline is Controller.electAndTakeOffline in fewer round trips. A replica whose partition gets no new
// leader does not depend on the elections, so it leaves the ISR in the same read and the same write (adr/0019).
func (f *fastPaths) electAndTakeOffline(ctx context.Context, ps []*statemachine.Partition, s statemachine.Strategy, rs []statemachine.Replica) ([]statemachine.PartitionChange, error) {
	c := f.c
	const online, offline = statemachine.OnlinePartition, statemachine.OfflineReplica
	need := statemachine.NeedState(ps, online)
	electing := setOf(ps)
	followed := slices.DeleteFunc(partitionsOf(ableTo(rs, offline)), func(p *statemachine.Partition) bool { return electing[p] || !p.HasLeadership })
	zk, err := c.readStates(ctx, slices.Concat(need, followed), false)
	if err != nil {
		return nil, fmt.Errorf("move to %s: %w", online, err)
	}
	mayBeUnclean, err := c.uncleanConfigs(ctx, need, zk, s)
	if err != nil {
		return nil, fmt.Errorf("move to %s: %w", online, err)
	}
	election := c.state.PlanPartitions(ps, online, s, zk, mayBeUnclean)
	for _, failure := range election.Failures {
		delete(electing, c.state.Partition(failure.Partition))
	}
	now, later := make([]statemachine.Replica, 0, len(rs)), make([]statemachine.Replica, 0, len(need))
	for _, r := range rs {
		if _, read := zk[r.Partition]; !read || electing[r.Partition] {
			later = append(later, r)
		} else {
			now = append(now, r)
		}
	}
	removal := c.planRemovals(c.stepReplicas(now, offline), zk)
	out, err := c.write(ctx, slices.Concat(election.Writes, removal.Writes))
	if err != nil {
		c.leaderLog.unconfirmed(election, electedBy(s), zk)
		return nil, fmt.Errorf("move to %s: %w", online, err)
	}
	elected := election.Settle(out[:len(election.Writes)])
	c.commitPartitions(elected, online, s, zk)
	rest, zk, err := c.commitRemovals(ctx, removal.Settle(out[len(election.Writes):]), zk)
	if err != nil {
		return nil, err
	}

	// What is left had a conflict, or has several replicas that leave.
	again, err := c.tryPartitions(ctx, elected.Retry, online, s, maxRetries-1)
	if err != nil {
		return nil, err
	}
	if err := c.removeFromISRs(ctx, rest, zk); err != nil {
		return nil, err
	}
	done := append(elected.Done, again.done...)
	return done, c.changeReplicas(ctx, later, offline, done...)
}
