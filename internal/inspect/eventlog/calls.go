package eventlog

import (
	"context"
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// errorKinds names the errors of a controller.Store that handlers tell apart.
var errorKinds = map[string]error{
	"controller-moved": zkpaths.ErrControllerMoved, "fence-lost": zkpaths.ErrFenceLost, "session-expired": zkpaths.ErrSessionExpired,
	"unknown-outcome": zkpaths.ErrUnknownOutcome, "canceled": context.Canceled, "deadline-exceeded": context.DeadlineExceeded,
}

func newCall(op string, rows int, fence int32, err error) Call {
	call := Call{Op: op, Rows: rows, Fence: fence, Error: errorText(err)}
	if err == nil {
		return call
	}
	for name, kind := range errorKinds {
		if errors.Is(err, kind) {
			call.Is = append(call.Is, name)
		}
	}
	slices.Sort(call.Is)
	return call
}

// callError is the error of a recorded call.
type callError struct{ call *Call }

func (e callError) Error() string { return e.call.Error }

func (e callError) Is(target error) bool {
	return slices.ContainsFunc(e.call.Is, func(name string) bool { return errors.Is(errorKinds[name], target) })
}
