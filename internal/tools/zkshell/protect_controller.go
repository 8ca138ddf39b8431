package zkshell

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// protectDiskGuard refuses an election that a broker can win while a partition depends on the guard against lost disks.
// A znode that is unusable forbids nothing, since this deletion is how a damaged cluster is repaired.
func (c *Change) protectDiskGuard(ctx context.Context) error {
	if c.Path != zkpaths.Controller {
		return nil
	}
	if roots, err := zkmeta.ReadWithoutTopics(ctx, c.store); err != nil || !roots.UnderRun() {
		return err
	}
	cluster, err := zkmeta.Read(ctx, c.store)
	if err != nil {
		return err
	}
	if held := mayBeHeld(cluster); len(held) > 0 {
		return refuse(c.Path, "the guard against lost disks may keep %s offline, and a broker that wins the election would let an empty replica erase the others; "+
			"start another run with --take-over, or delete the node with --force", humanize.List(held))
	}
	return nil
}

// mayBeHeld returns the partitions that a controller without the guard may give to an empty replica: each has no
// leader although a member of its ISR is registered, and a replica that may have the records is down.
func mayBeHeld(c *zkmeta.Cluster) (held []kafka.TopicPartition) {
	registered := func(id kafka.BrokerID) bool { return c.Broker(id) != nil }
	down := func(id kafka.BrokerID) bool { return !registered(id) }
	for _, t := range c.Topics {
		if t.Deleting {
			continue
		}
		for _, p := range t.Partitions {
			leaderless := p.State.Status == zkmeta.Present && p.Leader() == kafka.NoLeader
			if leaderless && slices.ContainsFunc(p.State.Payload.ISR, registered) && slices.ContainsFunc(p.Replicas, down) {
				held = append(held, kafka.TopicPartition{Topic: t.Name, Partition: p.Partition})
			}
		}
	}
	return held
}
