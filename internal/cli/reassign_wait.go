package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// rollout runs the batches of a plan in turn, follows each to its end, and removes its throttles.
// It keeps no state outside the cluster, so after a crash an equal rollout continues.
type rollout struct {
	batches    [][]zkpaths.Reassignment
	additional bool // start although other moves are in progress
	conditions reassignplan.Conditions
	dirPlan    dirPlan
	// step calls do within a time limit, and connects again if the connection was lost.
	step     func(ctx context.Context, do func(context.Context, clusterAdmin) error) error
	notes    io.Writer // for warnings, the cost and the progress
	terminal bool      // notes is one

	brokers  []kafka.BrokerID // registered at the start
	throttle throttleLease
	progress *moveProgress
	results  map[string]result // the latest, by partition
	batch    int               // the index of the latest one
	moving   bool              // the rollout ends although moves may be in progress
}

// run carries out the plan that prepare has checked. It returns a result for each move, also
// along with an error.
func (r *rollout) run(ctx context.Context) (results []result, err error) {
	all := slices.Concat(r.batches...)
	for i := 0; i < len(r.batches) && err == nil; i++ {
		r.batch = i
		err = r.runBatch(ctx, i)
	}
	if err == nil { // an earlier run may have left the throttles of a batch that is done
		err = r.release(ctx, all)
	}
	if r.dirPlan.throttled() && !r.moving {
		err = errors.Join(err, r.step(context.WithoutCancel(ctx), func(ctx context.Context, admin clusterAdmin) error {
			return admin.(byRequest).throttleDirMoves(ctx, r.dirPlan.of(all), false)
		}))
	}
	for _, move := range all {
		results = append(results, r.results[move.Partition.String()])
	}
	return results, err
}

// throttlesLeft reports whether run has left the throttles of a batch, and the index of that batch.
func (r *rollout) throttlesLeft() (batch int, left bool) {
	return r.batch, r.moving && (r.throttle.held || r.dirPlan.throttled())
}

// moveState is how far some moves have come.
type moveState struct {
	running, pending []zkpaths.Reassignment
	topics           topicIndex
	live             map[kafka.BrokerID]reassign.BrokerRack
}

// refresh compares moves with the cluster and updates their results.
func (r *rollout) refresh(ctx context.Context, admin clusterAdmin, moves []zkpaths.Reassignment) (s moveState, _ error) {
	v, err := verifyMoves(ctx, admin, moves, true)
	if err != nil {
		return s, err
	}
	for i, res := range v.results {
		if res.Result == resultInProgress {
			s.running = append(s.running, moves[i])
		} else if res.Error != "" {
			s.pending, res = append(s.pending, moves[i]), result{Item: res.Item, Result: "not started"}
		}
		r.results[res.Item] = res
	}
	s.topics = v.topics
	s.live, err = liveBrokers(ctx, admin)
	return s, err
}

// prepare checks what is left of the whole plan, and prints its cost.
func (r *rollout) prepare(ctx context.Context, admin clusterAdmin) (c change, _ error) {
	all := slices.Concat(r.batches...)
	r.results, r.throttle = map[string]result{}, throttleLease{rate: r.conditions.Throttle}
	if err := admin.checkWritable(ctx); err != nil {
		return c, err
	}
	s, err := r.refresh(ctx, admin, all)
	if err != nil {
		return c, err
	}
	if err := checkPlan(s.pending, s.topics, s.live); err != nil {
		return c, err
	}
	brokers := maps.Clone(s.live)
	if a, ok := admin.(byRequest); ok { // a failover is not the loss of a broker
		if err := a.dropStandaloneController(ctx, brokers); err != nil {
			return c, err
		}
	}
	r.brokers = slices.Collect(maps.Keys(brokers))
	w, rest := r.notes, slices.Concat(s.running, s.pending)
	if len(r.batches) > 1 {
		if err := hiddenTopicsOf(ctx, admin); err != nil {
			report.PrintLine(w, "warning: the check between batches is incomplete:", err)
		}
	}
	if len(s.pending) < len(all) {
		r.throttle.resumed = true
		fmt.Fprintf(w, "%d of %s already done, %d in progress\n", len(all)-len(rest), humanize.Counted(len(all), "move"), len(s.running))
	}
	if len(rest) > 0 {
		r.progress = newMoveProgress(w, rest, printCost(ctx, admin, rest, r.conditions, w))
		r.progress.terminal = r.terminal
	}
	if len(s.pending) > 0 {
		c = describeMoves(s.pending, s.topics)
	}
	return c, nil
}

// runBatch first waits for the moves that an earlier run started.
func (r *rollout) runBatch(ctx context.Context, i int) error {
	if !slices.ContainsFunc(r.batches[i], func(m zkpaths.Reassignment) bool { return r.results[m.Partition.String()].Result != resultComplete }) {
		return nil
	}
	var s moveState
	err := r.step(ctx, func(ctx context.Context, admin clusterAdmin) (err error) {
		s, err = r.refresh(ctx, admin, r.batches[i])
		return err
	})
	if len(r.batches) > 1 {
		r.progress.prefix = fmt.Sprintf("batch %d of %d: ", i+1, len(r.batches))
	}
	r.moving = err != nil || len(s.running) > 0
	if err == nil && len(s.running) > 0 {
		err = r.follow(ctx, s.running, func(ctx context.Context, admin clusterAdmin) ([]result, error) {
			if err := r.throttle.acquire(ctx, admin, s.running, s, true); err != nil {
				return nil, err
			}
			return resumeDirMoves(ctx, admin, s.running)
		})
	}
	if err != nil || len(s.pending) == 0 {
		return err
	}
	return r.follow(ctx, s.pending, func(ctx context.Context, admin clusterAdmin) ([]result, error) {
		if i > 0 {
			if err := r.checkHealth(ctx, admin, slices.Concat(r.batches[i:]...)); err != nil {
				return nil, report.WithLines(fmt.Errorf("stopped before batch %d of %d: %w", i+1, len(r.batches), err), "run doctor, or execute that batch's file to skip this check")
			}
		}
		c, err := prepareMoves(ctx, admin, s.pending, r.additional, noThrottle)
		if err == nil {
			err = r.throttle.acquire(ctx, admin, s.pending, s, false)
		}
		if err != nil {
			return nil, err
		}
		results, err := c.apply(ctx, admin)
		if outcomeUnknown(ctx, err) {
			err = fmt.Errorf("%w; %s", err, c.inDoubt)
		}
		return results, err
	})
}

