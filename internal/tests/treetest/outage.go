package treetest

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Outage returns 30 brokers with ten topics of 500 partitions, after the three replicas of orders-0 have died in
// the order 14, 16, 15. The last in-sync replica is thus neither the first nor the last of any list.
func Outage() *Builder {
	const brokers, last = 30, 15
	dead := IDs{14, last, 16}
	b := Large(brokers, 0)
	for t, name := range []string{"orders", "audit", "clicks", "invoices", "logins", "metrics", "payments", "returns", "search", "stock"} {
		lists := make([]IDs, 500)
		for p := range lists {
			for replica := range 3 {
				lists[p] = append(lists[p], kafka.BrokerID((13+p+replica*(t+1))%brokers+1))
			}
		}
		b.Topic(name, lists...)
		for p, list := range lists {
			if isr := kafka.Without(list, dead); len(isr) == 0 {
				b.State(name, int32(p), kafka.NoLeader, last)
			} else if !slices.Equal(isr, list) {
				b.State(name, int32(p), isr[0], isr...)
			}
		}
	}
	for _, id := range dead {
		b.Delete(zkpaths.BrokerPath(id))
	}
	return b
}
