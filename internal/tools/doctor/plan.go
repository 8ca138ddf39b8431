package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// Step is one step of the plan: the remedies of a finding.
type Step struct {
	Finding string `json:"finding"`
	About   string `json:"about"`
	Index   int    `json:"index"` // in the report's findings
}

// remedyOrder is the order in which findings are dealt with. Remedies that are safe alone can
// destroy records in another order, so each group says why it comes before the next.
var remedyOrder = slices.Concat(
	// No other remedy can be trusted until the right cluster is seen, and all of it.
	[]string{"chroot-not-at-end", "zookeeper-no-quorum", "zookeeper-servers-differ", "chroot-missing", "no-kafka-here", "data-lost", "zookeeper-behind", "cluster-id-changed", "no-brokers", "no-auth", "topic-not-in-zookeeper", "kraft-controller", "migration-left-over"},
	// Later steps write to ZooKeeper, which one more failure could stop.
	[]string{"zookeeper-server-down"},
	// Any new controller carries out these deletions, so whether a topic must stay is decided before the first election.
	pendingDeletions,
	// Later steps start brokers and elect controllers, which fail on this damage or make it worse.
	[]string{"fatal-setting", "brokers-not-authorized", "producer-ids-lost", "invalid-broker-id", "topic-id-lost", "topic-id-changed", "cluster-id-missing", "invalid-json", "wrong-type", "missing-field", "unsupported-version",
		"topic-without-data", "listener-without-protocol", "duplicate-topic-id", "reassignment-inconsistent"},
	// Every later step needs a controller that can write and that reaches the brokers.
	[]string{"controller-epoch-missing", "controller-epoch-behind", "persistent-registration", "controller-loop", "no-controller", "stale-controller",
		"duplicate-endpoint", "incompatible-features", "broker-unreachable", "broker-login-fails", "broker-not-answering", "broker-without-metadata",
		"controller-address-wrong", "controller-unreachable", "controller-not-heard", "broker-out-of-date", "views-differ"},
	// An election chooses from the replica list, so that must name the brokers with the records.
	[]string{"topic-vanished", "replicas-edited", "partition-0-missing", "partition-gap", "empty-replicas", "duplicate-replica", "isr-outside-assignment", "leader-outside-isr"},
	// A partition needs a leader before an empty broker joins it, and before it can be reassigned.
	[]string{"election-overdue", "offline-partition", "replicas-missing", "no-leader-yet"},
	// Pending requests block new reassignments, and old throttles slow the brokers that catch up.
	[]string{"deletion-without-topic", "deletion-waits", "request-ignored", "unknown-partition",
		"nothing-to-do", "stuck-reassignment", "election-left-over", "too-many-children", "throttle-left-over"},
	// A reassignment ends only when all its replicas are in sync.
	[]string{"loopback-address", "isolated-broker", "log-dir-failed", "leader-not-serving", "broker-down", "unknown-broker", "under-replicated",
		"reassignment-stalled", "under-min-isr", "high-watermark-stalled", "quota-too-low", "log-behind-consumers"},
	// A coordinator ends its transactions by itself once their partitions take writes.
	[]string{"hanging-transaction"},
	// These restart brokers, which is safe only now.
	[]string{"controller-lacks-listener", "listener-missing", "rack-missing", "stray-replica"},
	// The number of replicas comes before their places, and those before their leaders.
	[]string{"internal-not-compacted", "internal-topic-replicas", "mixed-replication-factor", "min-isr-unreachable", "single-replica", "one-rack",
		"uneven-racks", "broker-without-replicas", "leaders-unbalanced"},
	// What only tidies up comes last, since it removes traces that another repair may need.
	[]string{"leader-recovering", "name-collision", "znode-near-limit", "illegal-topic-name", "state-without-partition", "config-without-topic"},
)

var pendingDeletions = []string{"deletion-during-move", "deletion-overdue"}

// orderRemedies returns the plan.
func orderRemedies(findings []report.Finding) []Step {
	plan := []Step{}
	for i, f := range findings {
		if len(f.Remedy) > 0 {
			plan = append(plan, Step{f.Name, f.About, i})
		}
	}
	rank := func(s Step) int { return slices.Index(remedyOrder, s.Finding) }
	slices.SortStableFunc(plan, func(a, b Step) int { return rank(a) - rank(b) })
	return plan
}

// conclude sorts the findings, sets the exit status and makes the plan.
func (r *Report) conclude(failOn report.Severity) {
	r.Conclude(failOn)
	losses, others := split(r.Findings, provesLoss)
	r.Findings = append(append(r.Findings[:0], losses...), others...)
	r.Plan = orderRemedies(r.Findings)
}
