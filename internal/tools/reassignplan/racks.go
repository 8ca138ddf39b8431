package reassignplan

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkRacks warns of partitions that the plan is to spread over the racks, but that
// stay uneven because a rack has too few brokers. A rack whose brokers all leave counts too.
// With Assign, it warns of the uneven lists that were given.
func (g *generator) checkRacks(lists [][]kafka.BrokerID) {
	if g.goals.IgnoreRacks {
		return
	}
	remedy := "an even spread needs more brokers in the racks that have too few"
	if g.goals.Assign != nil {
		remedy = "for an even spread, give --assign brokers of the racks that have too few"
	}
	var brokers []placement.BrokerRack
	for _, b := range g.cluster.Brokers {
		if b.Payload.HasRack {
			brokers = append(brokers, placement.BrokerRack{ID: b.ID, Rack: b.Payload.Rack, HasRack: true})
		}
	}
	registered, allowed := placement.NewRacks(brokers), placement.NewRacks(g.brokers)
	for i, p := range g.partitions {
		list := lists[i]
		stays := len(list) == len(p.Replicas) && len(kafka.Without(list, p.Replicas)) == 0
		// A list that stays although it breaks the rule is beyond a limit of the plan.
		if stays && (p.Fixed || !g.goals.Balance.SpreadsAll() || allowed.Improvable(list) || allowed.Spread(list) == nil) {
			continue
		}
		if spread := registered.Spread(list); spread.Uneven() {
			g.find(report.Warning, "uneven-spread", g.name(i).String(),
				fmt.Sprintf("the replicas will be spread %s over the racks; %s", spread, remedy))
		}
	}
}

// explainSkew warns of racks that have equally many replicas of every partition, on
// fewer brokers than another rack has.
func (g *generator) explainSkew() {
	brokers, replicas, most := map[string]int{}, map[string]int{}, 0
	for _, b := range g.brokers {
		brokers[b.Rack]++
		replicas[b.Rack] += g.report.Spread[b.ID].After.Replicas
		most = max(most, brokers[b.Rack])
	}
	n, total := len(g.partitions), 0
	for _, held := range replicas {
		total += held
	}
	for _, b := range g.brokers {
		if held := replicas[b.Rack]; brokers[b.Rack] < most && held%n == 0 && held/brokers[b.Rack] > max(held/most+1, total/len(g.brokers)) {
			g.find(report.Warning, "uneven-racks", humanize.Broker(b.ID), fmt.Sprintf("with %s, rack %q holds all %d partitions on only %s; add brokers there",
				humanize.Counted(len(brokers), "rack"), b.Rack, n, humanize.Counted(brokers[b.Rack], "broker")))
		}
	}
}
