package rehearsal

import (
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
)

// checkThrottles refuses a plan if one of its batches has too many replicas to throttle.
func (r *rehearsal) checkThrottles(change Change) {
	plan, reassigns := change.(Reassign)
	if !reassigns || r.opts.Throttle <= 0 {
		return
	}
	for _, batch := range r.inBatches(plan.Moves) {
		throttled, stored := reassignment.ThrottledReplicas{}, map[string]map[string]string{}
		for _, m := range batch {
			if p := r.cluster.Partition(m.Partition); p != nil {
				throttled.Add(m.Partition, p.Original(), m.Replicas)
				stored[m.Partition.Topic] = r.cluster.Topic(m.Partition.Topic).Config.Payload
			}
		}
		if err := throttled.CheckLength(stored); err != nil {
			r.fail("plan-too-large", "plan", err.Error(), reassignment.SplitThePlan)
			return
		}
	}
}
