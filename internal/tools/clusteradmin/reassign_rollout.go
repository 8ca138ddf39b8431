package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Rollout runs the batches of a plan in turn, follows each to its end, and removes its throttles.
// It keeps no state outside the cluster, so after a crash an equal rollout continues.
type Rollout struct {
	Batches    [][]zkpaths.Reassignment
	Back       []zkpaths.Reassignment // see Drain
	Additional bool                   // start although other moves are in progress
	Force      bool                   // start although the plan cannot fit on a disk
	Conditions reassignplan.Conditions
	DirPlan    DirPlan
	// Step calls do within a time limit, and connects again if the connection was lost.
	Step     func(ctx context.Context, do func(context.Context, Admin) error) error
	Notes    io.Writer // for warnings, the cost and the progress
	Terminal bool      // notes is one
	Pace     Pace

	brokers  []kafka.BrokerID // registered at the start
	throttle throttleLease
	progress *moveProgress
	results  map[string]Result // the latest, by partition
	batch    int               // the index of the latest one
	moving   bool              // the rollout ends although moves may be in progress
}

// Run carries out the plan that Prepare has checked. It returns a result for each move, also
// along with an error.
func (r *Rollout) Run(ctx context.Context) (results []Result, err error) {
	all := slices.Concat(r.Batches...)
	for i := 0; i < len(r.Batches) && err == nil; i++ {
		r.batch = i
		err = r.runBatch(ctx, i)
	}
	if err != nil && r.batch > 0 {
		err = partlyDone(err)
	}
	if err == nil { // an earlier run may have left the throttles of a batch that is done
		err = r.release(ctx, all)
	}
	if r.DirPlan.throttled() && !r.moving {
		err = errors.Join(err, r.Step(context.WithoutCancel(ctx), func(ctx context.Context, admin Admin) error {
			return admin.(ByRequest).throttleDirMoves(ctx, r.DirPlan.of(all), false)
		}))
	}
	for _, move := range all {
		results = append(results, r.results[move.Partition.String()])
	}
	return results, err
}

// ThrottlesLeft reports whether Run has left the throttles of a batch, and the index of that batch.
func (r *Rollout) ThrottlesLeft() (batch int, left bool) {
	return r.batch, r.moving && (r.throttle.held || r.DirPlan.throttled())
}

// moveState is how far some moves have come.
type moveState struct {
	running, pending []zkpaths.Reassignment
	topics           TopicIndex
	live             map[kafka.BrokerID]placement.BrokerRack
}

// refresh compares moves with the cluster and updates their results.
func (r *Rollout) refresh(ctx context.Context, admin Admin, moves []zkpaths.Reassignment) (s moveState, _ error) {
	v, err := VerifyMoves(ctx, admin, moves, true)
	if err != nil {
		return s, err
	}
	for i, res := range v.Results {
		if res.Result == ResultInProgress {
			s.running = append(s.running, moves[i])
		} else if res.Error != "" {
			s.pending, res = append(s.pending, moves[i]), Result{Item: res.Item, Result: "not started"}
		}
		r.results[res.Item] = res
	}
	s.topics = v.topics
	s.live, err = LiveBrokers(ctx, admin)
	return s, err
}

// Prepare checks what is left of the whole plan, and prints its cost.
func (r *Rollout) Prepare(ctx context.Context, admin Admin) (c Change, _ error) {
	all := slices.Concat(r.Batches...)
	r.results, r.throttle = map[string]Result{}, throttleLease{rate: r.Conditions.Throttle}
	if err := admin.CheckWritable(ctx); err != nil {
		return c, err
	}
	s, err := r.refresh(ctx, admin, all)
	if err != nil {
		return c, err
	}
	if err := checkPlan(s.pending, s.topics, s.live); err != nil {
		return c, err
	}
	if err := r.throttle.checkBatches(r.Batches, s); err != nil {
		return c, err
	}
	brokers := maps.Clone(s.live)
	if a, ok := admin.(ByRequest); ok { // a failover is not the loss of a broker
		if err := a.dropStandaloneController(ctx, brokers); err != nil {
			return c, err
		}
	}
	r.brokers = slices.Collect(maps.Keys(brokers))
	w, rest := r.Notes, slices.Concat(s.running, s.pending)
	if len(r.Batches) > 1 {
		if err := HiddenTopics(ctx, admin); err != nil {
			report.PrintLine(w, "warning: the check between batches is incomplete:", err)
		}
	}
	if len(s.pending) < len(all) {
		r.throttle.resumed = true
		fmt.Fprintf(w, "%d of %s already done, %d in progress\n", len(all)-len(rest), humanize.Counted(len(all), "reassignment"), len(s.running))
	}
	if len(rest) > 0 {
		cost, err := CheckCost(ctx, admin, restrictBatches(r.Batches, rest), r.Conditions, r.Force, w)
		if err != nil {
			return c, err
		}
		r.progress = newMoveProgress(w, rest, cost)
		r.progress.terminal = r.Terminal
	}
	if len(s.pending) > 0 {
		c = describeMoves(s.pending, s.topics)
		c.Notes = rollbackNotes(rest, s.topics)
	}
	if r.Back == nil && len(rest) == len(all) {
		r.Back = rollback(all, s.topics)
	}
	return c, nil
}