// follow calls start, waits for the moves to end, and removes their throttles. It leaves
// them if it cannot be sure that the moves have ended.
func (r *rollout) follow(ctx context.Context, moves []zkpaths.Reassignment, start func(context.Context, clusterAdmin) ([]result, error)) error {
	var started []result
	err := r.step(ctx, func(ctx context.Context, admin clusterAdmin) (err error) {
		started, err = start(ctx, admin)
		return err
	})
	r.moving = r.moving || outcomeUnknown(ctx, err) || failures(started) < len(started)
	if err == nil {
		err = r.await(ctx, moves)
	}
	for _, res := range started {
		if res.Error != "" { // the controller's reason says more than the comparison
			r.results[res.Item] = res
		}
	}
	if !r.throttle.held || r.moving {
		return err
	}
	return errors.Join(err, r.release(ctx, moves))
}

func (r *rollout) await(ctx context.Context, moves []zkpaths.Reassignment) error {
	defer r.progress.endLine()
	results := allResults(partitionsOf(moves), resultInProgress)
	err := awaitMoves(ctx, io.Discard, func() ([]result, error) {
		var remark string
		err := r.step(ctx, func(ctx context.Context, admin clusterAdmin) error {
			v, err := verifyMoves(ctx, admin, moves, true)
			if err != nil {
				return err
			}
			results = v.results
			live, err := liveBrokers(ctx, admin)
			if down := missingBrokers(nil, moves, live); down != "" {
				remark = "not registered: " + down
			}
			return err
		})
		if canRetry(err) && ctx.Err() == nil { // also at the first poll: the moves have begun
			r.progress.update(nil, "trying again: "+err.Error())
			return []result{{Result: resultInProgress}}, nil
		}
		if err == nil {
			r.progress.update(results, remark)
		}
		return results, err
	})
	r.moving = err != nil
	for _, res := range results {
		r.results[res.Item] = res
	}
	if n := failures(results); err == nil && n > 0 {
		if err = fmt.Errorf("%s failed", humanize.Counted(n, "move")); n < len(r.results) {
			return errkind.Partial.Wrap(err)
		}
	}
	return err
}

// release removes the throttles of moves, also after a signal.
func (r *rollout) release(ctx context.Context, moves []zkpaths.Reassignment) error {
	if r.throttle.rate == noThrottle {
		return nil
	}
	err := r.step(context.WithoutCancel(ctx), func(ctx context.Context, admin clusterAdmin) error {
		return r.throttle.release(ctx, admin, moves, r.notes)
	})
	if err != nil {
		return fmt.Errorf(`throttles are left, which "reassign verify" removes: %w`, err)
	}
	return nil
}

// checkHealth fails with the kind Partial if a broker is gone or a partition is offline
// or under its minimum ISR. Those that are still to move may be under it, since the
// plan may be what repairs them.
func (r *rollout) checkHealth(ctx context.Context, admin clusterAdmin, rest []zkpaths.Reassignment) error {
	live, err := liveBrokers(ctx, admin)
	if err != nil {
		return err
	}
	if down := missingBrokers(r.brokers, rest, live); down != "" {
		return errkind.Partial.Wrap(errors.New("not registered: " + down))
	}
	topics, err := admin.describe(ctx, nil, true)
	if err != nil {
		return err
	}
	least, err := admin.minISR(ctx, topics)
	if err != nil {
		return err
	}
	var offline, under []string
	planned := partitionSet(rest)
	for _, t := range topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			// A minimum above the replication factor is not something to wait for.
			need := min(cmp.Or(least[t.Name], r.conditions.Settings.MinISR), len(p.Replicas))
			switch {
			case t.Deleting:
			case p.Leader < 0:
				offline = append(offline, tp.String())
			case len(p.ISR) < need && !planned[tp]:
				under = append(under, tp.String())
			}
		}
	}
	if offline != nil {
		return errkind.Partial.Wrap(errors.New("without a leader: " + report.Printable(report.Names(offline))))
	}
	if under != nil {
		return errkind.Partial.Wrap(errors.New("under min.insync.replicas: " + report.Printable(report.Names(under))))
	}
	return nil
}

// missingBrokers names those of ids and of the targets of moves that are not live.
func missingBrokers(ids []kafka.BrokerID, moves []zkpaths.Reassignment, live map[kafka.BrokerID]reassign.BrokerRack) string {
	ids = slices.Clone(ids)
	for _, m := range moves {
		ids = append(ids, m.Replicas...)
	}
	ids = slices.DeleteFunc(ids, func(id kafka.BrokerID) bool { _, ok := live[id]; return ok })
	if len(ids) == 0 {
		return ""
	}
	slices.Sort(ids)
	return "broker " + report.BrokerIDs(slices.Compact(ids))
}

func partitionSet(moves []zkpaths.Reassignment) map[kafka.TopicPartition]bool {
	set := make(map[kafka.TopicPartition]bool, len(moves))
	for _, m := range moves {
		set[m.Partition] = true
	}
	return set
}
