package doctor

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// courses yields each course of action: a remedy with the commands that continue it.
func courses(remedies []report.Remedy) iter.Seq[[]report.Remedy] {
	return func(yield func([]report.Remedy) bool) {
		start := 0
		for end := 1; end <= len(remedies); end++ {
			if end < len(remedies) && remedies[end].Do == "" {
				continue
			}
			if !yield(remedies[start:end]) {
				return
			}
			start = end
		}
	}
}

// writes reports whether a step may change the cluster.
func writes(step report.Remedy) bool {
	return step.Run != "" && !slices.ContainsFunc([]string{"doctor", "rehearse", "timeline explain", "zk acl", "zk get"}, func(verb string) bool {
		return strings.HasPrefix(step.Run, report.Command()+" "+verb+" ")
	})
}

// withhold replaces the commands of each course of action that writes with a note.
func withhold(f *report.Finding, note string) {
	var kept []report.Remedy
	for course := range courses(f.Remedy) {
		if slices.ContainsFunc(course, writes) {
			course = []report.Remedy{{If: course[0].If, Do: course[0].Do + " (" + note + ")"}}
		}
		kept = append(kept, course...)
	}
	f.Remedy = kept
}

// doubt returns why the tree is no basis for a finding's commands, or "".
func (c *check) doubt(f *report.Finding) string {
	if c.Source.Kind == "snapshot" { // it may be old, and the environment may name another cluster
		return "for the commands, run doctor on the live cluster"
	}
	if (c.kraft() || c.migration.Phase == phase.Split) && f.Name != "kraft-controller" && f.Name != "migration-left-over" {
		return "not through ZooKeeper while a KRaft controller is in charge"
	}
	for _, path := range []string{zkpaths.Controller, zkpaths.Migration, zkpaths.BrokerIDs, zkpaths.DeleteTopics, zkpaths.ReassignPartitions} {
		if p := c.cluster.Problem(path); p != nil && p.Code != zkpaths.OK {
			return unusable(p)
		}
	}
	if p := c.cluster.Problem(zkpaths.Controller); p != nil && f.About != p.Path && !c.beforeElection(*f) { // it may be a KRaft controller's
		return unusable(p)
	}
	if p := c.cluster.Problem(zkpaths.ReassignPartitions); p != nil && needsRequest(f) {
		return unusable(p)
	}
	if c.hidden != nil && needsAllPartitions(f) {
		return unusable(c.hidden)
	}
	return ""
}

// beforeElection reports whether a finding must be dealt with before the election that replaces an unusable
// /controller. Without its commands, each would wait for the other.
func (c *check) beforeElection(f report.Finding) bool {
	return !c.mayBeKRaft() && (c.harmsFailover(f) || slices.Contains(pendingDeletions, f.Name))
}

func unusable(p *zkmeta.Problem) string {
	if p.Code != zkpaths.OK {
		return "no commands, because " + p.Path + " could not be read"
	}
	return "no commands until " + p.Path + " is repaired; then run doctor again, before any later step"
}

// needsRequest reports whether a finding may be a move in disguise. Before Kafka 2.4,
// only the request shows that a partition moves.
func needsRequest(f *report.Finding) bool {
	return slices.Contains([]string{"under-replicated", "mixed-replication-factor", "one-rack", "uneven-racks", "min-isr-unreachable"}, f.Name)
}

// needsAllPartitions reports whether any other topic or state could change a finding's remedy.
func needsAllPartitions(f *report.Finding) bool {
	switch f.Name {
	case "broker-down", // too few brokers may be left for its replicas
		"under-replicated",        // the cause may be an isolated leader
		"election-overdue",        // the cause may be a duplicate topic id
		"stale-controller",        // a state may show that the controller is alive
		"controller-epoch-behind": // there may be a higher epoch
		return true
	}
	return f.About == zkpaths.ControllerEpoch
}

// harmsFailover reports whether a finding is damage that a running Kafka controller
// survives, but that the next one fails on or makes worse.
func (c *check) harmsFailover(f report.Finding) bool {
	switch f.Name {
	case "no-auth": // what cannot be read may hide any of the others
		return f.Severity == report.Error && c.cluster.Problem(f.About) != nil
	case "topic-id-lost", "topic-id-changed", "duplicate-topic-id", "invalid-broker-id", "controller-epoch-missing":
		return true
	case "invalid-json", "wrong-type", "missing-field", "unsupported-version", "topic-without-data", "listener-without-protocol":
		return f.Severity == report.Error && f.About != zkpaths.Controller
	}
	return false
}

// ElectionCaution returns what to add to a remedy that deletes /controller, or "" if that cannot be Kafka's. Kafka's
// controller shares the session of its broker, and does not recover from being deposed while it takes replicas offline.
func ElectionCaution(cluster *zkmeta.Cluster) string {
	node := cluster.Controller
	b := cluster.Broker(node.Payload.Broker)
	if node.Status != zkmeta.Present || node.Payload.KRaftEpoch != zkpaths.NoKRaftEpoch || b == nil || b.Stat.EphemeralOwner != node.Stat.EphemeralOwner {
		return ""
	}
	return fmt.Sprintf(`; Kafka's controller should be idle at the election: if broker %d then logs "Controller moved to another broker when moving some replicas", restart it`, b.ID)
}

// reviewRemedies adjusts the remedies to what the rules have found as a whole.
func (c *check) reviewRemedies() {
	c.adaptToKRaft()
	c.dropRemediesAfterLoss()
	c.keepGuardInCharge()
	hazards, election := slicesx.Filter(c.findings, c.harmsFailover), c.newElection()
	kinds := strings.Join(slicesx.SortedSet(slicesx.Map(hazards, func(f report.Finding) string { return f.Name })), " and ")
	isDeletion := func(f report.Finding) bool { return slices.Contains(pendingDeletions, f.Name) }
	deletions := slicesx.Filter(c.findings, isDeletion)
	for i := range c.findings {
		f := &c.findings[i]
		if note := c.doubt(f); note != "" {
			withhold(f, note)
		}
		var warning string
		if len(hazards) > 1 || len(hazards) == 1 && !c.harmsFailover(*f) {
			warning = fmt.Sprintf("; BEFORE the election, repair every %s, which a failover makes worse", kinds)
		}
		if len(deletions) > 1 && isDeletion(*f) { // the plan can put only one of them first
			warning += "; BEFORE the election, delete the marker of every other topic that must stay"
		}
		warning += ElectionCaution(c.cluster)
		for course := range courses(f.Remedy) {
			if election != "" && course[len(course)-1].Run == election {
				course[0].Do += warning
			}
		}
	}
}