// runBatch first waits for the moves that an earlier run started.
func (r *Rollout) runBatch(ctx context.Context, i int) error {
	if !slices.ContainsFunc(r.Batches[i], func(m zkpaths.Reassignment) bool { return r.results[m.Partition.String()].Result != resultComplete }) {
		return nil
	}
	var s moveState
	err := r.Step(ctx, func(ctx context.Context, admin Admin) (err error) {
		s, err = r.refresh(ctx, admin, r.Batches[i])
		return err
	})
	if len(r.Batches) > 1 {
		r.progress.prefix = fmt.Sprintf("batch %d of %d: ", i+1, len(r.Batches))
	}
	r.moving = err != nil || len(s.running) > 0
	if err == nil && len(s.running) > 0 {
		err = r.follow(ctx, s.running, func(ctx context.Context, admin Admin) ([]Result, error) {
			if err := r.throttle.acquire(ctx, admin, s.running, s, true); err != nil {
				return nil, err
			}
			return resumeDirMoves(ctx, admin, s.running)
		})
	}
	if err != nil || len(s.pending) == 0 {
		return err
	}
	return r.follow(ctx, s.pending, func(ctx context.Context, admin Admin) ([]Result, error) {
		if i > 0 {
			if err := r.checkHealth(ctx, admin, slices.Concat(r.Batches[i:]...)); err != nil {
				return nil, report.WithLines(fmt.Errorf("stopped before batch %d of %d: %w", i+1, len(r.Batches), err), "run doctor, or execute that batch's file to skip this check")
			}
		}
		c, err := PrepareMoves(ctx, admin, s.pending, r.Additional, NoThrottle)
		if err == nil {
			err = r.throttle.acquire(ctx, admin, s.pending, s, false)
		}
		if err != nil {
			return nil, err
		}
		for _, line := range c.uncheckedNote() {
			report.PrintLine(r.Notes, line)
		}
		results, err := c.Apply(ctx, admin)
		if OutcomeUnknown(ctx, err) {
			err = fmt.Errorf("%w; %s", err, c.InDoubt)
		}
		return results, err
	})
}

// follow calls start, waits for the moves to end, and removes their throttles. It leaves
// them if it cannot be sure that the moves have ended.
func (r *Rollout) follow(ctx context.Context, moves []zkpaths.Reassignment, start func(context.Context, Admin) ([]Result, error)) error {
	var started []Result
	err := r.Step(ctx, func(ctx context.Context, admin Admin) (err error) {
		started, err = start(ctx, admin)
		return err
	})
	r.moving = r.moving || OutcomeUnknown(ctx, err) || Failures(started) < len(started)
	startErr := err
	if err == nil {
		err = r.await(ctx, moves)
	}
	for _, res := range started {
		if res.Error != "" { // the controller's reason says more than the comparison
			r.results[res.Item] = res
		} else if startErr != nil {
			r.results[res.Item] = Result{Item: res.Item, Result: ResultInProgress}
		}
	}
	if !r.throttle.held || r.moving {
		return err
	}
	return errors.Join(err, r.release(ctx, moves))
}

