package doctor

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The guard against lost disks empties an ISR whose last member has no folder, so that no later controller elects that
// member. The state is sound, but no znode says any more which replica was in sync, so any of them may have the latest
// records. Kafka's controller also has the empty broker create the folder again.
//
// The advice is therefore the same under every controller: bring back each disk that may have records, and then let
// "elect unclean" compare the logs. Kafka's own unclean election would take the first replica, even an empty one.
// The instance of "run" that has emptied the ISR elects the member by itself if its folder returns.

func (p partition) emptied() bool { return p.hasState() && p.State.Payload.Emptied() }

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

// awaitedNewcomers returns those of mayBringRecords that a reassignment is adding. Such a replica may have been in sync,
// but more likely it has never had a record.
func (c *check) awaitedNewcomers(p partition) ids {
	if !p.emptied() {
		return nil
	}
	return kafka.Without(c.mayBringRecords(p), c.established(p))
}

// addEmptied adds the finding for partitions with an emptied ISR, whose replicas are in the same condition.
func (c *check) addEmptied(ps []partition) {
	awaited, newcomers := c.mayBringRecords(ps[0]), c.awaitedNewcomers(ps[0])
	d := c.addPartitions(ps, "no leader, and the ISR is empty, as after a lost disk").example(ps[0]).becauseOf(awaited)
	running, others := split(awaited, func(id kafka.BrokerID) bool {
		return c.eligible.Registered(id) && c.answers.Broker(id).FailedLogDirs() == nil
	})
	// A broker that is down more likely has its records than one that runs without them.
	d.courses = slicesx.Map(slices.Concat(c.bringBack(others, ps), c.mountEach(running, newcomers, ps)), course.thenRerun)
	if c.candidates(ps[0]) == nil {
		c.giveUpAllReplicas(d, ps)
		return
	}
	var lost condition
	if awaited != nil {
		records := "the records"
		if len(newcomers) > 0 {
			records = "any records"
		}
		lost = disksLost(records+" of "+humanize.Brokers(awaited)+" are gone for good", awaited, ps...)
	}
	c.electUnclean(d, lost, ps)
	d.courses[len(d.courses)-1].open = true
}

// bringBack returns the revivals of some brokers. A start says why it is needed although other replicas run.
func (c *check) bringBack(brokers ids, ps []partition) []course {
	all := c.revivals(brokers, ps)
	for i, k := range all {
		if k.actions[0].kind == report.StartBroker && c.candidates(ps[0]) != nil {
			all[i].do = fmt.Sprintf("turn to %s, which may have records of %s that the running replicas lack, and %s", anyOf(k.actions[0].brokers), listOf(ps), k.do)
		}
	}
	return all
}

// mountEach returns a course for each running broker that lacks the records, with the newcomers last.
// Only the reader knows whether such a disk still exists.
func (c *check) mountEach(running, newcomers ids, ps []partition) (all []course) {
	added, established := split(running, func(id kafka.BrokerID) bool { return slices.Contains(newcomers, id) })
	for _, id := range slices.Concat(established, added) {
		k := c.mountAgain(id, ps)
		k.open = true
		if slices.Contains(added, id) {
			k.when = disksKept(humanize.Broker(id)+", which a reassignment is only adding, had already copied the records to a disk that is now not mounted or not in log.dirs", ids{id}, ps...)
		}
		all = append(all, k)
	}
	return all
}
