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

	controller string // names a reference other than Kafka's controller
}

// round is the measures of the steps between two healthy states.
type round struct {
	Checks    []recovery
	Lost      losses                   // acknowledged records that the leader does not serve
	Erased    losses                   // those that are on no disk
	Pauses    map[stream]time.Duration // the longest of each
	Unhealed  []string
	Leftovers []string
	Deleted   []string // folders that a broker should have kept, since it was down when a move ended

	NeverCreated []kafka.TopicPartition // had no leader at a check, while a replica had yet to get its folder and another was away

	LostReplicas []lostReplica
	Disturbed    bool                   // an incident has begun
	Permitted    []kafka.TopicPartition // an unclean election was allowed or asked for
	Asked        []kafka.TopicPartition // by the step "unclean"
	Unclean      []kafka.TopicPartition // those of Permitted that had one
	Obeyed       []kafka.TopicPartition // those of Asked that had one, if the controller granted any request
	Unexplained  []unexplained

	Controller   kafka.BrokerID // at the end
	Faults       faults
	Grace        time.Duration // how much later "run" may act, because at some time all surviving brokers hung
	Whole        bool          // all faults were repaired, so everything must heal
	RoleExpected bool          // "run" must have the role
	Tidy         bool          // "run" had the role during the moves, so nothing may be left over
}

// loss counts records. Those that an earlier round has lost are in neither number.
type loss struct{ Gone, Of int }

type losses map[stream]loss

// total adds up all partitions.
func (l losses) total(a acks) (sum loss) {
	for s, one := range l {
		if s.acks == a {
			sum.Gone += one.Gone
			sum.Of += one.Of
		}
	}
	return sum
}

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
		r.Lost.total(acksAll), r.Lost.total(acksOne), r.Erased.total(acksAll).Gone, r.Erased.total(acksOne).Gone,
		pause.Seconds(), r.Unhealed, r.Leftovers, r.Controller)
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

	partition kafka.TopicPartition // of a loss or a pause
	promise   bool                 // it is wrong whatever the reference does
}

// loses reports whether the difference is in records that are lost or on no disk.
func (d difference) loses(a acks) bool { return strings.HasSuffix(d.kind, a.String()) }

func (d difference) same(other difference) bool {
	return d.round == other.round && d.kind == other.kind && d.subject == other.subject
}

func (d difference) String() string {
	what := strings.TrimSpace(d.kind + " " + d.subject)
	if d.promise {
		what = "broken promise: " + what
	}
	return fmt.Sprintf("round %d: %s: %s", d.round, what, d.text)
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
	for i := range broken {
		broken[i].promise = true
	}
	return append(broken, o.unexplainedLosses()...)
}

// unexplainedLosses lists where the promise about records with acks=all is broken.
func (o outcome) unexplainedLosses() (broken []difference) {
	for i, r := range o.Rounds {
		for _, u := range r.Unexplained {
			add := func(kind string, records int) {
				if records > 0 {
					broken = append(broken, difference{round: i + 1, kind: kind, subject: fmt.Sprint("of ", u.partition), partition: u.partition,
						promise: true, text: fmt.Sprint(records, " records, without a lost disk or a permitted unclean election")})
				}
			}
			add("lost acks=all", u.lost)
			add("on no disk acks=all", u.erased)
		}
	}
	return broken
}

// worseThan compares the rounds that both plays have finished.
func (o outcome) worseThan(theirs outcome) (ways []difference) {
	for i := range min(len(o.Rounds), len(theirs.Rounds)) {
		r, k := o.Rounds[i], theirs.Rounds[i]
		for _, d := range slices.Concat(r.worseLosses(k), r.worsePauses(k), r.worseRecovery(k)) {
			d.round = i + 1
			d.text += " under " + cmp.Or(theirs.controller, "Kafka's controller")
			if isTime := d.kind == "pause" || d.kind == "slow"; !isTime || !o.Untimed {
				ways = append(ways, d)
			}
		}
	}
	return ways
}

func differenceOf(kind, subject string, ours, theirs any) difference {
	return difference{kind: kind, subject: subject, text: fmt.Sprintf("%v, and %v", ours, theirs)}
}

func sortedStreams[V any](m map[stream]V) []stream {
	return slices.SortedFunc(maps.Keys(m), func(a, b stream) int { return cmp.Or(a.Compare(b.TopicPartition), cmp.Compare(a.acks, b.acks)) })
}

// worseLosses does not blame a controller for the price of an unclean election that the operator has asked for, and the
// other one has missed.
func (r round) worseLosses(theirs round) (ways []difference) {
	compare := func(kind string, our, their losses) {
		for _, s := range sortedStreams(our) {
			spare := 0
			if s.acks == acksOne && r.Pauses != nil {
				spare = inFlight
			}
			obeyed := slices.Contains(r.Obeyed, s.TopicPartition) && !slices.Contains(theirs.Unclean, s.TopicPartition)
			if our[s].exceeds(their[s], spare) && !obeyed {
				d := differenceOf(fmt.Sprint(kind, " ", s.acks), fmt.Sprint("of ", s.TopicPartition), our[s], their[s])
				d.partition = s.TopicPartition
				ways = append(ways, d)
			}
		}
	}
	compare("lost", r.Lost, theirs.Lost)
	compare("on no disk", r.Erased, theirs.Erased)
	return ways
}

func (r round) worsePauses(theirs round) (ways []difference) {
	for _, s := range sortedStreams(r.Pauses) {
		saved := theirs.Lost[s].Gone > r.Lost[s].Gone+inFlight // a longer pause is better than a shorter one that costs records
		if r.Pauses[s] > theirs.Pauses[s]+pauseAllowance+r.Grace && !saved {
			our, their := r.Pauses[s].Round(beat/10), theirs.Pauses[s].Round(beat/10)
			d := differenceOf("pause", fmt.Sprintf("of %s with %v", s.TopicPartition, s.acks), our, their)
			d.partition, d.excess = s.TopicPartition, our-their
			ways = append(ways, d)
		}
	}
	return ways
}

func (r round) worseRecovery(theirs round) (ways []difference) {
	worse := func(kind, subject string, ours, theirs any) {
		ways = append(ways, differenceOf(kind, subject, ours, theirs))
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
	return ways
}
