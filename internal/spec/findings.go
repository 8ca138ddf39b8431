package spec

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"
)

// findings lists, by command, the kinds of findings that only that command reports. If it is
// skipped, only expectations of these kinds are skipped with it.
var findings = map[string]string{
	"doctor": `chroot-not-at-end chroot-missing no-kafka-here no-auth invalid-json wrong-type missing-field unsupported-version
		topic-without-data listener-without-protocol znode-near-limit too-many-children no-controller stale-controller
		persistent-registration kraft-controller migration-left-over controller-epoch-missing controller-epoch-behind
		election-overdue election-left-over cluster-id-missing broker-down unknown-broker isolated-broker under-replicated
		broker-without-replicas invalid-broker-id duplicate-endpoint rack-missing incompatible-features broker-unreachable
		partition-0-missing partition-gap illegal-topic-name name-collision topic-id-lost duplicate-topic-id empty-replicas
		duplicate-replica mixed-replication-factor one-rack single-replica min-isr-unreachable state-without-partition
		config-without-topic offline-partition no-leader-yet under-min-isr isr-outside-assignment leader-outside-isr
		leader-recovering leaders-unbalanced stuck-reassignment request-ignored unknown-partition nothing-to-do
		deletion-waits deletion-without-topic throttle-left-over`,
	"rehearse": `invalid-json missing-field wrong-type unknown-field unsupported-version empty-replicas duplicate-replica
		duplicate-partition log-dirs-size unknown-partition unknown-broker queued-for-deletion mixed-replication-factor one-rack
		reassignment-in-progress plan-too-large never-completes would-lose-leader preferred-not-available under-min-isr
		deletion-waits differs-from-kafka`,
	"execute-via-znode": "reassignment-in-progress plan-too-large",
	"verify":            "throttle-left-over",
}

// unreportable reports whether only a skipped command could have reported e.
func (p *player) unreportable(e expectedError) bool {
	if slices.Contains(p.toolTopics, e.About) {
		return false
	}
	for command := range p.toolSkips {
		if slices.Contains(strings.Fields(findings[command]), e.Kind) {
			return true
		}
	}
	return false
}

// bookkeeping lists the log fields that are left out of matching, because their numbers could match
// by accident.
var bookkeeping = []string{"controller_id", "controller_epoch", "event", "seq", "zk_version"}

// says reports whether text contains words. Numbers match as a whole, so 4 is not found in 14.
func says(text, words string) bool {
	if words == "" || strings.Trim(words, "0123456789") != "" {
		return strings.Contains(text, words)
	}
	return regexp.MustCompile(`(^|[^0-9])` + words + `($|[^0-9])`).MatchString(text)
}

// expectErrors checks that for each error some report contains both About and Says.
func (p *player) expectErrors(want []expectedError) {
	if len(want) == 0 {
		return
	}
	reported := p.reported()
	for _, e := range want {
		limit := logrus.WarnLevel
		if e.Severity == "info" {
			limit = logrus.InfoLevel
		}
		found := slices.ContainsFunc(reported, func(r problem) bool {
			return r.level <= limit && strings.Contains(r.text, e.About) && says(r.text, e.Says)
		})
		switch {
		case found:
		case p.unreportable(e):
			p.skip("finding %s about %s was not looked for", e.Kind, e.About)
		default:
			p.fail("nothing reported names %q and says %q (%s); tools reported %s", e.About, e.Says, e.Kind, texts(p.problems))
		}
	}
}

func texts(ps []problem) string {
	out := []string{}
	for _, p := range ps {
		out = append(out, p.text)
	}
	return asJSON(out)
}

// fieldsOf returns the sorted field names of a log entry, without bookkeeping.
func fieldsOf(all logrus.Fields) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(k string) bool { return slices.Contains(bookkeeping, k) })
}
