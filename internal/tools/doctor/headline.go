package doctor

import (
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// leaveLeadersAlone are the errors beside which the leaders in the znodes can be believed.
var leaveLeadersAlone = []string{"broker-down", "under-replicated", "log-dir-failed", "stuck-reassignment", "deletion-waits"}

// headline says what clients notice, or returns "" if the findings do not show that. It never says that they notice
// nothing, since doctor does not write or read as they do.
func (r *Report) headline() string {
	if r.merged("broker-unregistered").All != nil || slices.ContainsFunc(r.Findings, provesLoss) {
		return "" // brokers may serve what ZooKeeper calls offline
	}
	if r.merged("offline-partition").All != nil && len(r.BrokersRead) == 0 { // they may too, if a restore has locked them out
		return "No broker is registered, so no partition has a leader."
	}
	var effects []string
	unserved := r.merged("offline-partition", "election-overdue", "no-leader-yet")
	unserved.All = slices.DeleteFunc(unserved.All, func(name string) bool { return r.ledOnBrokers[name] })
	if len(unserved.All) > 0 {
		effects = append(effects, "Clients can neither read nor write "+unserved.Subject(report.FewItems)+".")
	}
	if f := r.merged("under-min-isr"); f.All != nil {
		effects = append(effects, "Writes with acks=all to "+f.Subject(report.FewItems)+" fail.")
	}
	if effects == nil && r.Has(report.Error) && r.allLed() {
		return "Every partition has a leader."
	}
	return strings.Join(effects, " ")
}

// merged returns one finding about the partitions of all that have one of the names.
func (r *Report) merged(names ...string) report.Finding {
	sum := report.Finding{OfPartitions: true}
	for _, f := range r.Findings {
		if slices.Contains(names, f.Name) {
			sum.All = append(sum.All, f.All...)
		}
	}
	return sum
}

func (r *Report) allLed() bool {
	inDoubt := slices.ContainsFunc(r.Findings, func(f report.Finding) bool {
		return f.Severity == report.Error && !slices.Contains(leaveLeadersAlone, f.Name)
	})
	return !inDoubt && r.Complete && r.PartitionsRead > 0 && len(r.Offline) == 0
}
