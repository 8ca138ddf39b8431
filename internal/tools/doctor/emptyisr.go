package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The guard against lost disks empties an ISR whose last member has no folder, so that no later controller elects that
// member. The state is sound, but no znode says any more which replica was in sync, so any of them may have the latest
// records. Kafka's controller also has the empty broker create the folder again.
//
// The advice is therefore the same under every controller: bring back each disk that may have records, and then let
// "elect unclean" take the longest log. Kafka's own unclean election would take the first replica, even an empty one.
// The instance of "run" that has emptied the ISR elects the member by itself if its folder returns.

// emptiedISR reports whether a state has neither a leader nor a member of the ISR. The zero value has a leader.
func emptiedISR(state kafka.Leadership) bool {
	return state.Leader == kafka.NoLeader && len(state.ISR) == 0
}

func (p partition) emptied() bool { return p.hasState() && emptiedISR(p.State.Payload) }

// lastInSync returns the replicas that may have been in sync last.
func (p partition) lastInSync() ids {
	if p.emptied() {
		return p.Replicas
	}
	return p.isr()
}

// mayBringRecords returns the replicas of a partition with an emptied ISR whose records may be on a disk that is not in use.
func (c *check) mayBringRecords(p partition) ids {
	if !p.emptied() {
		return nil
	}
	silent := c.unheardOf(p.Replicas)
	return slicesx.Filter(slicesx.SortedSet(p.Replicas), func(id kafka.BrokerID) bool {
		return c.logOf(p, id) != someRecords && !slices.Contains(silent, id)
	})
}

// addEmptied adds the finding for partitions with an emptied ISR, whose replicas are in the same condition.
func (c *check) addEmptied(ps []partition) {
	awaited := c.mayBringRecords(ps[0])
	d := c.addPartitions(ps, "no leader, and the ISR is empty; the guard against lost disks empties it if the last in-sync replica "+
		"starts without its folder, so that no controller lets that replica erase the others").example(ps[0]).becauseOf(awaited)
	running, others := split(awaited, func(id kafka.BrokerID) bool {
		return c.eligible.Registered(id) && c.answers.Broker(id).FailedLogDirs() == nil
	})
	all := slicesx.Map(running, func(id kafka.BrokerID) course { return mountAgain(id, ps) })
	d.courses = slicesx.Map(append(all, c.revivals(others, ps)...), course.thenRerun)
	if c.candidates(ps[0]) == nil {
		c.giveUpAllReplicas(d, ps)
		return
	}
	var lost condition
	if awaited != nil {
		lost = disksLost("the records of "+humanize.Brokers(awaited)+" are gone for good", awaited, ps...)
	}
	c.electUnclean(d, lost, ps)
}
