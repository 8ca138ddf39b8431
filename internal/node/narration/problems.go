package narration

import (
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
)

// ProblemWatchers passes the problems of a cluster's controllers to the calls that wait for an answer from them.
// A request in a znode gets no other answer.
type ProblemWatchers struct {
	watchers sync.Map // the keys are *func(problem.Problem)
}

// Watch calls f for each problem until end is called. f runs on a controller's loop, and must not block.
func (w *ProblemWatchers) Watch(f func(problem.Problem)) (end func()) {
	w.watchers.Store(&f, nil)
	return func() { w.watchers.Delete(&f) }
}

func (w *ProblemWatchers) report(p problem.Problem) {
	for f := range w.watchers.Range {
		(*f.(*func(problem.Problem)))(p)
	}
}
