package clusteradmin

import (
	"context"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// checkLength refuses the throttles if a topic's throttled replicas, with those that are set already,
// would be too many. It writes nothing.
func (t throttles) checkLength(ctx context.Context, admin Admin) error {
	topics := slices.DeleteFunc(slices.Collect(maps.Keys(t)), func(e entity) bool { return e.topic == "" })
	stored := map[string]map[string]string{}
	_, err := admin.editThrottles(ctx, topics, func(e entity, settings map[string]string) { stored[e.topic] = maps.Clone(settings) })
	if err != nil {
		return err
	}
	return t.checkLengthWith(stored)
}

// checkLengthWith is checkLength for the given settings of topics.
func (t throttles) checkLengthWith(stored map[string]map[string]string) error {
	replicas := reassignment.ThrottledReplicas{}
	for e, lists := range t {
		if e.topic != "" {
			replicas[e.topic] = lists
		}
	}
	if err := replicas.CheckLength(stored); err != nil {
		return errkind.Refused.Errorf("%w; %s", err, reassignment.SplitThePlan)
	}
	return nil
}

// checkBatches refuses a plan at once if the pending moves of a batch are too many to throttle. It ignores the
// stored lists, which may be those of an earlier batch: acquire checks each batch with them.
func (l *throttleLease) checkBatches(batches [][]zkpaths.Reassignment, s moveState) error {
	if l.rate == NoThrottle {
		return nil
	}
	for _, moves := range restrictBatches(batches, s.pending) {
		if err := throttlesFor(moves, s.topics, s.live, l.rate).checkLengthWith(nil); err != nil {
			return err
		}
	}
	return nil
}
