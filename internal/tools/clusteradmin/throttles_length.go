package clusteradmin

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// checkLength finds the topics whose throttled replicas, with those that are set already, would be too long
// for a string in Kafka's protocol. Through brokers that is an error, and by znode a warning. It writes nothing.
//
// "*" is no way out: it counts all traffic of the topic against the rate, which can stall the move.
func (t throttles) checkLength(ctx context.Context, admin Admin) (warnings []string, _ error) {
	topics := slices.DeleteFunc(slices.Collect(maps.Keys(t)), func(e entity) bool { return e.topic == "" })
	stored := map[entity]map[string]string{}
	_, err := admin.editThrottles(ctx, topics, func(e entity, settings map[string]string) { stored[e] = maps.Clone(settings) })
	if err != nil {
		return nil, err
	}
	return t.checkLengthWith(admin, stored)
}

// checkLengthWith is checkLength for the given settings.
func (t throttles) checkLengthWith(admin Admin, stored map[entity]map[string]string) (warnings []string, _ error) {
	var names []string
	for e := range t {
		edit, _ := editFunc(t.set).try(e, "", stored[e])
		if max(len(edit.after[leaderReplicasKey]), len(edit.after[followerReplicasKey])) > math.MaxInt16 {
			names = append(names, e.topic)
		}
	}
	if names == nil {
		return nil, nil
	}
	slices.Sort(names)
	problem := fmt.Sprintf("the list of throttled replicas of %s would exceed the %d bytes that Kafka's protocol can carry", humanize.List(names), math.MaxInt16)
	if _, ok := admin.(ByRequest); ok {
		return nil, errkind.Refused.Errorf(`%s; split the plan with "reassign generate --batch N --out-dir DIR", and execute that folder with --wait`, problem)
	}
	return []string{"warning: " + problem + `; brokers cannot describe such a topic's settings, so "reassign verify" removes this throttle only with --zookeeper`}, nil
}

// checkBatches refuses a plan at once if the pending moves of a batch are too many to throttle. It ignores the
// stored lists, which may be those of an earlier batch: acquire checks each batch with them, and prints the warnings.
func (l *throttleLease) checkBatches(admin Admin, batches [][]zkpaths.Reassignment, s moveState) error {
	if l.rate == NoThrottle {
		return nil
	}
	pending := partitionSet(s.pending)
	for _, batch := range batches {
		moves := slicesx.Filter(batch, func(m zkpaths.Reassignment) bool { return pending[m.Partition] })
		if _, err := throttlesFor(moves, s.topics, s.live, l.rate).checkLengthWith(admin, nil); err != nil {
			return err
		}
	}
	return nil
}
