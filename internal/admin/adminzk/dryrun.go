package adminzk

import (
	"context"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// DryRun is a Store that reads but drops all writes, so that a change can go
// through its checks without being made.
type DryRun struct{ Store }

// Write reports success for every write.
func (DryRun) Write(_ context.Context, _ int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return make([]zkpaths.Outcome, len(writes)), nil
}

// Transact reports success for every write.
func (DryRun) Transact(_ context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return make([]zkpaths.Outcome, len(writes)), nil
}
