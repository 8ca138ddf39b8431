package zkclient

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// StatePath returns the path of p's state znode.
func StatePath(p *statemachine.Partition) string { return zkpaths.PartitionStatePath(p.TopicPartition) }

// ReadStates reads the state znodes of ps, and with watch sets listeners.PartitionState on them. Unreadable ones are
// reported here; their entry carries the error.
func (z *Client) ReadStates(ctx context.Context, ps []*statemachine.Partition, watch bool) (statemachine.States, error) {
	if len(ps) == 0 {
		return nil, nil
	}
	zk := make(statemachine.States, len(ps))
	return zk, z.ReadStatesInto(ctx, zk, ps, watch)
}

// ReadStatesInto is ReadStates, but adds the states to zk.
func (z *Client) ReadStatesInto(ctx context.Context, zk statemachine.States, ps []*statemachine.Partition, watch bool) error {
	reads := stateReads(ps, watch)
	nodes, err := z.Read(ctx, reads)
	if err != nil {
		return err
	}
	for i, p := range ps {
		state := z.decodeState(p.TopicPartition, reads[i].Path, nodes[i])
		z.LeaderLog.Read(p, state, false)
		zk[p] = state
	}
	return z.watchStates(ctx)
}

func stateReads(ps []*statemachine.Partition, watch bool) []zkpaths.Read {
	if !watch {
		return ReadsOf(zkpaths.GetData, ps, StatePath)
	}
	return slicesx.Map(ps, func(p *statemachine.Partition) zkpaths.Read { return listeners.PartitionState.Read(p.TopicPartition) })
}

// ReadStatesExcept is ReadStates, but takes the states in written from there. It reuses ps.
func (z *Client) ReadStatesExcept(ctx context.Context, ps []*statemachine.Partition, written []statemachine.PartitionChange) (statemachine.States, error) {
	if len(written) == 0 || z.Settings.KafkaOrder {
		return z.ReadStates(ctx, ps, false)
	}
	zk := make(statemachine.States, len(ps))
	for _, ch := range written {
		if ch.Leadership != nil {
			zk[ch.Partition] = statemachine.ZKState{Leadership: *ch.Leadership}
		}
	}
	ps = slices.DeleteFunc(ps, func(p *statemachine.Partition) bool { _, ok := zk[p]; return ok })
	return zk, z.ReadStatesInto(ctx, zk, ps, false)
}

// UpdateLeaderAndISRCache reads the state znodes of ps into the leadership cache, ignoring controller epochs. Missing and
// unreadable ones are skipped.
func (z *Client) UpdateLeaderAndISRCache(ctx context.Context, ps []*statemachine.Partition) error {
	reads := ReadsOf(zkpaths.GetData, ps, StatePath)
	nodes, err := z.Read(ctx, reads)
	if err != nil {
		return err
	}
	for i, p := range ps {
		z.Damage.CheckStateRead(reads[i].Path, nodes[i])
		if zk := z.decodeState(p.TopicPartition, reads[i].Path, nodes[i]); zk.Err == nil {
			z.LeaderLog.Read(p, zk, true)
			p.SetLeadership(zk.Leadership)
			p.StateCzxid = nodes[i].Stat.Czxid
			z.LostDisks.StateRead(p, nodes[i].Stat)
		}
	}
	return z.watchStates(ctx)
}

func (z *Client) decodeState(tp kafka.TopicPartition, path string, n zkpaths.Node) statemachine.ZKState {
	switch n.Code {
	case zkpaths.OK:
	case zkpaths.NoNode:
		z.Damage.Forget(path)
		return statemachine.ZKState{Err: statemachine.ErrNoState}
	default:
		return statemachine.ZKState{Err: n.Error(path)}
	}
	l, err := zkpaths.DecodePartitionState(tp, n.Data, n.Stat.Version)
	if err != nil {
		z.stateUnreadable(tp, err)
		return statemachine.ZKState{Err: err}
	}
	z.Damage.Repaired(path)
	return statemachine.ZKState{Leadership: l}
}

// stateUnreadable reports a state znode that cannot be decoded. Call watchStates after the reads.
func (z *Client) stateUnreadable(tp kafka.TopicPartition, err error) {
	if !z.Damage.StateUnusable(tp) {
		z.unwatched = append(z.unwatched, tp)
	}
	z.Damage.Report(err)
}

// watchStates watches the state znodes found unreadable since the last call, to notice their repair.
func (z *Client) watchStates(ctx context.Context) error {
	tps := z.unwatched
	z.unwatched = nil
	nodes, err := z.Read(ctx, listeners.PartitionState.Reads(tps))
	if err != nil {
		return err
	}
	for i, n := range nodes {
		if _, err := zkpaths.DecodePartitionState(tps[i], n.Data, n.Stat.Version); n.Code == zkpaths.OK && err == nil {
			z.Queue.Put(events.PartitionReassignmentISRChange{Partition: tps[i]}) // repaired between the two reads
		}
	}
	return nil
}
