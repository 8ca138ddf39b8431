package sim

import (
	"fmt"
	"slices"
)

// scenario is the cluster that a path is played on. With unclean elections there is a second one without the guard,
// which gets the same actions: records may be erased then, but not because of the guard.
type scenario struct {
	worlds []*searchWorld
}

// playPath returns the scenario right after the last action of a path, before any step.
func playPath(mode searchMode, path actionPath) (*scenario, error) {
	s := &scenario{worlds: []*searchWorld{newSearchWorld(mode)}}
	if mode.unclean {
		mode.guard = false
		s.worlds = append(s.worlds, newSearchWorld(mode))
	}
	for _, a := range path {
		if !slices.Contains(s.worlds[0].possibleActions(), action{kind: a.kind, broker: a.broker}) {
			return nil, fmt.Errorf("%q is not possible in the path %s", a, path)
		}
		if a.early {
			for range a.afterSteps {
				s.worlds[0].step()
			}
		} else {
			s.settle()
		}
		s.apply(a)
	}
	return s, nil
}

// discard lets go of the worlds' memory. Each logger is kept alive by its sync.Pool for two more garbage collections,
// and with it its world, so the heap would grow with every collection.
func (s *scenario) discard() {
	for _, w := range s.worlds {
		*w.World = World{}
	}
}

func (s *scenario) settle() {
	for _, w := range s.worlds {
		w.settle()
	}
	if len(s.worlds) == 2 {
		guarded, plain := s.worlds[0], s.worlds[1]
		leadsAlone := guarded.hasLeader() && len(guarded.leadership().ISR) == 1
		guarded.tookWritesAlone = guarded.tookWritesAlone || leadsAlone && !plain.hasLeader()
	}
}

func (s *scenario) apply(a action) {
	for _, w := range s.worlds {
		w.apply(a)
	}
}

// actionsAtRest returns the actions that can lead to another state.
func (s *scenario) actionsAtRest() []action {
	actions := s.worlds[0].possibleActions()
	if slices.ContainsFunc(s.worlds, (*searchWorld).waitsForTime) {
		return actions
	}
	return slices.DeleteFunc(actions, func(a action) bool { return a.kind == passTime })
}

// heal repairs a scenario that is at rest, and makes the checks that need a repaired one.
func (s *scenario) heal() {
	for _, w := range s.worlds {
		w.heal()
	}
	if guarded := s.worlds[0]; len(s.worlds) == 2 && guarded.erased && !s.worlds[1].erased {
		guarded.report("an acknowledged record is erased with the guard, but not without", guarded.exceptionForErasure())
	}
}

func (s *scenario) findings() (all []finding) {
	for _, w := range s.worlds {
		all = append(all, w.findings...)
	}
	return all
}

// worthContinuing reports whether longer paths can show anything new. They cannot after a failure. Nor can they once
// an unclean election has erased a record, since the two clusters no longer have the same records to lose.
func (s *scenario) worthContinuing() bool {
	failed := slices.ContainsFunc(s.findings(), func(f finding) bool { return f.exception == noException })
	diverged := slices.ContainsFunc(s.worlds, func(w *searchWorld) bool { return w.mode.unclean && w.erased })
	return !failed && !diverged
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
	sc, err := playPath(s.mode, path)
	if err != nil {
		return err
	}
	defer sc.discard()
	s.played++
	for {
		s.settleAndQueueEarlyActions(sc, path, faults)
		if !s.markSeen(sc) {
			break
		}
		if !sc.worthContinuing() {
			sc.heal()
			break
		}
		next := sc.actionsAtRest()
		i := slices.IndexFunc(next, action.isRepair)
		if i < 0 {
			s.queue(path, faults, next)
			sc.heal()
			break
		}
		// Playing a path from the start is most of the cost, so one repair goes on with this scenario.
		repair := next[i]
		s.queue(path, faults, slices.Delete(next, i, i+1))
		path = slices.Concat(path, actionPath{repair})
		sc.apply(repair)
	}
	// Findings count even in a known state, since the fingerprint does not show how it was reached.
	for _, f := range sc.findings() {
		if s.pathCount[f] == 0 {
			s.firstPath[f] = path
		}
		s.pathCount[f]++
	}
	return nil
}

// settleAndQueueEarlyActions brings a scenario to rest. Each step on the way could be preceded by an action.
func (s *faultSearch) settleAndQueueEarlyActions(sc *scenario, path actionPath, faults int) {
	w := sc.worlds[0]
	var early []action
	for _, a := range w.possibleActions() {
		a.early = true
		// Steps take no time, so none passes between two of them.
		if a.kind != passTime && s.affords(faults, a) {
			early = append(early, a)
		}
	}
	// Two clusters take different steps, so "after three steps" would not be the same moment in both.
	if len(early) == 0 || len(sc.worlds) > 1 {
		sc.settle()
		return
	}
	for taken := range stepsToRest {
		before, worthContinuing := s.fingerprinter.of(sc.worlds), sc.worthContinuing()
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

// markSeen reports whether the scenario's state is new.
func (s *faultSearch) markSeen(sc *scenario) bool {
	state := s.fingerprinter.of(sc.worlds)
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
