package reassignplan

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// assignPay gives the first partitions of pay these replicas.
func assignPay(lists ...ids) Goals {
	goals := Goals{Assign: map[kafka.TopicPartition][]kafka.BrokerID{}}
	for p, list := range lists {
		goals.Assign[kafka.TopicPartition{Topic: "pay", Partition: int32(p)}] = list
	}
	return goals
}

func TestAssignWarnsOfOneRack(t *testing.T) {
	b, goals := twoSites(8), assignPay(ids{1, 3, 5, 7}, ids{1, 2, 3, 4})
	b.Broker(9, "") // mixed racks do not stop it
	r := generate(t, b.Tree, goals)
	found(t, r, "uneven-spread", "pay-0", "4+0 over the racks; for an even spread, give --assign")
	equal(t, "true 1 0", *r.Accepted, count(r.Findings, "uneven-spread"), count(r.Findings, "uneven-racks"))
	goals.IgnoreRacks = true
	equal(t, "0", count(generate(t, b.Tree, goals).Findings, "uneven-spread"))
}

func TestAssignWarnsOfEachShrinkingPartition(t *testing.T) {
	r := generate(t, twoSites(6).Tree, assignPay(ids{1, 2}, ids{2}))
	found(t, r, "fewer-replicas", "pay-0", "drops to 2; check min.insync.replicas, or give --assign more brokers")
	found(t, r, "fewer-replicas", "pay-1", "drops to 1")
}
