package adminzk

import (
	"context"
	"errors"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ReadOnly turns a Reader into a Store whose writes fail.
type ReadOnly struct{ Reader }

var errReadOnly = errors.New("the tree was opened for reading only")

// Write returns an error.
func (ReadOnly) Write(context.Context, int32, []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return nil, errReadOnly
}

// Transact returns an error.
func (ReadOnly) Transact(context.Context, []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return nil, errReadOnly
}
