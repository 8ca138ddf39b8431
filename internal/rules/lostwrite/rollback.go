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
	first := slices.IndexFunc(outcomes, func(o zkpaths.Outcome) bool { return !o.OK() })
	if first < 0 {
		return -1
	}
	// A store from another module cannot return ErrRolledBack, so a specific code counts first.
	if i := slices.IndexFunc(outcomes, func(o zkpaths.Outcome) bool { return !o.OK() && o.Code != zkpaths.Failed }); i >= 0 {
		return i
	}
	return max(first, slices.IndexFunc(outcomes, func(o zkpaths.Outcome) bool { return !o.OK() && !errors.Is(o.Err, ErrRolledBack) }))
}
