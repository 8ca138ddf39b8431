package doctor

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// imbalancePercent is Kafka's default leader.imbalance.per.broker.percentage.
const imbalancePercent = 10

// settled yields the partitions of a topic whose replica list is valid and final.
func (f *facts) settled(t *zkmeta.Topic) iter.Seq[partition] {
	return func(yield func(partition) bool) {
		for p := range partitionsOf(t) {
			if p.validReplicas() && !f.moving(p) && !yield(p) {
				return
			}
		}
	}
}

// factors returns the smallest and largest replication factor of a topic, or
// zeros while a partition moves.
func (f *facts) factors(t *zkmeta.Topic) (least, most int) {
	for p := range partitionsOf(t) {
		if f.moving(p) {
			return 0, 0
		}
		if n := len(p.Replicas); p.validReplicas() {
			least, most = min(cmp.Or(least, n), n), max(most, n)
		}
	}
	return least, most
}

func (c *check) setFactor(d draft, condition string, factor int) {
	do := "give every partition " + humanize.Counted(factor, "replica")
	if factor > c.liveBrokers() {
		d.remedy(condition, do+", once that many brokers are running").forLater()
		return
	}
	d.remedy(condition, do, c.move(fmt.Sprintf("%.40s-x%d", d.About, factor), d.All, "--replication-factor", humanize.Number(factor))...)
}

func findMixedFactor(c *check) {
	for _, t := range c.topics {
		if least, most := c.factors(t); least != most && c.holds(t.Name, 0, t.Name) {
			d := c.add(t.Name, "its partitions have between %d and %d replicas; new ones get as many as partition 0", least, most)
			if usual := usualFactor(t); usual < most {
				c.setFactor(d, "the longest replica lists are right", most)
				c.setFactor(d, "fewer replicas are enough, also for min.insync.replicas", usual)
			} else {
				c.setFactor(d, "", most)
			}
		}
	}
}

func findSingleReplica(c *check) {
	single := slicesx.Filter(c.topics, func(t *zkmeta.Topic) bool {
		_, most := c.factors(t)
		return most == 1 && c.liveBrokers() > 1 && dependents[t.Name] == "" && c.holds(t.Name, 0)
	})
	if single != nil {
		d := c.addAll(slicesx.Map(single, topicName), "each partition has one replica and goes offline with its broker")
		c.setFactor(d, "that is not intended", min(3, c.liveBrokers()))
	}
}

func findMinISRUnreachable(c *check) {
	for _, t := range c.topics {
		for p := range c.settled(t) {
			if want := c.minISR(p); want > len(p.Replicas) && c.holds(t.Name, 0, t.Name) {
				d := c.add(t.Name, "min.insync.replicas is %d, but %s has %s; brokers before Kafka 3.7 refuse every write with acks=all",
					want, p, humanize.Counted(len(p.Replicas), "replica"))
				if demandsWholeMinISR(c.answers.Broker(p.Leader())) {
					d.Severity, d.Says = report.Error, d.Says+", and its leader is one of those"
				}
				c.setFactor(d, "the setting is right", max(want, usualFactor(t)))
				d.remedy("the number of replicas is right", fmt.Sprintf("lower min.insync.replicas to %d or less with kafka-configs.sh", len(p.Replicas)))
				break
			}
		}
	}
}

func findUnbalancedLeaders(c *check) {
	// Only brokers that could take over a partition need a closer look.
	preferring := map[kafka.BrokerID][]partition{}
	for _, p := range c.notable {
		if p.consistent() && p.Leader() != p.Replicas[0] && p.inSync(p.Replicas[0]) && c.eligible.Registered(p.Replicas[0]) {
			preferring[p.Replicas[0]] = nil
		}
	}
	if len(preferring) == 0 {
		return
	}
	for _, t := range c.topics {
		for p := range partitionsOf(t) {
			if !p.validReplicas() {
				continue
			}
			if ps, ok := preferring[p.Replicas[0]]; ok {
				preferring[p.Replicas[0]] = append(ps, p)
			}
		}
	}
	var shares []string
	var electable []kafka.TopicPartition
	for _, id := range slices.Sorted(maps.Keys(preferring)) {
		for _, b := range c.imbalances(id, preferring[id]) {
			if c.holds("brokers", int64(id), slicesx.Map(b.Electable, func(p *statemachine.Partition) string { return p.Topic.Name })...) {
				// b.NotLed leaves out the partitions that move or have no leader.
				led := slicesx.Filter(preferring[id], func(p partition) bool { return p.Leader() == id })
				shares = append(shares, fmt.Sprintf("broker %d leads %d of its %d", id, len(led), b.Preferred))
				electable = append(electable, slicesx.Map(b.Electable, func(p *statemachine.Partition) kafka.TopicPartition { return p.TopicPartition })...)
			}
		}
	}
	if shares != nil {
		c.add("brokers", "the preferred replica could lead %s, but does not: %s", listIDs(electable), humanize.List(shares)).
			remedy("", "elect the preferred leaders; with auto.leader.rebalance.enable the controller does so within minutes", c.command("elect", "preferred", "--all"))
	}
}

// imbalances applies the controller's rule to the partitions that prefer one broker.
// One that moves belongs to the broker's share, but its leader is not final yet.
func (f *facts) imbalances(id kafka.BrokerID, ps []partition) []statemachine.Imbalance {
	state := statemachine.NewContext(statemachine.Options{Deletion: true})
	state.SetBroker(kafka.Broker{ID: id})
	for _, p := range ps {
		known := state.SetAssignment(state.AddTopic(p.topic.Name), p.id().Partition, p.ReplicaAssignment)
		if p.consistent() && !f.leaderless(p) && !f.moving(p) {
			known.SetLeadership(p.State.Payload)
		}
	}
	return statemachine.Imbalances(state, imbalancePercent)
}
