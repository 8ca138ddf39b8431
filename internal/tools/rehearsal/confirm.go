package rehearsal

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/views"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// maxReadings allows a third reading for differences that only the second one had, as in doctor.
const maxReadings = 3

// reading is one copy of the znodes, with what the brokers said right after it.
type reading struct {
	tree     *zkmeta.Tree
	cluster  *zkmeta.Cluster
	answers  *brokermeta.Cluster // nil if the brokers were not asked
	compared bool                // the Comparison was made
	views.Comparison
	stalls []views.Difference // taken out of the Comparison by setStallsAside
}

// confirmedReading returns the reading to rehearse on, and the differences that lasted.
//
// Each reading may come from another ZooKeeper server, so the brokers' agreement with one says nothing
// about another. The result is the last reading that they did not contradict or, in a cluster that
// keeps changing, the last of all. It is valid despite an error if ctx has ended.
func confirmedReading(ctx context.Context, tree *zkmeta.Tree, parts brokermeta.Parts, leaving []kafka.BrokerID, opts Options) (basis reading, lasting []views.Difference, _ error) {
	last, err := newReading(ctx, tree, parts, leaving, opts)
	if err != nil {
		return last, nil, err
	}
	basis = last
	// The servers were already read twice, and the next reading may reach one that the brokers agree with.
	lasting = views.BetweenServers(last.Differences)
	var seen []views.Difference
	for n := 1; n < maxReadings && len(last.Differences) > 0 && lasting == nil; n++ {
		var next reading
		if tree, err = opts.ReadAgain(ctx); err == nil {
			next, err = newReading(ctx, tree, parts, leaving, opts)
		}
		if err != nil {
			return basis, nil, fmt.Errorf("check again whether the brokers agree with ZooKeeper: %w", err)
		}
		seen = append(seen, last.Differences...)
		if lasting = views.BetweenServers(next.Differences); lasting == nil {
			lasting = append(views.Lasting(seen, next.Differences), last.ofSilentBrokers(next)...)
		}
		if next.contradictions() == nil || basis.contradictions() != nil {
			basis = next
		}
		last = next
	}
	return basis, lasting, nil
}

// newReading decodes tree and asks the brokers. It compares the two only if a difference can be checked again.
func newReading(ctx context.Context, tree *zkmeta.Tree, parts brokermeta.Parts, leaving []kafka.BrokerID, opts Options) (reading, error) {
	cluster, err := zkmeta.Read(ctx, tree)
	r := reading{tree: tree, cluster: cluster}
	if err != nil || opts.Ask == nil {
		return r, err
	}
	if len(maps.Collect(leaderlessPartitions(cluster))) > 0 { // the guard against lost disks may be the reason
		parts |= brokermeta.ControllerListeners
	}
	r.answers = opts.Ask(ctx, cluster, parts)
	r.compared = r.answers != nil && opts.ReadAgain != nil && brokermeta.HasViews(cluster)
	if r.compared {
		r.Comparison = views.Compare(cluster, r.answers, time.Now())
		r.setStallsAside(leaving)
	}
	return r, ctx.Err() // brokers that an interruption has silenced confirm nothing
}

// setStallsAside takes out the high watermarks that wait only for silent brokers which the change takes down. They cast
// no doubt on the znodes, and the change is their remedy.
func (r *reading) setStallsAside(leaving []kafka.BrokerID) {
	silent := slicesx.Filter(leaving, func(id kafka.BrokerID) bool { return r.answers.Broker(id).Silent() })
	explained := func(d views.Difference) bool { return len(d.Awaited) > 0 && len(kafka.Without(d.Awaited, silent)) == 0 }
	r.stalls = slicesx.Filter(r.Differences, explained)
	r.Differences = slices.DeleteFunc(r.Differences, explained)
}

// contradictions leaves out high watermarks that stand still, which ordinary traffic causes.
func (r reading) contradictions() []views.Difference {
	return slicesx.Filter(r.Differences, func(d views.Difference) bool { return d.Kind != views.Stalled })
}

// ofSilentBrokers returns the differences that next lacks only because their broker has fallen silent, and so has not
// caught up. But if the znodes have changed, it may have shut down, and r may have met its elections.
func (r reading) ofSilentBrokers(next reading) []views.Difference {
	if next.cluster.Zxid != r.cluster.Zxid || len(next.Differences) > 0 {
		return nil
	}
	return slicesx.Filter(r.Differences, func(d views.Difference) bool {
		return len(d.Brokers) > 0 && !slices.Contains(next.Compared, d.Brokers[0]) && next.cluster.Broker(d.Brokers[0]) != nil
	})
}
