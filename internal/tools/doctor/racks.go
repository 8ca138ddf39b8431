package doctor

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// racks returns the rack rule for the brokers that can get replicas.
func (f *facts) racks() *placement.Racks {
	if f.rackRule == nil {
		f.rackRule = placement.NewRacks(slicesx.Map(f.eligible.BrokerIDs(), func(id kafka.BrokerID) placement.BrokerRack {
			return placement.BrokerRack{ID: id, Rack: f.rack(id), HasRack: f.rack(id) != ""}
		}))
	}
	return f.rackRule
}

func findOneRack(c *check) {
	racks := slicesx.SortedSet(slicesx.Map(c.eligible.BrokerIDs(), c.rack))
	if len(slicesx.Filter(racks, func(rack string) bool { return rack != "" })) < 2 {
		return
	}
	var ps []partition
	for _, t := range c.topics {
		for p := range c.settled(t) {
			rack := c.rack(p.Replicas[0])
			spread := slices.ContainsFunc(p.Replicas[1:], func(id kafka.BrokerID) bool { return c.rack(id) != rack })
			if len(p.Replicas) > 1 && rack != "" && !spread && c.holds(t.Name, 0, t.Name) {
				ps = append(ps, p)
			}
		}
	}
	if ps != nil {
		d := c.addAll(slicesx.Map(ps, partition.topicName), "all replicas of %s are in one rack", listOf(ps)).example(ps[0])
		do := "spread them over the racks"
		if racks[0] == "" {
			do = "give every broker a rack, then " + do
		}
		d.remedy("", do, c.move("racks", d.All, "--balance", "racks")...)
	}
}

// findUnevenRacks reports the partitions that break the rack rule, except those of
// findOneRack. Kafka's own placement breaks it too, so this is a mere note unless the
// spread defeats min.insync.replicas and is worse than any that Kafka would choose.
func findUnevenRacks(c *check) {
	if !c.hasBrokers || slices.ContainsFunc(c.cluster.Brokers, func(b zkmeta.Broker) bool { return b.Payload.Rack == "" }) {
		return
	}
	racks := c.racks()
	// Kafka may have placed the replicas while a broker that is down now was running.
	allKnown := c.whole && !slices.ContainsFunc(slices.Collect(maps.Keys(c.brokers)), func(id kafka.BrokerID) bool { return !c.eligible.Registered(id) })
	best, byKafka := memoize(racks.Best), memoize(racks.MostByKafka)
	var harmful, others []partition
	for _, t := range c.topics {
		for p := range c.settled(t) {
			if !racks.Improvable(p.Replicas) {
				continue
			}
			switch n, most := len(p.Replicas), racks.Spread(p.Replicas)[0]; {
			case most == n || !c.holds(t.Name, 0, t.Name):
			case allKnown && defeatsMinISR(c.minISR(p), n, most, best(n)[0]) && most > byKafka(n):
				harmful = append(harmful, p)
			default:
				others = append(others, p)
			}
		}
	}
	ps := slices.Concat(harmful, others)
	if len(ps) == 0 {
		return
	}
	p := ps[0]
	d := c.addAll(slicesx.SortedSet(slicesx.Map(ps, partition.topicName)), "the replicas of %s are spread unevenly over the racks: %s has %s instead of %s",
		listOf(ps), p, racks.Spread(p.Replicas), best(len(p.Replicas))).example(p)
	d.remedy("", "spread them evenly", c.move("even-racks", d.All, "--balance", "racks")...)
	if harmful == nil {
		d.Severity = report.Info
	} else {
		d.Says += fmt.Sprintf(", so with min.insync.replicas=%d one rack can stop writes or acknowledge them alone", c.minISR(p))
	}
}

// defeatsMinISR reports whether a rack with most of n replicas, instead of even ones,
// stops writes when it fails, or can acknowledge them alone.
func defeatsMinISR(minISR, n, most, even int) bool {
	return n-most < minISR && minISR <= n-even || even < minISR && minISR <= most
}

func memoize[T any](f func(int) T) func(int) T {
	known := map[int]T{}
	return func(n int) T {
		if _, ok := known[n]; !ok {
			known[n] = f(n)
		}
		return known[n]
	}
}
