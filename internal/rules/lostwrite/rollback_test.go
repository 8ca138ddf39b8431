package lostwrite

import (
	"errors"
	"testing"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestRefused(t *testing.T) {
	var (
		ok         = zkpaths.Outcome{}
		exists     = zkpaths.Outcome{Code: zkpaths.NodeExists}
		rolledBack = zkpaths.Outcome{Code: zkpaths.Failed, Err: ErrRolledBack}
		failed     = zkpaths.Outcome{Code: zkpaths.Failed, Err: errors.New("any other error")}
	)
	for _, tc := range []struct {
		name     string
		outcomes []zkpaths.Outcome
		want     int
	}{
		{"applied", []zkpaths.Outcome{ok, ok}, -1},
		{"a specific code", []zkpaths.Outcome{rolledBack, exists, rolledBack}, 1},
		{"no specific code", []zkpaths.Outcome{rolledBack, failed, rolledBack}, 1},
		{"a store with its own error for a rollback", []zkpaths.Outcome{failed, exists, failed}, 1},
		{"nothing but rollbacks", []zkpaths.Outcome{rolledBack, rolledBack}, 0},
	} {
		if got := Refused(tc.outcomes); got != tc.want {
			t.Errorf("%s: got %d, want %d", tc.name, got, tc.want)
		}
	}
}
