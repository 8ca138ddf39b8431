package reassignplan

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkDemoted refuses brokers that do not exist. One that is down may be demoted, so that it does not
// take its leaderships back when it returns.
func (g *generator) checkDemoted() {
	for _, id := range g.goals.Demote {
		if g.cluster.Broker(id) == nil && g.replicasOn(id) == 0 {
			g.find(report.Error, "unknown-broker", humanize.Broker(id), "not registered and without replicas; check --demote")
		}
	}
}

func (g *generator) isDemoted(id kafka.BrokerID) bool { return slices.Contains(g.goals.Demote, id) }

// inSync returns those of the brokers that could lead a partition now.
func (g *generator) inSync(state *zkmeta.Partition, ids []kafka.BrokerID) []kafka.BrokerID {
	return slicesx.Filter(ids, func(id kafka.BrokerID) bool {
		return g.registered[id] && slices.Contains(state.State.Payload.ISR, id)
	})
}

// demote returns the lists with the demoted brokers last.
func (g *generator) demote() [][]kafka.BrokerID {
	candidates := make([][]kafka.BrokerID, len(g.partitions))
	for i, p := range g.partitions {
		if !p.Fixed {
			candidates[i] = g.leaderCandidates(i)
		}
	}
	lists := placement.Demote(g.partitions, g.goals.Demote, candidates)
	g.keepLagging(lists)
	return lists
}

// leaderCandidates returns the replicas that may become the first of a partition. It warns if there is
// none to take over from a demoted broker.
func (g *generator) leaderCandidates(i int) []kafka.BrokerID {
	replicas, state := g.partitions[i].Replicas, g.states[i]
	others := kafka.Without(replicas, g.goals.Demote)
	able := g.inSync(state, others)
	firstCanLead := slices.Contains(able, replicas[0])
	needsSuccessor := g.isDemoted(replicas[0]) || g.isDemoted(state.Leader()) && !firstCanLead
	switch {
	case len(others) == 0:
		g.find(report.Warning, "only-demoted-replicas", g.name(i).String(),
			"all replicas are on demoted brokers, so one of those still leads; add a replica with --replication-factor or --assign, and demote again")
	case len(able) == 0 && needsSuccessor:
		g.find(report.Warning, "no-successor-in-sync", g.name(i).String(),
			"only demoted brokers are in sync, so one of those still leads; repeat the election when the first replica has caught up")
	case needsSuccessor:
		return able
	case g.goals.Balance.Leaders && firstCanLead:
		return able
	}
	return nil
}

// keepLagging takes the partitions with a replica that is out of sync out of the plan before protocol
// version 2.4, where even a reordering waits for all replicas, and blocks later reassignments.
func (g *generator) keepLagging(lists [][]kafka.BrokerID) {
	if settings, _ := g.goals.settingsOf(g.cluster); reassignment.PolicyOf(settings.Version) != reassignment.TwelveSteps {
		return
	}
	for i, p := range g.partitions {
		if !slices.Equal(lists[i], p.Replicas) && len(g.inSync(g.states[i], p.Replicas)) < len(p.Replicas) {
			lists[i] = p.Replicas
			g.skip("under-replicated", g.name(i).String(), "a replica is not in sync, and before protocol version 2.4 the reassignment would wait for it")
		}
	}
}

// needsElection reports whether a demoted broker leads a partition that another is to lead, or whether
// the plan changes a first replica.
func (g *generator) needsElection(lists [][]kafka.BrokerID) bool {
	for i, p := range g.partitions {
		if p.Fixed {
			continue
		}
		first := lists[i][0]
		if first != p.Replicas[0] || g.isDemoted(g.states[i].Leader()) && !g.isDemoted(first) {
			return true
		}
	}
	return false
}
