package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// addedByHand returns the replicas that were written into a partition's list since the snapshot, and are
// not in sync. Every reassignment raises the leader epoch; without that, the leader ignores a new list.
func (c *check) addedByHand(p partition) ids {
	requests := c.cluster.Reassignments.Status
	if c.formerTopic(p.topic.Name) == nil || requests != zkmeta.Present && requests != zkmeta.Missing || c.requested[p.id()] != nil {
		return nil
	}
	old := c.Since.Partition(p.id())
	if old == nil || old.Reassigning() || p.Reassigning() || old.State.Status != zkmeta.Present || old.State.Payload.LeaderEpoch != p.State.Payload.LeaderEpoch {
		return nil
	}
	added := kafka.Without(p.Replicas, old.Replicas)
	if len(kafka.Without(added, c.lagging(p))) > 0 || slices.ContainsFunc(added, c.absent) || len(kafka.Without(p.isr(), old.Replicas)) > 0 {
		return nil
	}
	return added
}

func findReplicasEdited(c *check) {
	for _, ps := range byTopic(c.partitions(partition.String, func(p partition) bool { return len(c.addedByHand(p)) > 0 })) {
		former := func(p partition) ids { return c.Since.Partition(p.id()).Replicas }
		d := c.addPartitions(ps, "the replica list was edited from %s to %s without a reassignment, so the leader does not know %s, which cannot join the ISR",
			humanize.BrokerList(former(ps[0])), humanize.BrokerList(ps[0].Replicas), humanize.Brokers(c.addedByHand(ps[0]))).example(ps[0])
		undo := append(c.assign(ps, former), c.newElection())
		lags := func(p partition) bool {
			cannotCopy := func(id kafka.BrokerID) bool { return c.absent(id) || c.separated(id, p.Leader()) }
			return len(kafka.Without(p.Replicas, slices.Concat(p.isr(), c.addedByHand(p)))) > 0 || slices.ContainsFunc(p.Replicas, cannotCopy)
		}
		const later = "write the earlier one back and elect a new controller; reassign once "
		switch {
		case c.cluster.Reassignments.Status == zkmeta.Present: // the steps that clear it elect a controller, which would adopt the edit
			d.remedy("the new list is right", later+zkpaths.ReassignPartitions+" is gone, which blocks that", undo...)
		case slices.ContainsFunc(ps, lags): // the steps for that replica come after this one
			d.remedy("the new list is right", later+"the steps for its brokers are done, since a reassignment waits for them", undo...)
		default:
			d.remedy("the new list is right", "write the earlier one back, elect a new controller, and reassign",
				append(slices.Clone(undo), piped(currentPlan(ps), c.command("reassign", "execute", "-", "--wait")).throttled())...)
		}
		d.remedy("it is not", "write the earlier one back and elect a new controller", undo...)
	}
}
