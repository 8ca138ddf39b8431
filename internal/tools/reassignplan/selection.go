package reassignplan

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// selectBrokers finds the brokers that may get replicas and those that must lose theirs.
func (g *generator) selectBrokers() {
	g.registered, g.leaving = map[kafka.BrokerID]bool{}, map[kafka.BrokerID]bool{}
	for _, id := range g.goals.Decommission {
		g.leaving[id] = true
		if g.cluster.Broker(id) == nil && g.replicasOn(id) == 0 {
			g.find(report.Warning, "unknown-broker", humanize.Broker(id), "not registered and without replicas; check --decommission")
		}
	}
	for _, id := range g.goals.Brokers {
		if g.cluster.Broker(id) == nil && !g.leaving[id] {
			g.unregistered(id, "--broker-list")
		}
	}
	var rackless []string
	for _, b := range g.cluster.Brokers {
		switch g.registered[b.ID] = true; {
		case g.leaves(b.ID):
		case g.unusable(report.Error, zkpaths.BrokerPath(b.ID)):
		case g.goals.IgnoreRacks || !b.Payload.HasRack:
			g.brokers, rackless = append(g.brokers, placement.BrokerRack{ID: b.ID}), append(rackless, humanize.Broker(b.ID))
		default:
			g.brokers = append(g.brokers, placement.BrokerRack{ID: b.ID, Rack: b.Payload.Rack, HasRack: true})
		}
	}
	choosesBrokers := g.goals.Assign == nil && g.goals.Demote == nil
	if choosesBrokers && len(rackless) > 0 && len(rackless) < len(g.brokers) {
		g.find(report.Error, "mixed-racks", "brokers",
			"some have a rack, but not "+humanize.List(rackless)+"; set broker.rack on all of them, or give --disable-rack-aware")
	}
}

func (g *generator) leaves(id kafka.BrokerID) bool {
	return g.leaving[id] || g.goals.Brokers != nil && !slices.Contains(g.goals.Brokers, id)
}

func (g *generator) replicasOn(id kafka.BrokerID) (n int) {
	for _, t := range g.cluster.Topics {
		for i := range t.Partitions {
			if slices.Contains(t.Partitions[i].Replicas, id) {
				n++
			}
		}
	}
	return n
}

// unusable reports whether a znode could not be read or decoded, and adds the finding.
func (g *generator) unusable(severity report.Severity, znode string) bool {
	p := g.cluster.Problem(znode)
	if p == nil {
		return false
	}
	name := "no-auth"
	if bad, ok := errors.AsType[*zkpaths.PayloadError](p.Err); ok {
		name = bad.Kind()
	}
	g.find(severity, name, znode, p.Err.Error())
	g.report.Complete = false
	return true
}

// selectTopics returns the topics in the order in which they were asked for.
func (g *generator) selectTopics() (topics []*zkmeta.Topic) {
	seen := map[*zkmeta.Topic]bool{}
	add := func(t *zkmeta.Topic, ifUnusable report.Severity) {
		switch {
		case seen[t]:
		case t.Deleting:
			g.skip("queued-for-deletion", t.Name, "marked for deletion")
		case t.Status != zkmeta.Present:
			g.unusable(ifUnusable, zkpaths.TopicPath(t.Name))
			g.report.Skipped = append(g.report.Skipped, t.Name)
		default:
			topics, g.report.Topics = append(topics, t), append(g.report.Topics, t.Name)
		}
		seen[t] = true
	}
	if g.goals.Topics == nil {
		for i := range g.cluster.Topics {
			add(&g.cluster.Topics[i], report.Warning)
		}
	}
	for _, pattern := range g.goals.Topics {
		if t := g.cluster.Topic(pattern); t != nil {
			add(t, report.Error)
			continue
		}
		found := false
		for i := range g.cluster.Topics {
			if ok, _ := path.Match(pattern, g.cluster.Topics[i].Name); ok {
				add(&g.cluster.Topics[i], report.Warning)
				found = true
			}
		}
		if !found {
			g.find(report.Error, "unknown-partition", pattern, "there is no such topic")
		}
	}
	return topics
}

