package rehearsal

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/spread"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// concentratedLeaders is the finding about what automatic leader balancing does after a plan. The
// rehearsal ends before that, so the finding does not change its answer.
const concentratedLeaders = "concentrated-leaders"

// lists has the replicas of a partition without the plan, and with it.
type lists struct{ before, after []kafka.BrokerID }

// checkSpread counts each broker's share of the topics that a plan names, and warns if the plan
// concentrates their preferred leaders.
func (r *rehearsal) checkSpread(plan []zkpaths.Reassignment, started []events.ReassignmentRow) {
	named := map[string]bool{}
	for _, m := range plan {
		named[m.Partition.Topic] = true
	}
	targets := map[kafka.TopicPartition][]kafka.BrokerID{}
	for _, row := range started {
		targets[row.Partition] = row.Target
	}
	table, sizeOf := spread.Table{}, planfile.SizeOrMedian(r.opts.Sizes)
	for _, b := range r.cluster.Brokers {
		table.Include(b.ID)
	}
	var partitions []lists
	leads := map[kafka.BrokerID]int{} // in all topics, after the plan
	for _, t := range r.cluster.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			l := lists{before: p.Target(), after: targets[tp]}
			if l.after == nil {
				l.after = l.before
			}
			leads[first(l.after)]++
			if named[t.Name] {
				table.Add(l.before, l.after, sizeOf(tp))
				partitions = append(partitions, l)
			}
		}
	}
	if len(partitions) > 0 {
		r.report.Spread = table
		r.report.notEmpty = spread.RemainingAfter(r.cluster, plan, nil)
		r.report.Remaining = onlyDrained(r.report.notEmpty, table)
		r.checkLeaders(partitions, leads)
	}
}

// onlyDrained keeps the brokers that lose all their replicas in a table. That the plan means to drain
// the others is a guess, which stays out of the JSON.
func onlyDrained(remaining spread.Remaining, table spread.Table) spread.Remaining {
	drained := spread.Remaining{}
	for id, row := range table {
		if row.Before.Replicas > 0 && row.After.Replicas == 0 && remaining[id] != nil {
			drained[id] = remaining[id]
		}
	}
	return drained
}

// checkLeaders warns of each broker that the plan gives far more than its share of the preferred leaders.
// The margins keep small plans quiet, and those that only add a little to an older imbalance.
func (r *rehearsal) checkLeaders(partitions []lists, leads map[kafka.BrokerID]int) {
	shares, total := fairShares(partitions), 0
	for id := range shares {
		total += leads[id]
	}
	for _, id := range slices.Sorted(maps.Keys(shares)) {
		row, share := r.report.Spread[id], shares[id]
		before, after := row.Before.Leaders, row.After.Leaders
		farAbove := float64(after) > 1.5*share+1
		byThePlan := float64(after-before) >= max(2, share/2)
		// "generate --balance leaders" may give a broker all of one topic because it leads little else.
		busyOverall := leads[id] > total/len(shares)+1
		if farAbove && byThePlan && busyOverall {
			r.warn(concentratedLeaders, humanize.Broker(id),
				fmt.Sprintf("it would be the preferred leader of %d of the %d partitions in the plan's topics, up from %d; "+
					"automatic leader balancing or a preferred election then makes it their leader", after, len(partitions), before),
				`vary the first replica in the plan, or run "reassign generate --balance leaders" afterward`)
		}
	}
}

// fairShares returns how many partitions each broker would lead if the replicas of each list took turns,
// but at least the mean. It leaves out the brokers that the plan empties or demotes.
func fairShares(partitions []lists) map[kafka.BrokerID]float64 {
	shares, demoted := map[kafka.BrokerID]float64{}, demotedBy(partitions)
	for _, l := range partitions {
		candidates := kafka.Without(l.after, demoted)
		for _, id := range candidates {
			shares[id] += 1 / float64(len(candidates))
		}
	}
	mean := float64(len(partitions)) / float64(len(shares))
	for id, share := range shares {
		shares[id] = max(share, mean)
	}
	return shares
}

// demotedBy returns the brokers that a plan seems to demote: it only reorders lists, and puts these
// brokers last in some of them and first in none.
func demotedBy(partitions []lists) []kafka.BrokerID {
	leading, last := map[kafka.BrokerID]bool{}, map[kafka.BrokerID]bool{}
	for _, l := range partitions {
		if slices.Equal(l.before, l.after) {
			continue
		}
		if !sameBrokers(l.before, l.after) {
			return nil
		}
		leading[l.after[0]] = true
		last[l.after[len(l.after)-1]] = true
	}
	return slices.DeleteFunc(slices.Collect(maps.Keys(last)), func(id kafka.BrokerID) bool { return leading[id] })
}

func sameBrokers(a, b []kafka.BrokerID) bool {
	return len(a) == len(b) && len(kafka.Without(a, b)) == 0
}
