package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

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
		d := c.addAll(slicesx.Map(ps, partition.topicName), "all replicas of %s are in one rack", humanize.List(names(ps))).example(ps[0])
		do := "spread them over the racks"
		if racks[0] == "" {
			do = "give every broker a rack, then " + do
		}
		d.remedy("", do, c.move("racks", d.All, "--balance", "racks")...)
	}
}
