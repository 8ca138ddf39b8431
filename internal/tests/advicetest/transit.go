package advicetest

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Seeds returns the sample, and in a full run also the seeds below n.
func Seeds(n int64, sample ...int64) []int64 {
	for seed := range n {
		if testenv.Full() && !slices.Contains(sample, seed) {
			sample = append(sample, seed)
		}
	}
	return sample
}

// Moment describes when a finding was made.
type Moment struct {
	Operation string
	Away      string // such as "broker 2", from its shutdown until it is in sync again
}

// Transit is a tool to be run during ordinary operations.
type Transit struct {
	// Advise examines src, and calls wait before it checks again.
	Advise func(t *testing.T, src zkmeta.Source, wait func(context.Context) error) []report.Finding
	// Describes reports whether a finding only states that the operation is under way.
	Describes func(Moment, report.Finding) bool
}

// Check runs the tool on every state that each operation passes through, in a random cluster for
// each seed, to which TEST_SEED is added. It fails the test for a warning or an error that holds neither before nor after.
//
// The second check finds the next state in which the controller is idle. If the controller is idle
// already, there is also a run in which nothing changes.
func (tool Transit) Check(t *testing.T, seeds []int64) {
	for _, op := range operations {
		for _, seed := range seeds {
			seed := int64(sampling.Seed(uint64(seed)))
			t.Run(fmt.Sprintf("%s/seed %d", op.name, seed), func(t *testing.T) {
				c := newCluster(t, seed)
				op.run(c)
				c.rest()
				if bad := slices.Concat(c.Violations(), c.Final()); len(bad) > 0 || len(c.states) < 2 {
					t.Fatalf("the operation failed after %d states: %v", len(c.states), bad)
				}
				before := 0
				for i, s := range c.states {
					if s.atRest && i > before {
						tool.checkStates(t, op.name, c.states[before:i+1])
						before = i
					}
				}
			})
		}
	}
}

// checkStates checks the states from one rest to the next.
func (tool Transit) checkStates(t *testing.T, operation string, states []state) {
	type alarm struct{ name, about string }
	accepted, last := map[alarm]bool{}, len(states)-1
	for _, s := range []state{states[0], states[last]} {
		for _, f := range tool.between(t, s, s) {
			for _, about := range f.All {
				accepted[alarm{f.Name, about}] = true
			}
		}
	}
	check := func(first, second int) {
		m := Moment{operation, fmt.Sprint("broker ", states[second].away)}
		for _, f := range tool.between(t, states[first], states[second]) {
			isNew := slices.ContainsFunc(f.All, func(about string) bool { return !accepted[alarm{f.Name, about}] })
			if isNew && f.Severity != report.Info && !tool.Describes(m, f) {
				t.Errorf("states %d and %d of %d: %s %v: %s", first, second, last, f.Name, f.All, f.Says)
			}
		}
	}
	for i, next := last-1, last; i > 0; i-- {
		check(i, next)
		if states[i].lasting {
			check(i, i)
			next = i
		}
	}
}

// between runs the tool on a cluster that changes from one state to another while the tool waits.
func (tool Transit) between(t *testing.T, first, second state) []report.Finding {
	src := *first.Tree
	return tool.Advise(t, &src, func(context.Context) error {
		src = *second.Tree
		return nil
	})
}
