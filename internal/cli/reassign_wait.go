package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// rollout is one call of "reassign execute --wait". It keeps no state outside the
// cluster, so after a crash the same call continues.
type rollout struct {
	cmd        *cobra.Command
	batches    [][]zkpaths.Reassignment
	additional bool
	conditions reassignplan.Conditions

	conn     *connection
	brokers  []kafka.BrokerID // registered at the start
	throttle throttleLease
	progress *moveProgress
	results  map[string]result // the latest, by partition
	batch    int               // the index of the latest one
	moving   bool              // the call ends although moves may be in progress
}

func (r *rollout) run(m *mutation) (err error) {
	if r.conn, err = m.at.open(r.cmd); err != nil {
		return err
	}
	defer r.conn.close()
	all := slices.Concat(r.batches...)
	r.results, r.throttle = map[string]result{}, throttleLease{rate: r.conditions.Throttle}
	var c change
	err = r.step(func(ctx context.Context, admin clusterAdmin) (err error) {
		c, err = r.prepare(ctx, admin, all)
		return err
	})
	if err == nil {
		err = m.confirm(r.cmd, r.conn, c)
	}
	if err != nil {
		return err
	}
	for i := 0; i < len(r.batches) && err == nil; i++ {
		r.batch = i
		err = r.runBatch(i)
	}
	if err == nil { // an earlier run may have left the throttles of a batch that is done
		err = r.release(all)
	}
	plan := r.conn.dirPlan
	dirsThrottled := plan.rate > 0 && len(plan.dirs) > 0
	if dirsThrottled && !r.moving {
		err = errors.Join(err, r.conn.step(context.WithoutCancel(r.cmd.Context()), func(ctx context.Context, admin clusterAdmin) error {
			return admin.(byRequest).throttleDirMoves(ctx, plan.of(all), false)
		}))
	}
	results := make([]result, len(all))
	for i, move := range all {
		results[i] = r.results[move.Partition.String()]
	}
	if printErr := printResults(r.cmd.OutOrStdout(), *m.format, results); err == nil {
		return printErr
	}
	throttlesStay := r.moving && (r.throttle.held || dirsThrottled)
	if throttlesStay {
		err = fmt.Errorf("%w; the throttles stay, so that moves in progress do not run at full speed", err)
	}
	return withLines(err, r.nextCommands(throttlesStay)...)
}

func (r *rollout) step(do func(context.Context, clusterAdmin) error) error {
	return r.conn.step(r.cmd.Context(), do)
}

// standing is how far some moves have come.
type standing struct {
	running, pending []zkpaths.Reassignment
	topics           topicIndex
	live             map[kafka.BrokerID]reassign.BrokerRack
}