func (r *Rollout) await(ctx context.Context, moves []zkpaths.Reassignment) error {
	defer r.progress.endLine()
	results := allResults(PartitionsOf(moves), ResultInProgress)
	err := AwaitMoves(ctx, io.Discard, func() ([]Result, error) {
		var remark string
		err := r.Step(ctx, func(ctx context.Context, admin Admin) error {
			v, err := VerifyMoves(ctx, admin, moves, true)
			if err != nil {
				return err
			}
			results = v.Results
			if note := r.Pace.Follow(ctx, admin, v); note != "" {
				r.progress.endLine()
				report.PrintLine(r.Notes, note)
			}
			if r.Pace.warned() { // an estimate of the time left would contradict the warning
				remark = "too slow"
			}
			live, err := LiveBrokers(ctx, admin)
			if down := missingBrokers(nil, moves, live); down != "" {
				remark = "not registered: " + down
			}
			return err
		})
		if canRetry(err) && ctx.Err() == nil { // also at the first poll: the moves have begun
			r.progress.update(nil, "trying again: "+err.Error())
			return []Result{{Result: ResultInProgress}}, nil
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
	if n := Failures(results); err == nil && n > 0 {
		if err = fmt.Errorf("%s failed", humanize.Counted(n, "reassignment")); n < len(r.results) {
			return errkind.Partial.Wrap(err)
		}
	}
	return err
}

// release removes the throttles of moves, also after a signal.
func (r *Rollout) release(ctx context.Context, moves []zkpaths.Reassignment) error {
	if r.throttle.rate == NoThrottle {
		return nil
	}
	err := r.Step(context.WithoutCancel(ctx), func(ctx context.Context, admin Admin) error {
		return r.throttle.release(ctx, admin, moves, r.Notes)
	})
	if err != nil {
		return fmt.Errorf(`throttles are left, which "reassign verify" removes: %w`, err)
	}
	return nil
}

// checkHealth fails with the kind Partial if a broker is gone or a partition is offline
// or may be under its minimum ISR. Those that are still to move may be under it, since the
// plan may be what repairs them.
func (r *Rollout) checkHealth(ctx context.Context, admin Admin, rest []zkpaths.Reassignment) error {
	live, err := LiveBrokers(ctx, admin)
	if err != nil {
		return err
	}
	if down := missingBrokers(r.brokers, rest, live); down != "" {
		return errkind.Partial.Wrap(errors.New("not registered: " + down))
	}
	topics, err := describeCurrent(ctx, admin, nil, true)
	if err != nil {
		return err
	}
	// This check precedes every batch, so it must not read the settings of all topics.
	topics = slices.DeleteFunc(topics, func(t Topic) bool { return t.fullyInSync(live) })
	if len(topics) == 0 {
		return nil
	}
	if err := admin.AddMinISR(ctx, topics); err != nil {
		return err
	}
	var offline, under []string
	var unknown error
	planned := partitionSet(rest)
	for _, t := range topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			// A minimum above the replication factor is not something to wait for.
			need := min(t.MinISR(p), len(p.Replicas))
			switch facts := t.Health(p); {
			case t.Deleting:
			case facts.Leaderless:
				offline = append(offline, tp.String())
			case planned[tp]:
			case facts.InSync < need:
				under = append(under, tp.String())
			case need == 0 && facts.UnderReplicated():
				unknown = fmt.Errorf("a replica is out of sync, and %w", t.UnknownMinISR(p))
			}
		}
	}
	if offline != nil {
		return errkind.Partial.Wrap(errors.New("without a leader: " + report.Printable(humanize.List(offline))))
	}
	if under != nil {
		return errkind.Partial.Wrap(errors.New("under min.insync.replicas: " + report.Printable(humanize.List(under))))
	}
	if unknown != nil {
		return errkind.Partial.Wrap(unknown)
	}
	return nil
}

// fullyInSync reports whether every partition has a leader, and all its replicas are live and in the ISR.
func (t Topic) fullyInSync(live map[kafka.BrokerID]placement.BrokerRack) bool {
	for _, p := range t.Partitions {
		if !slices.Contains(p.Replicas, p.Leader) {
			return false
		}
		for _, id := range p.Replicas {
			if _, up := live[id]; !up || !slices.Contains(p.ISR, id) {
				return false
			}
		}
	}
	return true
}

// missingBrokers names those of ids and of the targets of moves that are not live.
func missingBrokers(ids []kafka.BrokerID, moves []zkpaths.Reassignment, live map[kafka.BrokerID]placement.BrokerRack) string {
	ids = slices.Clone(ids)
	for _, m := range moves {
		ids = append(ids, m.Replicas...)
	}
	ids = slices.DeleteFunc(ids, func(id kafka.BrokerID) bool { _, ok := live[id]; return ok })
	if len(ids) == 0 {
		return ""
	}
	slices.Sort(ids)
	return humanize.Brokers(slices.Compact(ids))
}

// restrictBatches returns the batches with only the partitions of moves.
func restrictBatches(batches [][]zkpaths.Reassignment, moves []zkpaths.Reassignment) [][]zkpaths.Reassignment {
	keep := partitionSet(moves)
	return slicesx.Map(batches, func(batch []zkpaths.Reassignment) []zkpaths.Reassignment {
		return slicesx.Filter(batch, func(m zkpaths.Reassignment) bool { return keep[m.Partition] })
	})
}

func partitionSet(moves []zkpaths.Reassignment) map[kafka.TopicPartition]bool {
	set := make(map[kafka.TopicPartition]bool, len(moves))
	for _, m := range moves {
		set[m.Partition] = true
	}
	return set
}
