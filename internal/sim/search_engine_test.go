package sim

import (
	"fmt"
	"slices"
)

// playPath returns the world right after the last action of a path, before any step.
func playPath(mode searchMode, path actionPath) (*searchWorld, error) {
	w := newSearchWorld(mode)
	for _, a := range path {
		if !slices.Contains(w.possibleActions(), action{kind: a.kind, broker: a.broker}) {
			return nil, fmt.Errorf("%q is not possible in the path %s", a, path)
		}
		if a.early {
			for range a.afterSteps {
				w.step()
			}
		} else {
			w.settle()
		}
		w.apply(a)
	}
	return w, nil
}

// discard lets go of the world's memory. Each logger is kept alive by its sync.Pool for two more garbage collections,
// and with it its world, so the heap would grow with every collection.
func (w *searchWorld) discard() { *w.World = World{} }

// actionsAtRest returns the actions that can lead to another state.
func (w *searchWorld) actionsAtRest() []action {
	actions := w.possibleActions()
	if w.waitsForTime() {
		return actions
	}
	return slices.DeleteFunc(actions, func(a action) bool { return a.kind == passTime })
}

// worthContinuing reports whether longer paths can show anything new. They cannot after a failure.
func (w *searchWorld) worthContinuing() bool {
	return !slices.ContainsFunc(w.findings, func(f finding) bool { return f.exception == noException })
}

// faultSearch visits the states of one mode breadth first, those with the fewest faults first.
type faultSearch struct {
	mode          searchMode
	fingerprinter *fingerprinter
	waiting       [][]actionPath // by number of faults
	seen          map[fingerprint]bool
	played        int

	// Each kind of finding, with the first path that has shown it and the number of all such paths.
	firstPath map[finding]actionPath
	pathCount map[finding]int
}

// searchFaults tries every path with at most maxFaults faults.
func searchFaults(mode searchMode, maxFaults int) (*faultSearch, error) {
	s := &faultSearch{
		mode: mode, fingerprinter: newFingerprinter(), waiting: make([][]actionPath, maxFaults+1),
		seen: map[fingerprint]bool{}, firstPath: map[finding]actionPath{}, pathCount: map[finding]int{},
	}
	s.waiting[0] = []actionPath{nil}
	for faults := range s.waiting {
		for len(s.waiting[faults]) > 0 {
			path := s.waiting[faults][0]
			s.waiting[faults] = s.waiting[faults][1:]
			if err := s.visit(path, faults); err != nil {
				return nil, err
			}
		}
	}
	return s, nil
}

// visit plays a path, checks it, and queues its continuations from each new state.
func (s *faultSearch) visit(path actionPath, faults int) error {
	w, err := playPath(s.mode, path)
	if err != nil {
		return err
	}
	defer w.discard()
	s.played++
	for {
		s.settleAndQueueEarlyActions(w, path, faults)
		if !s.markSeen(w) {
			break
		}
		if !w.worthContinuing() {
			w.heal()
			break
		}
		next := w.actionsAtRest()
		i := slices.IndexFunc(next, action.isRepair)
		if i < 0 {
			s.queue(path, faults, next)
			w.heal()
			break
		}
		// Playing a path from the start is most of the cost, so one repair goes on with this world.
		repair := next[i]
		s.queue(path, faults, slices.Delete(next, i, i+1))
		path = slices.Concat(path, actionPath{repair})
		w.apply(repair)
	}
	// Findings count even in a known state, since the fingerprint does not show how it was reached.
	for _, f := range w.findings {
		if s.pathCount[f] == 0 {
			s.firstPath[f] = path
		}
		s.pathCount[f]++
	}
	return nil
}

// settleAndQueueEarlyActions brings a world to rest. Each step on the way could be preceded by an action.
func (s *faultSearch) settleAndQueueEarlyActions(w *searchWorld, path actionPath, faults int) {
	var early []action
	for _, a := range w.possibleActions() {
		a.early = true
		// Steps take no time, so none passes between two of them.
		if a.kind != passTime && s.affords(faults, a) {
			early = append(early, a)
		}
	}
	if len(early) == 0 {
		w.settle()
		return
	}
	for taken := range stepsToRest {
		before, worthContinuing := s.fingerprinter.of(w), w.worthContinuing()
		if !w.step() {
			return
		}
		if s.seen[before] || !worthContinuing {
			continue
		}
		s.seen[before] = true
		for i := range early {
			early[i].afterSteps = taken
		}
		s.queue(path, faults, early)
	}
	w.settle() // reports the loop
}

// markSeen reports whether the world's state is new.
func (s *faultSearch) markSeen(w *searchWorld) bool {
	state := s.fingerprinter.of(w)
	isNew := !s.seen[state]
	s.seen[state] = true
	return isNew
}

func (s *faultSearch) affords(faults int, next action) bool {
	return faults+next.faults() < len(s.waiting)
}

// queue adds a longer path for each next action that stays within the limit.
func (s *faultSearch) queue(path actionPath, faults int, next []action) {
	for _, a := range next {
		if s.affords(faults, a) {
			total := faults + a.faults()
			s.waiting[total] = append(s.waiting[total], slices.Concat(path, actionPath{a}))
		}
	}
}
