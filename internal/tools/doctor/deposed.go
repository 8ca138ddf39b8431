package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/views"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// findDeposedLeader reports a broker that still leads partitions of which it is no replica. It was without a session when
// a reassignment removed it, and a controller sends LeaderAndIsr only to replicas, so no election ends this.
func findDeposedLeader(c *check) {
	disputed := map[string]bool{} // some broker's metadata differs too, so the znodes may be what is wrong
	for _, d := range c.views.Differences {
		disputed[d.About] = disputed[d.About] || d.Kind == views.Metadata
	}
	deposed := func(d views.Difference) bool {
		if d.Kind != views.SecondLeader || disputed[d.About] {
			return false
		}
		p := partition{c.cluster.Topic(d.Topic), c.cluster.Partition(d.Partition)}
		return !slices.ContainsFunc(d.Brokers, func(id kafka.BrokerID) bool { return slices.Contains(p.brokers(), id) })
	}
	found := c.claim(deposed, subject)
	for _, id := range slicesx.SortedSet(slices.Concat(slicesx.Map(found, func(d views.Difference) ids { return d.Brokers })...)) {
		own := slicesx.Filter(found, func(d views.Difference) bool { return slices.Contains(d.Brokers, id) })
		ps := c.existing(slicesx.Map(own, func(d views.Difference) kafka.TopicPartition { return d.Partition }))
		name := humanize.Broker(id)
		d := c.addPartitions(ps, "%s is no longer a replica, but still acts as the leader; the records that it acknowledges with acks=1 are being LOST", name).
			example(ps[0]).becauseOf(ids{id}).
			remedyIf(notRestored(), "restart "+name+" now, since no controller tells it to stop; those records stay only in its folders", restart(id)...).thenRerun()
		d.courses = append(d.courses, afterRestore())
	}
}
