package lostwrite

import (
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ErrRolledBack is the Err of a write whose transaction failed at another one.
var ErrRolledBack = errors.New("not applied: the transaction was rolled back")

// Refused returns the index of the write at which a transaction failed, or -1 if it was applied.
func Refused(outcomes []zkpaths.Outcome) int {
	return slices.IndexFunc(outcomes, func(o zkpaths.Outcome) bool { return !o.OK() && !errors.Is(o.Err, ErrRolledBack) })
}
