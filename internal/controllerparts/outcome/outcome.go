// Package outcome has the ways in which a handler ends.
//
// Every event that a watch causes ends with an error, a problem or a Result, so that no write goes unanswered. Its
// handler must return one of the values below, or an error. A problem that it has reported takes the Result's place.
package outcome

import (
	"context"
	"errors"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Result is how the handler of a watch has ended.
type Result struct {
	Outcome problem.Outcome `json:"outcome"`
	Reason  string          `json:"reason,omitempty"` // such as "broker 1 already leads orders-0"

	// Notable marks the answer to a client's write that may leave no other trace. Timelines list such an event by
	// default, but not the many watches that the controller's own writes fire.
	Notable bool `json:"notable,omitempty"`
}

// String returns the outcome with its reason.
func (r Result) String() string {
	if r.Reason == "" {
		return string(r.Outcome)
	}
	return string(r.Outcome) + ": " + r.Reason
}

var (
	Done = Result{Outcome: problem.Done}

	// Held means that package witness queues the event again later. It is recorded as a problem.
	Held = Result{Outcome: problem.Waits}

	// StillUnusable is for a znode that problem.Damage has. That reports a mistake only once, however often it is written.
	StillUnusable = Needless("the znode still cannot be used")
)

// DoneLater is Done for a handler that only queues the work, and so must say what will follow.
func DoneLater(reason string) Result {
	return Result{Outcome: problem.Done, Reason: reason, Notable: true}
}

// NothingToDo is for a watch that the controller's own write may have fired, or whose work an earlier event has done.
func NothingToDo(reason string) Result {
	return Result{Outcome: problem.NothingToDo, Reason: reason}
}

// Needless is NothingToDo for a write of another client, who would otherwise look for its effect in vain.
func Needless(reason string) Result {
	return Result{Outcome: problem.NothingToDo, Reason: reason, Notable: true}
}

// IsFatal reports whether an error ends the term. Other errors affect only one partition, topic or broker.
func IsFatal(err error) bool {
	return errors.Is(err, zkpaths.ErrControllerMoved) || errors.Is(err, zkpaths.ErrFenceLost) ||
		errors.Is(err, zkpaths.ErrSessionExpired) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// ErrorCode returns the error code for a request whose handler failed.
func ErrorCode(err error) kafka.ErrorCode {
	if IsFatal(err) {
		return kafka.NotController
	}
	return kafka.UnknownServerError
}
