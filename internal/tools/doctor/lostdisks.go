package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// withheldOn reports whether a broker's offline replicas are the work of the guard against lost disks.
func (f *facts) withheldOn(b brokermeta.Broker) bool {
	return f.answers.GuardsLostDisks.Value && b.FailedLogDirs() == nil
}

// withheldMembers returns the members of the ISR that run, but that the guard keeps from leading p.
func (f *facts) withheldMembers(p partition) ids {
	return slicesx.Filter(slicesx.SortedSet(p.isr()), func(id kafka.BrokerID) bool {
		b := f.answers.Broker(id)
		return b != nil && f.withheldOn(*b) && f.failed(p, id)
	})
}

// remount adds the alternatives for withheld members whose folders still exist. They have not led, so their logs are still good.
func (c *check) remount(d draft, ps []partition) {
	for _, id := range c.withheldMembers(ps[0]) {
		says := humanize.Broker(id) + " still has its records, on a disk that is not mounted or not in log.dirs"
		d.remedyIf(disksKept(says, ids{id}, ps...), "put that disk back, and restart the broker", restart(id)...).thenRerun()
	}
}

// mayGuard reports whether the controller is no broker, and has not said whether it has that guard.
func (f *facts) mayGuard() bool {
	node := f.cluster.Controller
	return !f.answers.GuardsLostDisks.Known && node.Status == zkmeta.Present && f.absent(node.Payload.Broker)
}

// waitingForGuard returns the partitions that have no leader while the guard withholds their replica on a broker.
func (c *check) waitingForGuard(b brokermeta.Broker) []partition {
	if !c.withheldOn(b) {
		return nil
	}
	return slicesx.Filter(c.failedOn(b.ID), func(p partition) bool { return !p.topic.Deleting && c.leaderless(p) })
}

func (c *check) anyWaitsForGuard() bool {
	return slices.ContainsFunc(c.asked(), func(b brokermeta.Broker) bool { return len(c.waitingForGuard(b)) > 0 })
}

func findReplicasMissing(c *check) {
	for _, b := range c.asked() {
		ps := slicesx.Filter(c.waitingForGuard(b), func(p partition) bool {
			// If only withheld members are in the ISR, their findings say what the partition waits for.
			explains := p.inSync(b.ID) || len(c.diskWait(p, b.ID).InSync) > 0
			return explains && c.holds(p.String(), int64(b.ID), p.topic.Name)
		})
		for _, ps := range groups(ps, func(p partition) string { return c.diskWait(p, b.ID).Key() }) {
			w := c.diskWait(ps[0], b.ID)
			d := c.addPartitions(ps, "the controller keeps %s offline, because an empty replica would erase the others: %s", listOf(ps), w.Reason()).example(ps[0])
			d.remedy("the records are needed", "let a replica with records lead (see offline-partition); "+humanize.Broker(b.ID)+" then copies them").forLater().
				remedyIf(disksLost("they are not", brokersOf(ps), ps...), "start empty: "+w.StartEmpty(slicesx.Map(ps, partition.id)),
					stop(b.ID), startWithoutRecords(b.ID, ps...))
		}
	}
}

func (f *facts) diskWait(p partition, empty kafka.BrokerID) diskcheck.DiskWait {
	w := diskcheck.DiskWait{Empty: empty}
	if !p.inSync(empty) {
		w.InSync = kafka.Without(p.isr(), f.withheldMembers(p))
		return w
	}
	for _, id := range kafka.Without(p.Replicas, ids{empty}) {
		if b := f.answers.Broker(id); b != nil && b.Leaderless.Sizes[p.id()] > 0 {
			w.Have = append(w.Have, id)
		} else {
			w.MayHave = append(w.MayHave, id)
		}
	}
	return w
}
