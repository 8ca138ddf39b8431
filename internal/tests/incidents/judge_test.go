package incidents

import "slices"

// stage plays a script once for each cast.
type stage func(s script, casts ...cast) []outcome

// verdict is the result of all plays of a script.
type verdict struct {
	differences  []difference // the broken promises too
	ours, theirs outcome      // the first of each
	plays        int
}

func (v verdict) breaksPromise() bool {
	return slices.ContainsFunc(v.differences, func(d difference) bool { return d.promise })
}

func (v verdict) differs() bool {
	return slices.ContainsFunc(v.differences, func(d difference) bool { return !d.promise })
}

// emulatedSchedule plays the reference under each broker, and all that four times with other chances. With three
// brokers, chance alone then favors the reference in every play once in 8,000 incidents of the most fickle kind.
func emulatedSchedule(s script) (schedule [][]cast) {
	for chance := range 4 {
		schedule = append(schedule, []cast{{ours: true, favorite: s.ids()[chance%s.Brokers], chance: chance}, {favorite: 1, chance: chance}})
		for _, id := range s.ids()[1:] {
			schedule = append(schedule, []cast{{favorite: id, chance: chance}})
		}
	}
	return schedule
}

// realSchedule has only pairs, since a play that has the machine to itself is faster, and few, since each takes minutes.
func realSchedule(s script) (schedule [][]cast) {
	for chance := range max(4, s.Brokers) {
		id := s.ids()[chance%s.Brokers]
		schedule = append(schedule, []cast{{ours: true, favorite: id, chance: chance}, {favorite: id, chance: chance}})
	}
	return schedule
}

// judge finds the ways in which a script ends worse under "run" than we promise, or than under Kafka's controller. Each
// entry of the schedule is our play and one of the reference, or the reference alone.
//
// A promise that any of our plays breaks counts at once. Any other difference counts only if it is there between each of
// our plays and each play of the reference, so the schedule is followed for as long as one is left.
func judge(s script, schedule [][]cast, play stage) verdict {
	var ours, theirs []outcome
	var broken, standing []difference
	for _, casts := range schedule {
		if len(casts) == 1 {
			casts[0].follows = ours[len(ours)-1].Cues
		}
		outcomes := play(s, casts...)
		ours, theirs = append(ours, outcomes[:len(casts)-1]...), append(theirs, outcomes[len(casts)-1])
		broken = withNew(broken, ours[len(ours)-1].brokenPromises())
		if len(theirs) == 1 {
			broken = append(broken, unplayed(ours[0], theirs[0])...)
			standing = ours[0].worseThan(theirs[0])
		}
		// What else differs in a cluster that does not heal is not worth more plays.
		standing = slices.DeleteFunc(standing, func(d difference) bool {
			return slices.ContainsFunc(broken, difference{round: d.round, kind: "unhealed"}.same)
		})
		for _, o := range ours {
			for _, k := range theirs {
				standing = confirmed(standing, o, k)
			}
		}
		if len(standing) == 0 {
			break
		}
		s = s.firstRounds(standing[len(standing)-1].round)
	}
	standing = slices.DeleteFunc(standing, func(d difference) bool { return slices.ContainsFunc(broken, d.same) })
	return verdict{append(broken, standing...), ours[0], theirs[0], len(ours) + len(theirs)}
}

// withNew adds the differences that are not yet known.
func withNew(known, found []difference) []difference {
	for _, d := range found {
		if !slices.ContainsFunc(known, d.same) {
			known = append(known, d)
		}
	}
	return known
}

// confirmed keeps the differences that two more plays show too, or that one of them was abandoned too soon to refute.
func confirmed(standing []difference, ours, theirs outcome) []difference {
	again := ours.worseThan(theirs)
	for _, d := range again {
		if i := slices.IndexFunc(standing, d.same); i >= 0 {
			standing[i].excess = min(standing[i].excess, d.excess)
		}
	}
	return slices.DeleteFunc(standing, func(d difference) bool {
		return d.round <= min(len(ours.Rounds), len(theirs.Rounds)) && !slices.ContainsFunc(again, d.same)
	})
}

// unplayed reports a reference that was abandoned first. The rest of the script would otherwise pass without a comparison.
func unplayed(ours, theirs outcome) []difference {
	if theirs.Abandoned == "" || len(ours.Rounds) < len(theirs.Rounds) {
		return nil
	}
	return []difference{{round: len(theirs.Rounds) + 1, kind: "no reference", text: theirs.Abandoned}}
}
