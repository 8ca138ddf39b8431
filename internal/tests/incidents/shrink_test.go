package incidents

import "slices"

// shrink returns a shorter script that still has a difference of the same kind as the first one. It drops whole rounds,
// and then single steps. Many of the results make no sense, such as a start of a broker that runs. Their plays are
// abandoned, or leave a fault unrepaired, so they are not taken.
func shrink(s script, v verdict, judge func(script) verdict) (script, verdict) {
	first := v.differences[0]
	whole := func(v verdict) bool {
		return !slices.ContainsFunc(v.ours.Rounds, func(r round) bool { return !r.Whole })
	}
	try := func(shorter script) bool {
		again := judge(shorter)
		stays := slices.ContainsFunc(again.differences, func(d difference) bool { return d.kind == first.kind && d.promise == first.promise })
		if stays && again.theirs.Abandoned == "" && (whole(again) || !whole(v)) {
			s, v = shorter, again
			return true
		}
		return false
	}
	try(s.firstRounds(first.round))
	// The steps before the traffic create the topics, which later rounds need.
	setUp := slices.IndexFunc(s.steps(), func(words []string) bool { return words[0] == "traffic" }) + 1
	for end := len(s.steps()) - 1; end >= setUp; end-- {
		if steps := s.steps(); steps[end][0] == "next" && try(s.withSteps(slices.Delete(steps, setUp, end+1))) {
			break
		}
	}
	for i := len(s.steps()) - 1; i >= setUp; i-- {
		steps := s.steps()
		repair := slices.IndexFunc(steps[i+1:], func(later []string) bool { return repairs(later, steps[i]) })
		if repair >= 0 {
			steps = slices.Delete(steps, i+1+repair, i+2+repair)
		}
		try(s.withSteps(slices.Delete(steps, i, i+1)))
	}
	return s, v
}

var repairOf = map[string]string{"crash": "start", "kill": "start", "stop": "start", "hang": "wake", "cut": "mend", "hold": "mend",
	"zk-down": "zk-up", "kill-controller": "start-controller", "hand-back": "start-controller"}

// repairs reports whether a step undoes an earlier one.
func repairs(step, earlier []string) bool {
	return step[0] == repairOf[earlier[0]] && (len(earlier) == 1 || slices.Equal(step[1:], earlier[1:]))
}
