package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func reassignVerify() *cobra.Command {
	cmd := &cobra.Command{
		Use: "verify --reassignment-json-file F", Short: "Show which moves of a file are done, and remove throttles", Args: cobra.NoArgs,
		Long: `Compare the moves of a file with the cluster. The exit code is 5 if some are in
progress and 1 if some failed. When no move at all is in progress, replication
throttles of the file's topics and of all brokers are removed, as Kafka's tool
does; standard error says which.`,
		Example: `  zkcontroller reassign verify --bootstrap-server localhost:9092 \
    --reassignment-json-file plan.json --wait`,
	}
	f := cmd.Flags()
	f.String(planFlag, "", planUsage)
	keep := f.Bool("preserve-throttles", false, "leave replication throttles as they are")
	wait := f.Bool("wait", false, "wait until the moves have ended, however long they take")
	format, at := formatFlag(cmd), targetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		moves, err := at.readPlan(cmd)
		if err != nil {
			return err
		}
		conn, err := at.open(cmd)
		if err != nil {
			return err
		}
		defer conn.close()
		var v verification
		poll := func() ([]result, error) {
			err := conn.step(cmd.Context(), func(ctx context.Context, admin clusterAdmin) (err error) {
				v, err = verifyMoves(ctx, admin, moves, *keep)
				for _, line := range v.removed {
					report.PrintLine(cmd.ErrOrStderr(), line)
				}
				return err
			})
			return v.results, err
		}
		if *wait {
			err = awaitMoves(cmd.Context(), cmd.ErrOrStderr(), poll)
		} else {
			_, err = poll()
		}
		if v.results == nil {
			return err
		}
		if err := cmp.Or(printResults(cmd.OutOrStdout(), *format, v.results), err); err != nil {
			return err
		}
		switch v.outcome() {
		case resultFailed:
			return withCode(1, errSilent)
		case resultInProgress:
			return withCode(5, errSilent)
		}
		return nil
	}
	return cmd
}

// awaitMoves polls until no move is in progress. Moves survive failovers, so only the first
// poll has to reach the cluster.
func awaitMoves(ctx context.Context, notes io.Writer, poll func() ([]result, error)) error {
	// Brokers learn of a finished move after the controller, so for a moment it
	// can look like a failed one.
	const metadataLag = 3 * time.Second
	lastMoving, lastNote, pause := time.Now(), "", 50*time.Millisecond
	for first := true; ; first = false {
		results, err := poll()
		moving := 0
		for _, r := range results {
			if r.Result == resultInProgress {
				moving++
			}
		}
		note := lastNote
		switch {
		case err != nil && (first || ctx.Err() != nil || !canRetry(err)):
			return err
		case err != nil:
			lastMoving, note = time.Now(), "trying again: "+err.Error()
		case moving > 0:
			lastMoving, note = time.Now(), fmt.Sprintf("%d of %s in progress", moving, humanize.Counted(len(results), "move"))
		case failures(results) == 0, time.Since(lastMoving) > metadataLag:
			return nil
		}
		if note != lastNote {
			report.PrintLine(notes, note)
			lastNote = note
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the moves continue: %w", ctx.Err())
		case <-time.After(pause):
			pause = min(2*pause, 2*time.Second)
		}
	}
}

// verification is the outcome of verifyMoves.
type verification struct {
	results []result
	topics  topicIndex
	removed []string // throttles
}

// outcome returns the worst of the results.
func (v verification) outcome() string {
	switch {
	case failures(v.results) > 0:
		return resultFailed
	case slices.ContainsFunc(v.results, func(r result) bool { return r.Result == resultInProgress }):
		return resultInProgress
	}
	return resultComplete
}

// verifyMoves compares moves with the cluster. Unless keep is set, it removes throttles when no move
// is in progress anywhere. An error returned with results concerns the throttles.
func verifyMoves(ctx context.Context, admin clusterAdmin, moves []zkpaths.Reassignment, keep bool) (v verification, _ error) {
	// In this order a move that ends between the two reads does not look failed.
	moving, err := admin.ongoing(ctx)
	if err != nil {
		return v, err
	}
	topics, err := admin.describe(ctx, topicsOf(partitionsOf(moves)), false)
	if err != nil {
		return v, err
	}
	markMoves(topics, moving)
	v.topics = indexTopics(topics)
	v.results = verify(topics, moving, moves)
	copying, err := v.addDirs(ctx, admin, moves)
	if err != nil {
		return verification{}, err
	}
	if !keep && len(moving) == 0 && !copying {
		v.removed, err = dropThrottles(ctx, admin, topics)
	}
	return v, err
}

// verify compares a file with the cluster: complete, in progress, or failed.
func verify(topics []topicView, moving []ongoing, moves []zkpaths.Reassignment) (results []result) {
	index, movingTo := indexTopics(topics), indexMoves(moving)
	for _, m := range moves {
		r := result{Item: m.Partition.String()}
		p, ok := index.partition(m.Partition)
		o, busy := movingTo[m.Partition]
		switch {
		case !ok:
			r.Result, r.Error = resultFailed, "there is no such partition"
		case busy && slices.Equal(o.Target, m.Replicas):
			r.Result = resultInProgress
		case busy:
			r.Result, r.Error = resultFailed, "another move is in progress, to "+report.BrokerIDs(o.Target)
		case slices.Equal(p.Replicas, m.Replicas):
			r.Result = resultComplete
		default:
			r.Result, r.Error = resultFailed, "no move is in progress and the replicas are "+report.BrokerIDs(p.Replicas)
		}
		results = append(results, r)
	}
	return results
}

// canRetry reports whether a poll that failed with err may succeed later, such as after a failover.
func canRetry(err error) bool {
	kind := errkind.Of(err)
	return kind == errkind.Unreachable || kind == errkind.Refused
}
