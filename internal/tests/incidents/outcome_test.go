package incidents

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	// allowance is how much longer than under Kafka's controller a recovery may take.
	allowance = time.Second
	// pauseAllowance adds what the producers cannot resolve: a beat to notice a failure, and one to write again.
	pauseAllowance = allowance + 2*beat
	// inFlight is how many records with acks=1 a partition may lose only because a failure came a moment sooner or later.
	inFlight = 2
)

// outcome is how a cluster got through a script.
type outcome struct {
	Rounds    []round
	Cues      cues
	Abandoned string // why the next round was not played to its end
	Untimed   bool   // its times are not compared
}

// round is the measures of the steps between two healthy states.
type round struct {
	Checks    []recovery
	Lost      map[acks]loss            // acknowledged records that the leader does not serve
	Erased    map[acks]loss            // those that are on no disk
	Pauses    map[stream]time.Duration // the longest of each
	Unhealed  []string
	Leftovers []string
	Deleted   []string // folders that a broker should have kept, since it was down when a move ended

	NeverCreated []kafka.TopicPartition // had no leader at a check, while a replica had yet to get its folder and another was away

	Controller   kafka.BrokerID // at the end
	Partitions   int
	Elected      int32 // unclean elections that the operator has asked for and got
	Troubles     troubles
	Grace        time.Duration // how much later "run" may act, because at some time all surviving brokers hung
	Whole        bool          // all faults were repaired, so everything must heal
	RoleExpected bool          // "run" must have the role
	Tidy         bool          // "run" had the role during the moves, so nothing may be left over
}

// loss counts records. Those that an earlier round has lost are in neither number.
type loss struct{ Gone, Of int }

func (l loss) with(gone bool) loss {
	if gone {
		l.Gone++
	}
	l.Of++
	return l
}

func (l loss) String() string { return fmt.Sprintf("%d of %d", l.Gone, l.Of) }

// exceeds allows for records in flight. Where both plays lose records, the one that had more may also lose more.
func (l loss) exceeds(theirs loss, inFlight int) bool {
	limit := theirs.Gone + inFlight
	if theirs.Gone > 0 {
		limit += max(0, l.Of-theirs.Of)
	}
	return l.Gone > limit
}

// recovery is the result of one check.
type recovery struct {
	Writable   int            // partitions that took a write with acks=all
	Offline    int            // those that did not, although one of their replicas serves
	Creates    bool           // a new topic took one too
	Took       time.Duration  // until the last of these writes, from when the cluster could recover
	Controller kafka.BrokerID // afterwards

	Leaderless []kafka.TopicPartition // found by the step "leaders", which writes nothing
}

func (r round) String() string {
	var pause time.Duration
	for _, d := range r.Pauses {
		pause = max(pause, d)
	}
	text := fmt.Sprintf("lost %v with acks=all and %v with acks=1; on no disk %d and %d; longest pause %.1f s; unhealed %q; left over %q; controller %d",
		r.Lost[acksAll], r.Lost[acksOne], r.Erased[acksAll].Gone, r.Erased[acksOne].Gone, pause.Seconds(), r.Unhealed, r.Leftovers, r.Controller)
	for _, c := range r.Checks {
		text += fmt.Sprintf("; %d partitions in %.2f s under %d", c.Writable, c.Took.Seconds(), c.Controller)
	}
	return text
}

// difference is one way in which a play was worse than another, or than we promise.
type difference struct {
	round   int    // from 1
	kind    string // such as "lost acks=all"
	subject string // tells differences of one kind apart
	text    string
	excess  time.Duration // of a pause, between our best play and the worst of the reference
}

func (d difference) same(other difference) bool {
	return d.round == other.round && d.kind == other.kind && d.subject == other.subject
}

func (d difference) String() string {
	return fmt.Sprintf("round %d: %s: %s", d.round, strings.TrimSpace(d.kind+" "+d.subject), d.text)
}

