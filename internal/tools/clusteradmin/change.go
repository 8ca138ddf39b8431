package clusteradmin

import (
	"context"
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Change is what a command is about to do.
type Change struct {
	Steps    []Result // Item and Plan of each
	Notes    []string // about the change as a whole
	Activity string   // completes "still ..."
	InDoubt  string   // added to the error if the outcome is unknown
	Refusals []Result // the reason for each item if preparing fails, for scripts

	keepersUnchecked bool // an in-sync replica is deleted at once, and none that stays could be asked

	// Apply may return the results it has so far along with an error.
	Apply func(context.Context, Admin) ([]Result, error)
}

// Result is the outcome for one topic or partition.
type Result struct {
	Item   string `json:"item"`
	Result string `json:"result"`
	Plan   string `json:"plan,omitempty"` // in a dry run
	Error  string `json:"error,omitempty"`

	err        error // behind Error, after ResultOf
	looksStale bool  // a reassignment seems to have failed, but the broker may not have heard of its end
}

// The values of a result that callers act on.
const (
	ResultUnchanged  = "unchanged"
	ResultInProgress = "in progress"
	resultComplete   = "complete"
	ResultFailed     = "failed"
	ResultUnknown    = "unknown" // the change may have been made, although there is an error
)

// ResultOf returns done, or a failure if there is an error.
func ResultOf(item, done string, err error) Result {
	if _, ok := errors.AsType[repeatError](err); ok {
		return Result{Item: item, Result: ResultUnknown, Error: err.Error(), err: err}
	}
	if err != nil {
		return Result{Item: item, Result: ResultFailed, Error: ExplainNoAuth(err).Error(), err: err}
	}
	return Result{Item: item, Result: done}
}

func allResults(tps []kafka.TopicPartition, done string) []Result {
	results := make([]Result, len(tps))
	for i, tp := range tps {
		results[i] = Result{Item: tp.String(), Result: done}
	}
	return results
}

// Failures counts the results that have an error.
func Failures(results []Result) (n int) {
	for _, r := range results {
		if r.Error != "" {
			n++
		}
	}
	return n
}

// UnknownResults returns an error that satisfies OutcomeUnknown if any of the results is unknown.
func UnknownResults(results []Result) error {
	var items []string
	for _, r := range results {
		if r.Result == ResultUnknown {
			items = append(items, r.Item)
		}
	}
	if items == nil {
		return nil
	}
	return errkind.Unreachable.Errorf("the outcome for %s is unknown", humanize.List(items))
}

// OutcomeUnknown reports whether a change may have been made despite err.
func OutcomeUnknown(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || errkind.Of(err) == errkind.Unreachable)
}

// ExplainNoAuth adds the remedy to an error that the ACL of a znode caused.
func ExplainNoAuth(err error) error {
	if !errors.Is(err, zkpaths.ErrNoAuth) {
		return err
	}
	return fmt.Errorf("%w (ZooKeeper's ACL forbids it); log in as the brokers do (JAAS file, --zk-tls-config-file or zkc.zk.digest), or use --bootstrap-server", err)
}
