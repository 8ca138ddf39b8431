package zkshell

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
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
	if err != nil || !cluster.UnderRun() {
		return err
	}
	if held := mayBeHeld(cluster); len(held) > 0 {
		return refuse(c.Path, "the guard against lost disks may keep %s offline, and a broker that wins the election would let an empty replica erase the others; "+
			"start another run with --take-over, or delete the node with --force", humanize.List(held))
	}
	return nil
}

// mayBeHeld returns the partitions that a controller without the guard may give to an empty replica. Each has no
// leader. Either a member of its ISR is registered while a replica that may have the records is down, or its ISR is
// empty and unclean elections are allowed.
func mayBeHeld(c *zkmeta.Cluster) (held []kafka.TopicPartition) {
	registered := func(id kafka.BrokerID) bool { return c.Broker(id) != nil }
	down := func(id kafka.BrokerID) bool { return !registered(id) }
	for _, t := range c.Topics {
		if t.Deleting {
			continue
		}
		for _, p := range t.Partitions {
			if p.State.Status != zkmeta.Present || p.Leader() != kafka.NoLeader {
				continue
			}
			cleanElection := slices.ContainsFunc(p.State.Payload.ISR, registered) && slices.ContainsFunc(p.Replicas, down)
			uncleanElection := p.State.Payload.Emptied() && mayElectUnclean(c, t.Config.Payload)
			if cleanElection || uncleanElection {
				held = append(held, kafka.TopicPartition{Topic: t.Name, Partition: p.Partition})
			}
		}
	}
	return held
}

// mayElectUnclean reports whether the znodes let any broker, as the controller, elect outside the ISR of a topic with
// these settings. The brokers' files are not known here.
func mayElectUnclean(c *zkmeta.Cluster, topic map[string]string) bool {
	levels := setting.Levels{Topic: topic}
	if all := c.BrokerConfigs[zkpaths.DefaultEntity]; all != nil {
		levels.Cluster = all.Payload
	}
	for _, config := range c.BrokerConfigs {
		own := levels
		own.Broker = config.Payload
		if allowed, _ := setting.Unclean(own); allowed {
			return true
		}
	}
	allowed, _ := setting.Unclean(levels)
	return allowed
}