// brokenPromises lists what is wrong whatever Kafka's controller does.
func (o outcome) brokenPromises() (broken []difference) {
	for i, r := range o.Rounds {
		if r.Whole && r.Unhealed != nil {
			broken = append(broken, difference{round: i + 1, kind: "unhealed", text: "all faults were repaired, but not " + strings.Join(r.Unhealed, ", ")})
		}
		if r.Tidy && r.Leftovers != nil {
			broken = append(broken, difference{round: i + 1, kind: "left over", text: strings.Join(r.Leftovers, ", ")})
		}
		if r.Deleted != nil {
			broken = append(broken, difference{round: i + 1, kind: "deleted", text: strings.Join(r.Deleted, ", ") + ", which was down when the move ended"})
		}
		if r.RoleExpected && r.Controller != ourID {
			broken = append(broken, difference{round: i + 1, kind: "role", text: fmt.Sprintf("%d has it, although run had no reason to lose it", r.Controller)})
		}
	}
	if o.Abandoned != "" {
		broken = append(broken, difference{round: len(o.Rounds) + 1, kind: "abandoned", text: o.Abandoned})
	}
	return broken
}

// worseThan compares the rounds that both plays have finished. A controller is not blamed for the price of an unclean
// election that the operator has asked for, and the other one has missed.
func (o outcome) worseThan(theirs outcome) (ways []difference) {
	obeyedEarlier := false // a folder with the lost records may be erased rounds later
	for i := range min(len(o.Rounds), len(theirs.Rounds)) {
		obeyed := o.Rounds[i].Elected > theirs.Rounds[i].Elected
		obeyedEarlier = obeyedEarlier || obeyed
		o.Rounds[i].compare(theirs.Rounds[i], func(kind, subject string, ours, theirs any) {
			switch {
			case o.Untimed && (kind == "pause" || kind == "slow"),
				obeyed && strings.HasPrefix(kind, "lost"),
				obeyedEarlier && strings.HasPrefix(kind, "on no disk"):
				return
			}
			d := difference{round: i + 1, kind: kind, subject: subject, text: fmt.Sprintf("%v, and %v under Kafka's controller", ours, theirs)}
			if kind == "pause" {
				d.excess = ours.(time.Duration) - theirs.(time.Duration)
			}
			ways = append(ways, d)
		})
	}
	return ways
}

func (r round) compare(theirs round, worse func(kind, subject string, ours, theirs any)) {
	saved := map[acks]bool{} // a longer pause is better than a shorter one that costs records
	for _, a := range allAcks {
		spare := 0
		if a == acksOne && r.Pauses != nil {
			spare = inFlight * r.Partitions
		}
		saved[a] = theirs.Lost[a].Gone > r.Lost[a].Gone+inFlight*r.Partitions
		if r.Lost[a].exceeds(theirs.Lost[a], spare) {
			worse(fmt.Sprint("lost ", a), "", r.Lost[a], theirs.Lost[a])
		}
		if r.Erased[a].exceeds(theirs.Erased[a], spare) {
			worse(fmt.Sprint("on no disk ", a), "", r.Erased[a], theirs.Erased[a])
		}
	}
	for _, s := range slices.SortedFunc(maps.Keys(r.Pauses), func(a, b stream) int { return cmp.Or(a.Compare(b.TopicPartition), cmp.Compare(a.acks, b.acks)) }) {
		if r.Pauses[s] > theirs.Pauses[s]+pauseAllowance+r.Grace && !saved[s.acks] {
			worse("pause", fmt.Sprintf("of %s with %v", s.TopicPartition, s.acks), r.Pauses[s].Round(beat/10), theirs.Pauses[s].Round(beat/10))
		}
	}
	if len(r.Unhealed) > len(theirs.Unhealed) {
		worse("unhealed", "", r.Unhealed, theirs.Unhealed)
	}
	if len(r.Leftovers) > len(theirs.Leftovers) {
		worse("left over", "", r.Leftovers, theirs.Leftovers)
	}
	for i, c := range r.Checks {
		k, subject := theirs.Checks[i], fmt.Sprint("at check ", i+1)
		for _, tp := range c.Leaderless {
			if !slices.Contains(k.Leaderless, tp) {
				worse("offline", fmt.Sprint(tp, " ", subject), "no leader serves", "one does")
			}
		}
		switch {
		case c.Writable < k.Writable:
			worse("offline", subject, fmt.Sprint(c.Writable, " partitions take writes"), k.Writable)
		case !c.Creates && k.Creates:
			worse("offline", subject, "no topic can be created", "one can")
		case c.Writable == k.Writable && c.Creates == k.Creates && c.Took > k.Took+allowance+r.Grace: // bringing more back may take longer
			worse("slow", subject, c.Took, k.Took)
		}
	}
}