func (g *generator) skip(finding, name, why string) {
	g.find(report.Warning, finding, name, "left out, "+why)
	g.report.Skipped = append(g.report.Skipped, name)
}

func (g *generator) selectPartitions() {
	for _, znode := range []string{zkpaths.BrokerIDs, zkpaths.BrokerTopics, zkpaths.DeleteTopics, zkpaths.ReassignPartitions} {
		g.unusable(report.Error, znode)
	}
	requested := map[kafka.TopicPartition]bool{}
	for _, m := range g.cluster.Reassignments.Payload {
		requested[m.Partition] = true
	}
	topics, n := g.selectTopics(), 0
	for _, t := range topics {
		n += len(t.Partitions)
	}
	g.partitions, g.states = make([]placement.Partition, 0, n), make([]*zkmeta.Partition, 0, n)
	for _, t := range topics {
		factor := 0
		for i := range t.Partitions {
			state := &t.Partitions[i]
			tp := kafka.TopicPartition{Topic: t.Name, Partition: state.Partition}
			if g.goals.Assign != nil && g.goals.Assign[tp] == nil {
				continue
			}
			p := placement.Partition{Topic: t.Name, Replicas: state.Replicas, Factor: cmp.Or(g.goals.Factor, len(state.Replicas)), Size: g.sizeOf(tp), Fixed: true}
			switch {
			case state.Reassigning() || requested[tp]:
				p.Replicas = state.Target()
				g.skip("reassignment-in-progress", tp.String(), "already being reassigned")
			case state.State.Status == zkmeta.Unusable && g.unusable(report.Warning, zkpaths.PartitionStatePath(tp)):
				g.report.Skipped = append(g.report.Skipped, tp.String())
			case !g.registered[state.Leader()] || len(p.Replicas) == 0:
				g.skip("offline-partition", tp.String(), "it has no leader")
			case t.HasObservers():
				g.skip("placement-constraints", tp.String(), "its topic has observers, which only Confluent's tools can place")
			case g.goals.Assign != nil || g.goals.Demote != nil:
				p.Fixed, p.Factor = false, 0 // its brokers are given
			default:
				g.constrain(&p, tp, state)
			}
			if !p.Fixed {
				factor = max(factor, p.Factor)
			}
			g.partitions, g.states = append(g.partitions, p), append(g.states, state)
		}
		if factor > len(g.brokers) {
			g.find(report.Error, "too-few-brokers", t.Name, fmt.Sprintf("%d replicas need more brokers than the %d available; add brokers, or lower --replication-factor", factor, len(g.brokers)))
		}
	}
}

// constrain decides how far a partition with a leader may change. A move ends only
// when all its replicas are in sync, so an under-replicated partition moves only
// if it must, and then also leaves the brokers that are down.
func (g *generator) constrain(p *placement.Partition, tp kafka.TopicPartition, state *zkmeta.Partition) {
	outOfSync := health.Of(health.Partition{Assignment: state.ReplicaAssignment, Leader: state.Leader(), ISR: state.State.Payload.ISR,
		Down: func(id kafka.BrokerID) bool { return !g.registered[id] }}).OutOfSync
	lags := func(id kafka.BrokerID) bool { return slices.Contains(outOfSync, id) }
	degraded := len(outOfSync) > 0
	if degraded && p.Factor == len(p.Replicas) && !slices.ContainsFunc(p.Replicas, g.leaves) {
		if g.goals.Balance != (placement.Options{}) {
			g.skip("under-replicated", tp.String(), "a replica is not in sync")
		}
		return
	}
	p.Fixed = false
	if (degraded || p.Factor < len(p.Replicas)) && slices.Contains(p.Replicas, state.Leader()) && !lags(state.Leader()) {
		p.Keep = append(p.Keep, state.Leader())
	}
	if !degraded {
		return
	}
	for _, id := range p.Replicas {
		if !lags(id) {
			p.Keep = append(p.Keep, id)
		} else if !g.registered[id] && !g.leaves(id) {
			g.find(report.Warning, "broker-down", humanize.Broker(id), "not registered, so the partitions that change leave it too; start it to avoid that")
		}
	}
}
