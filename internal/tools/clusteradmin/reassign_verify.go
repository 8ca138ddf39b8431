package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/catchup"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Verification is the outcome of VerifyMoves.
type Verification struct {
	Results []Result
	topics  TopicIndex
	Removed []string // throttles

	lagging []catchup.Replica // that the moves in progress wait for
}

// Outcome returns the worst of the results.
func (v Verification) Outcome() string {
	switch {
	case Failures(v.Results) > 0:
		return ResultFailed
	case slices.ContainsFunc(v.Results, func(r Result) bool { return r.Result == ResultInProgress }):
		return ResultInProgress
	}
	return resultComplete
}

// VerifyMoves compares moves with the cluster. Unless keep is set, it removes throttles when no move
// is in progress anywhere. An error returned with results concerns the throttles.
func VerifyMoves(ctx context.Context, admin Admin, moves []zkpaths.Reassignment, keep bool) (v Verification, err error) {
	// In this order a move that ends between the two reads does not look failed.
	var moving []Move
	if keep {
		moving, err = admin.movesAmong(ctx, PartitionsOf(moves))
	} else {
		moving, err = admin.ListMoves(ctx)
	}
	if err != nil {
		return v, err
	}
	topics, err := describeCurrent(ctx, admin, TopicsOf(PartitionsOf(moves)), false)
	if err != nil {
		return v, err
	}
	markMoves(topics, moving)
	v.topics = IndexTopics(topics)
	v.Results = verify(topics, moving, moves)
	_, fromBroker := admin.(ByRequest)
	for i, m := range moves {
		v.Results[i].looksStale = v.Results[i].looksStale && fromBroker // the znodes are current
		if p, _ := v.topics.partition(m.Partition); v.Results[i].Result == ResultInProgress {
			v.lagging = append(v.lagging, v.topics[m.Partition.Topic].lagging(p, m.Replicas)...)
		}
	}
	copying, err := v.addDirs(ctx, admin, moves)
	if err != nil {
		return Verification{}, err
	}
	if !keep && len(moving) == 0 && !copying {
		v.Removed, err = dropThrottles(ctx, admin, topics)
	}
	return v, err
}

// verify compares a file with the cluster: complete, in progress, or failed.
func verify(topics []Topic, moving []Move, moves []zkpaths.Reassignment) (results []Result) {
	index, movingTo := IndexTopics(topics), indexMoves(moving)
	for _, m := range moves {
		r := Result{Item: m.Partition.String()}
		p, ok := index.partition(m.Partition)
		o, busy := movingTo[m.Partition]
		switch {
		case !ok:
			r.Result, r.Error = ResultFailed, "there is no such partition"
		case o.ignored != "":
			r.Result = ResultFailed
			r.Error = fmt.Sprintf(`from Kafka 2.4 on, the controller ignores this request (%s); delete %s, and use "reassign execute"`, o.ignored, zkpaths.ReassignPartitions)
		case busy && slices.Equal(o.Target, m.Replicas):
			r.Result = ResultInProgress
		case busy:
			r.Result, r.Error = ResultFailed, "another reassignment is in progress, to "+humanize.BrokerList(o.Target)
		case slices.Equal(p.Replicas, m.Replicas):
			r.Result = resultComplete
		default:
			r.Result, r.Error = ResultFailed, "no reassignment is in progress and the replicas are "+humanize.BrokerList(p.Replicas)
			r.looksStale = len(kafka.Without(m.Replicas, p.Replicas)) == 0
		}
		results = append(results, r)
	}
	return results
}

// AwaitMoves polls until no reassignment is in progress. Moves survive failovers, so only the first
// poll has to reach the cluster.
func AwaitMoves(ctx context.Context, notes io.Writer, poll func() ([]Result, error)) error {
	// Brokers learn of a finished move after the controller, so for a moment it
	// can look like a failed one. A busy broker takes much longer. It still lists all the
	// new replicas then, which a cancellation would have removed. The wait lasts as long as it catches up.
	const metadataLag, busyBrokerLag = 3 * time.Second, time.Minute
	lastMoving, lastNote, pause := time.Now(), "", 50*time.Millisecond
	leastBehind := math.MaxInt // since the last move ended
	for first := true; ; first = false {
		results, err := poll()
		moving, stale := 0, 0
		for _, r := range results {
			if r.Result == ResultInProgress {
				moving++
			} else if r.looksStale {
				stale++
			}
		}
		// A broker catches up with a move in two steps, its start and its end. Between them, the move looks stale.
		behind := 2*Failures(results) - stale
		if moving > 0 {
			leastBehind = math.MaxInt
		} else if stale > 0 && behind < leastBehind {
			leastBehind, lastMoving = behind, time.Now()
		}
		note := lastNote
		switch {
		case err != nil && (first || ctx.Err() != nil || !canRetry(err)):
			return err
		case err != nil:
			lastMoving, note = time.Now(), "trying again: "+err.Error()
		case moving > 0:
			lastMoving, note = time.Now(), fmt.Sprintf("%d of %s in progress", moving, humanize.Counted(len(results), "reassignment"))
		case Failures(results) == 0:
			return nil
		case time.Since(lastMoving) <= metadataLag: // too short for a note
		case stale > 0 && time.Since(lastMoving) <= busyBrokerLag:
			note = "no reassignment is in progress; waiting for the brokers to show the plan's replicas, until they make no progress for a minute"
		default:
			return nil
		}
		if note != lastNote {
			report.PrintLine(notes, note)
			lastNote = note
		}
		if err := ctxtime.Sleep(ctx, pause); err != nil {
			return fmt.Errorf("the reassignments continue: %w", err)
		}
		pause = min(2*pause, time.Second) // throttles must be gone before doctor checks a second time
	}
}

// canRetry reports whether a poll that failed with err may succeed later, such as after a failover.
func canRetry(err error) bool {
	kind := errkind.Of(err)
	return kind == errkind.Unreachable || kind == errkind.Refused || errors.Is(err, brokermeta.ErrNoMetadata)
}
