package incidents

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// stage plays a script once for each cast.
type stage func(s script, casts ...cast) []outcome

// verdict is the result of all plays of a script.
type verdict struct {
	differences  []difference
	ours, theirs outcome // the first of each
	plays        int
}

// judge finds the ways in which a script ends worse under "run" than we promise, or than under Kafka's controller.
//
// A broken promise counts at once. Any other difference counts only if it is there between each of our plays and each
// play of the reference. While one is left, the reference is played under each other broker, and then all that again
// with other chances, until there have been so many attempts.
func judge(s script, attempts int, play stage) (v verdict) {
	var ours, theirs []outcome
	var broken, standing []difference
	for chance := range attempts {
		for _, favorite := range s.ids() {
			reference := cast{favorite: favorite, chance: chance}
			if favorite == 1 {
				both := play(s, cast{ours: true, favorite: kafka.BrokerID(1 + chance%s.Brokers), chance: chance}, reference)
				ours, theirs = append(ours, both[0]), append(theirs, both[1])
			} else {
				reference.follows = ours[chance].Cues
				theirs = append(theirs, play(s, reference)...)
			}
			if len(theirs) == 1 {
				broken, standing = append(ours[0].brokenPromises(), unplayed(ours[0], theirs[0])...), ours[0].worseThan(theirs[0])
			}
			for _, o := range ours {
				for _, k := range theirs {
					standing = confirmed(standing, o, k)
				}
			}
			v = verdict{slices.Clone(broken), ours[0], theirs[0], len(ours) + len(theirs)}
			if len(standing) == 0 {
				return v
			}
			s = s.firstRounds(standing[len(standing)-1].round)
		}
	}
	v.differences = append(v.differences, without(standing, broken)...)
	return v
}

// confirmed keeps the differences that two more plays show too, or that one of them was abandoned too soon to refute.
func confirmed(standing []difference, ours, theirs outcome) []difference {
	again := ours.worseThan(theirs)
	return slices.DeleteFunc(standing, func(d difference) bool {
		return d.round <= min(len(ours.Rounds), len(theirs.Rounds)) && !slices.ContainsFunc(again, d.same)
	})
}

func without(all, known []difference) []difference {
	return slices.DeleteFunc(all, func(d difference) bool { return slices.ContainsFunc(known, d.same) })
}

// unplayed reports a reference that was abandoned first. The rest of the script would otherwise pass without a comparison.
func unplayed(ours, theirs outcome) []difference {
	if theirs.Abandoned == "" || len(ours.Rounds) < len(theirs.Rounds) {
		return nil
	}
	return []difference{{len(theirs.Rounds) + 1, "no reference", "", theirs.Abandoned}}
}
