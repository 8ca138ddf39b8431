package statemachine

import (
	"cmp"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Which elections are attempted: those that an administrator requests, and those that rebalance leaders.

// CheckElection returns why a requested election is not attempted, or NoError (spec/controller.md §7.8). p is nil
// for an unknown partition.
func CheckElection(c *Context, p *Partition, tp kafka.TopicPartition, s Strategy) (kafka.ErrorCode, string) {
	switch {
	case p == nil:
		return kafka.UnknownTopicOrPartition, "The partition does not exist."
	case c.Queued(tp.Topic):
		return kafka.InvalidTopicException, "the topic is being deleted"
	case !p.HasLeadership:
		return NoLeaderCode(s), "the partition has no readable state: it never had a leader, or its state znode must be repaired"
	}
	needed := !c.Live(p.Leader)
	if s == PreferredElection {
		needed = len(p.Assignment.Replicas) > 0 && p.Leader != p.Assignment.Replicas[0]
	}
	if !needed {
		return kafka.ElectionNotNeeded, "the leader is the right one already"
	}
	return kafka.NoError, ""
}

// NoLeaderCode returns the error code for an election that finds no leader.
func NoLeaderCode(s Strategy) kafka.ErrorCode {
	if s == PreferredElection {
		return kafka.PreferredLeaderNotAvailable
	}
	return kafka.EligibleLeadersNotAvailable
}

// Imbalance describes a broker that leads too few of the partitions that prefer it.
type Imbalance struct {
	Broker            kafka.BrokerID
	Preferred, NotLed int          // numbers of partitions
	Electable         []*Partition // those not led that it could lead now; never empty
}

// Imbalances returns, by id, the brokers whose imbalance is strictly above percent (spec/controller.md §7.13).
func Imbalances(c *Context, percent int) []Imbalance {
	brokers := map[kafka.BrokerID]Imbalance{}
	c.EachPartition(func(p *Partition) {
		if len(p.Assignment.Replicas) == 0 || c.Queued(p.TopicPartition.Topic) {
			return
		}
		b := brokers[p.Assignment.Replicas[0]]
		b.Broker = p.Assignment.Replicas[0]
		b.Preferred++
		if p.HasLeadership && p.Leader != b.Broker {
			b.NotLed++
			if _, ok := c.Elect(p, p.Leadership, PreferredElection, false); ok {
				b.Electable = append(b.Electable, p)
			}
		}
		brokers[b.Broker] = b
	})
	all := slices.SortedFunc(maps.Values(brokers), func(a, b Imbalance) int { return cmp.Compare(a.Broker, b.Broker) })
	return slices.DeleteFunc(all, func(b Imbalance) bool { return b.NotLed*100 <= percent*b.Preferred || len(b.Electable) == 0 })
}
