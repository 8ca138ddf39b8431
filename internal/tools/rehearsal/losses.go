package rehearsal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// noteLosses adds the losses of records that any change can cause.
func (r *rehearsal) noteLosses() {
	for _, p := range r.partitions {
		switch name := p.String(); {
		case len(p.before.Replicas) > 0 && len(p.now.Replicas) == 0:
			r.report.Destroys[name] = Deleted
		case p.unclean && r.report.Destroys[name] != Erased:
			r.report.Destroys[name] = Truncated
		}
	}
}

// losses completes the sentence "it would".
func (r *Report) losses() string {
	count := map[Loss]int{}
	for _, loss := range r.Destroys {
		count[loss]++
	}
	var parts []string
	add := func(loss Loss, format string) {
		if count[loss] > 0 {
			parts = append(parts, fmt.Sprintf(format, humanize.Counted(count[loss], "partition")))
		}
	}
	add(Erased, "ERASE all records of %s")
	add(Deleted, "DELETE all records of %s")
	add(Truncated, "LOSE the records that the new leader lacks in %s")
	add(Expired, "let the brokers DELETE old records of %s")
	return strings.Join(parts, ", and ")
}

// checkRetention warns of new topic settings that may keep fewer records than the
// old ones. A key that a topic does not set has the brokers' value, which can be any.
func (r *rehearsal) checkRetention(t *statemachine.Topic, before, after map[string]string) {
	for _, key := range []string{"retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "cleanup.policy"} {
		keepsAll := retention.NoLowerLimit
		if key == "cleanup.policy" {
			keepsAll = noNewPolicy
		}
		was, is := strings.TrimSpace(before[key]), strings.TrimSpace(after[key])
		if was == is || keepsAll(was, is) {
			continue
		}
		const unset = "the brokers' default"
		r.warn("shorter-retention", t.Name, fmt.Sprintf("%s would change from %s to %s, which may remove records that are kept now", key, cmp.Or(was, unset), cmp.Or(is, unset)), "")
		for _, p := range t.Partitions() {
			r.report.Destroys[p.TopicPartition.String()] = Expired
		}
	}
}

func noNewPolicy(was, is string) bool {
	return is != "" && !slices.ContainsFunc([]string{"compact", "delete"}, func(policy string) bool {
		return strings.Contains(is, policy) && !strings.Contains(was, policy)
	})
}
