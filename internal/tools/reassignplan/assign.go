package reassignplan

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// selectAssigned selects the topics of Goals.Assign, and checks that its partitions and brokers exist.
func (g *generator) selectAssigned() {
	g.goals.Topics = nil
	unregistered := map[kafka.BrokerID]bool{}
	for _, tp := range slices.SortedFunc(maps.Keys(g.goals.Assign), kafka.TopicPartition.Compare) {
		g.goals.Topics = append(g.goals.Topics, tp.Topic)
		if g.cluster.Topic(tp.Topic) != nil && g.cluster.Partition(tp) == nil {
			g.find(report.Error, "unknown-partition", tp.String(), "there is no such partition")
		}
		for _, id := range g.goals.Assign[tp] {
			if g.cluster.Broker(id) == nil && !unregistered[id] {
				unregistered[id] = true
				g.unregistered(id, "--assign")
			}
		}
	}
	g.goals.Topics = slices.Compact(g.goals.Topics)
}

// unregistered refuses a broker that a flag wants to give replicas.
func (g *generator) unregistered(id kafka.BrokerID, flag string) {
	name := "unknown-broker"
	if g.replicasOn(id) > 0 {
		name = "broker-down"
	}
	g.find(report.Error, name, humanize.Broker(id), humanize.Broker(id)+" is not registered; start it, or change "+flag)
}

// propose returns the new replicas of each selected partition.
func (g *generator) propose() ([][]kafka.BrokerID, error) {
	if g.goals.Demote != nil {
		return g.demote(), nil
	}
	if g.goals.Assign == nil {
		return placement.Propose(g.partitions, g.brokers, g.goals.Balance)
	}
	lists := make([][]kafka.BrokerID, len(g.partitions))
	for i, p := range g.partitions {
		lists[i] = p.Replicas
		if !p.Fixed {
			lists[i] = g.goals.Assign[g.name(i)]
		}
	}
	return lists, nil
}
