package doctor

import (
	"fmt"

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

// withheld reports whether a broker runs, and the guard keeps it from leading p.
func (f *facts) withheld(p partition, id kafka.BrokerID) bool {
	b := f.answers.Broker(id)
	return b != nil && f.withheldOn(*b) && f.failed(p, id)
}

// withheldMembers returns the members of the ISR that are withheld.
func (f *facts) withheldMembers(p partition) ids {
	return slicesx.Filter(slicesx.SortedSet(p.isr()), func(id kafka.BrokerID) bool { return f.withheld(p, id) })
}

// remount adds the alternatives for withheld members whose folders still exist.
func (c *check) remount(d draft, ps []partition) {
	for _, id := range c.withheldMembers(ps[0]) {
		d.courses = append(d.courses, c.mountAgain(id, ps).thenRerun())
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

// needsGuard reports whether a controller without the guard could let a broker's offline replica erase others. The guard
// prevents that by emptying the ISR, but not while all other replicas are down, or the broker has a failed log directory.
func (f *facts) needsGuard(p partition, id kafka.BrokerID) bool {
	electable := p.inSync(id) || f.mayAllowUnclean(p.topic)
	return f.answers.GuardsLostDisks.Value && electable && len(p.Replicas) > 1 && !p.topic.Deleting && f.leaderless(p)
}

// needingGuard returns the partitions for which "run" must stay the controller.
func (c *check) needingGuard() (all []partition) {
	for _, b := range c.asked() {
		all = append(all, slicesx.Filter(c.failedOn(b.ID), func(p partition) bool { return c.needsGuard(p, b.ID) })...)
	}
	return slicesx.Distinct(all)
}

func findReplicasMissing(c *check) {
	for _, b := range c.asked() {
		ps := slicesx.Filter(c.waitingForGuard(b), func(p partition) bool {
			// If only withheld members are in the ISR, their findings say what the partition waits for.
			explains := p.inSync(b.ID) || p.emptied() || len(c.diskWait(p, b.ID).InSync) > 0
			return explains && c.holds(p.String(), int64(b.ID), p.topic.Name)
		})
		alike := func(p partition) string {
			return fmt.Sprint(c.diskWait(p, b.ID).Key(), c.needsGuard(p, b.ID), c.candidates(p) == nil)
		}
		for _, ps := range groups(ps, alike) {
			c.addMissing(b.ID, ps)
		}
	}
}

// addMissing adds the finding for partitions that wait alike because a broker has no folders of them.
func (c *check) addMissing(id kafka.BrokerID, ps []partition) {
	d := c.addPartitions(ps, "the controller keeps %s offline, because an empty replica would erase the others: %s", listOf(ps), c.diskWait(ps[0], id).Reason()).example(ps[0])
	if c.needsGuard(ps[0], id) {
		d.Says += `; do not stop "run" meanwhile, since a broker that becomes the controller lets the empty replica lead`
	}
	letLead := "let a replica with records lead (see offline-partition); " + humanize.Broker(id) + " then copies them"
	if c.candidates(ps[0]) != nil { // it can be elected, so nothing is gained by erasing it
		d.remedy("", letLead).forLater()
		return
	}
	// If the ISR lacks the broker, the next report has the election.
	createFolders := diskcheck.DiskWait{Empty: id}.StartEmpty(slicesx.Map(ps, partition.id))
	d.remedy("the records are needed", letLead).forLater().
		remedyIf(disksLost("they are not", brokersOf(ps), ps...), "start empty: "+createFolders, stop(id), startWithoutRecords(id, ps...)).thenRerun()
}

func (f *facts) diskWait(p partition, empty kafka.BrokerID) diskcheck.DiskWait {
	w := diskcheck.DiskWait{Empty: empty, LastMemberUnknown: p.emptied()}
	if !p.inSync(empty) && !w.LastMemberUnknown {
		w.InSync = kafka.Without(p.isr(), f.withheldMembers(p))
		return w
	}
	for _, id := range kafka.Without(p.Replicas, ids{empty}) {
		if b := f.answers.Broker(id); b != nil && b.Leaderless.Size(p.id()) > 0 {
			w.Have = append(w.Have, id)
		} else if !f.withheld(p, id) {
			w.MayHave = append(w.MayHave, id)
		}
	}
	return w
}