// look compares moves with the cluster and updates their results.
func (r *rollout) look(ctx context.Context, admin clusterAdmin, moves []zkpaths.Reassignment) (s standing, _ error) {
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
func (r *rollout) prepare(ctx context.Context, admin clusterAdmin, all []zkpaths.Reassignment) (c change, _ error) {
	if err := admin.checkWritable(ctx); err != nil {
		return c, err
	}
	s, err := r.look(ctx, admin, all)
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
	w, rest := r.cmd.ErrOrStderr(), slices.Concat(s.running, s.pending)
	if len(r.batches) > 1 {
		if err := hiddenTopicsOf(ctx, admin); err != nil {
			printLine(w, "warning: the check between batches is incomplete:", err)
		}
	}
	if len(s.pending) < len(all) {
		r.throttle.resumed = true
		fmt.Fprintf(w, "%d of %s already done, %d in progress\n", len(all)-len(rest), counted(len(all), "move"), len(s.running))
	}
	if len(rest) > 0 {
		r.progress = newMoveProgress(w, rest, printCost(ctx, admin, rest, r.conditions, w))
	}
	if len(s.pending) > 0 {
		if c = describeMoves(s.pending, s.topics); planFolder(r.cmd) != "" {
			c.notes = nil // the folder has the rollback
		}
	}
	return c, nil
}

// runBatch first waits for the moves that an earlier run started.
func (r *rollout) runBatch(i int) error {
	if !slices.ContainsFunc(r.batches[i], func(m zkpaths.Reassignment) bool { return r.results[m.Partition.String()].Result != resultComplete }) {
		return nil
	}
	var s standing
	err := r.step(func(ctx context.Context, admin clusterAdmin) (err error) {
		s, err = r.look(ctx, admin, r.batches[i])
		return err
	})
	if len(r.batches) > 1 {
		r.progress.prefix = fmt.Sprintf("batch %d of %d: ", i+1, len(r.batches))
	}
	r.moving = err != nil || len(s.running) > 0
	if err == nil && len(s.running) > 0 {
		err = r.follow(s.running, func(ctx context.Context, admin clusterAdmin) ([]result, error) {
			if err := r.throttle.acquire(ctx, admin, s.running, s, true); err != nil {
				return nil, err
			}
			return resumeDirMoves(ctx, admin, s.running)
		})
	}
	if err != nil || len(s.pending) == 0 {
		return err
	}
	return r.follow(s.pending, func(ctx context.Context, admin clusterAdmin) ([]result, error) {
		if i > 0 {
			if err := r.checkHealth(ctx, admin, slices.Concat(r.batches[i:]...)); err != nil {
				return nil, withLines(fmt.Errorf("stopped before batch %d of %d: %w", i+1, len(r.batches), err), "run doctor, or execute that batch's file to skip this check")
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
func (r *rollout) follow(moves []zkpaths.Reassignment, start func(context.Context, clusterAdmin) ([]result, error)) error {
	var started []result
	err := r.step(func(ctx context.Context, admin clusterAdmin) (err error) {
		started, err = start(ctx, admin)
		return err
	})
	r.moving = r.moving || outcomeUnknown(r.cmd.Context(), err) || failures(started) < len(started)
	if err == nil {
		err = r.await(moves)
	}
	for _, res := range started {
		if res.Error != "" { // the controller's reason says more than the comparison
			r.results[res.Item] = res
		}
	}
	if !r.throttle.held || r.moving {
		return err
	}
	return errors.Join(err, r.release(moves))
}

func (r *rollout) await(moves []zkpaths.Reassignment) error {
	defer r.progress.endLine()
	results := allResults(partitionsOf(moves), resultInProgress)
	err := awaitMoves(r.cmd.Context(), io.Discard, func() ([]result, error) {
		var remark string
		err := r.step(func(ctx context.Context, admin clusterAdmin) error {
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
		if canRetry(err) && r.cmd.Context().Err() == nil { // also at the first poll: the moves have begun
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
		if err = fmt.Errorf("%s failed", counted(n, "move")); n < len(r.results) {
			return errkind.Partial.Wrap(err)
		}
	}
	return err
}

// release removes the throttles of moves, also after a signal.
func (r *rollout) release(moves []zkpaths.Reassignment) error {
	if r.throttle.rate == noThrottle {
		return nil
	}
	err := r.conn.step(context.WithoutCancel(r.cmd.Context()), func(ctx context.Context, admin clusterAdmin) error {
		return r.throttle.release(ctx, admin, moves, r.cmd.ErrOrStderr())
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

// nextCommands returns the lines that say how to continue, remove the throttles, and roll back.
func (r *rollout) nextCommands(throttlesStay bool) []string {
	f := flagsOf(r.cmd)
	command := func(verb, plan string, flags ...string) string {
		words := append([]string{"reassign", verb, "--" + planFlag, plan, "--wait"}, connectFlags(r.cmd)...)
		for _, name := range append([]string{"bootstrap-server", commandConfig, "inter-broker-protocol-version", "timeout"}, flags...) {
			if f.set.Changed(name) {
				words = append(words, "--"+name, f.text(name))
			}
		}
		if r.additional && verb == "execute" {
			words = append(words, "--additional")
		}
		return "  " + report.Command(words...)
	}
	execute := func(plan string) string { return command("execute", plan, "throttle", dirRateFlag, "sizes") }
	plan, dir := f.text(planFlag), planFolder(r.cmd)
	lines := []string{"to continue:", execute(plan)}
	if throttlesStay {
		if len(r.batches) > 1 { // verify would count the later batches as failed
			plan = filepath.Join(dir, fmt.Sprintf("%03d.json", r.batch+1))
		}
		lines = append(lines, "to remove the throttles when the moves in progress have ended:", command("verify", plan))
	}
	if dir != "" {
		lines = append(lines, "to roll back, when no move is in progress:", execute(filepath.Join(dir, planfile.BackFile)))
	}
	return lines
}
