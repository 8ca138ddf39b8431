package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// withhold replaces the commands of each course that writes with a note.
func (f *finding) withhold(note string) {
	for i, k := range f.courses {
		if k.writes() {
			f.courses[i] = k.withheld(note)
		}
	}
}

// doubt returns why the tree is no basis for a finding's commands, or "".
func (c *check) doubt(f *finding) string {
	if c.Source.Kind == "snapshot" { // it may be old, and the environment may name another cluster
		return "for the commands, run doctor on the live cluster"
	}
	if (c.kraft() || c.migration.Phase == phase.Split) && !f.endsMigration() {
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
func (c *check) beforeElection(f finding) bool {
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
func needsRequest(f *finding) bool {
	return slices.Contains([]string{"under-replicated", "mixed-replication-factor", "one-rack", "uneven-racks", "min-isr-unreachable"}, f.Name)
}

// needsAllPartitions reports whether any other topic or state could change a finding's remedy.
func needsAllPartitions(f *finding) bool {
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
func (c *check) harmsFailover(f finding) bool {
	switch f.Name {
	case "no-auth": // what cannot be read may hide any of the others
		return f.Severity == report.Error && c.cluster.Problem(f.About) != nil
	case "topic-id-lost", "topic-id-changed", "duplicate-topic-id", "invalid-broker-id", "controller-epoch-missing", "reassignment-inconsistent":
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

// judge decides which of the rules' courses are printed, and returns the findings with those remedies.
func (c *check) judge() []report.Finding {
	c.adaptToKRaft()
	c.dropRemediesAfterLoss()
	c.keepGuardInCharge()
	hazards := slicesx.Filter(c.findings, c.harmsFailover)
	kinds := strings.Join(slicesx.SortedSet(slicesx.Map(hazards, func(f finding) string { return f.Name })), " and ")
	isDeletion := func(f finding) bool { return slices.Contains(pendingDeletions, f.Name) }
	deletions := slicesx.Filter(c.findings, isDeletion)
	for i := range c.findings {
		f := &c.findings[i]
		if note := c.doubt(f); note != "" {
			f.withhold(note)
		}
		var warning string
		if len(hazards) > 1 || len(hazards) == 1 && !c.harmsFailover(*f) {
			warning = fmt.Sprintf("; BEFORE the election, repair every %s, which a failover makes worse", kinds)
		}
		if len(deletions) > 1 && isDeletion(*f) { // the plan can put only one of them first
			warning += "; BEFORE the election, delete the marker of every other topic that must stay"
		}
		warning += ElectionCaution(c.cluster)
		for i, k := range f.courses {
			if slices.ContainsFunc(k.actions, func(a action) bool { return a.kind == report.ElectController && a.line != "" }) && !f.endsMigration() {
				f.courses[i].do += warning
			}
		}
	}
	return published(c.findings)
}

// published gives each finding the remedies of its courses, in place of any that a rule has set.
func published(findings []finding) []report.Finding {
	return slicesx.Map(findings, func(f finding) report.Finding {
		f.Remedy = slices.Concat(slicesx.Map(f.courses, course.remedies)...)
		return f.Finding
	})
}
