package timeline

import (
	"cmp"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
)

// ProblemText returns a problem with its remedy.
func ProblemText(p problem.Problem) string {
	return join(". Remedy: ", p.String(), AddressedRemedy(p.Remedy, nil))
}

// Unresolved is a problem that has outlasted the event that told it.
type Unresolved struct {
	problem.Problem
	Since   time.Time `json:"since"`
	Run     string    `json:"run,omitempty"`
	Seq     uint64    `json:"seq"`
	RingSeq uint64    `json:"-"`

	endedBy uint64 // a RingSeq
}

// unresolved follows the lasting problems of the latest controller. It takes events in order.
type unresolved struct {
	open  map[string]*Unresolved // by key
	ended []*Unresolved          // the latest, for a look at the past
	run   string
	epoch int32
	runs  map[string]bool // that have been active
}

func (u *unresolved) apply(e *Event) {
	if e.Seq == 0 || e.Deduced() {
		return
	}
	// A deposed controller may still handle events. A run that is new and has a lower epoch belongs to a new cluster.
	newTerm := e.Epoch > u.epoch || e.Epoch > 0 && !u.runs[e.Run]
	if newTerm || e.Resigned && e.Run == u.run {
		for key := range u.open {
			u.end(key, e)
		}
	}
	if newTerm {
		if u.runs == nil {
			u.runs, u.open = map[string]bool{}, map[string]*Unresolved{}
		}
		u.run, u.epoch, u.runs[e.Run] = e.Run, e.Epoch, true
	}
	if e.Epoch == 0 || e.Run != u.run || e.Resigned {
		return
	}
	for _, p := range e.Problems {
		if p.Key == "" {
			continue
		}
		u.end(p.Key, e)
		if !p.Ended {
			u.open[p.Key] = &Unresolved{Problem: p, Since: e.Time, Run: e.Run, Seq: e.Seq, RingSeq: e.RingSeq}
		}
	}
}

func (u *unresolved) end(key string, by *Event) {
	const kept = 2000
	if p := u.open[key]; p != nil {
		delete(u.open, key)
		p.endedBy = by.RingSeq
		u.ended = append(u.ended[max(len(u.ended)+1-kept, 0):], p)
	}
}

// after returns the problems that lasted after the event with a RingSeq, oldest first.
func (u *unresolved) after(seq uint64) (all []Unresolved) {
	for _, p := range u.open {
		if p.RingSeq <= seq {
			all = append(all, *p)
		}
	}
	for _, p := range u.ended {
		if p.RingSeq <= seq && seq < p.endedBy {
			all = append(all, *p)
		}
	}
	slices.SortFunc(all, func(a, b Unresolved) int { return cmp.Or(cmp.Compare(a.Seq, b.Seq), cmp.Compare(a.Key, b.Key)) })
	return all
}

// Unresolved returns the problems that lasted after the event with a RingSeq, oldest first.
func (r *Ring) Unresolved(seq uint64) []Unresolved {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.unresolved.after(seq)
}

// lastingEvents keeps what unresolved needs of events that come in any order.
type lastingEvents struct {
	events []*Event
	terms  map[eventID]bool // by run and controller epoch
}

func (l *lastingEvents) add(e *Event) {
	term := eventID{e.Run, uint64(e.Epoch)}
	if e.Seq == 0 || l.terms[term] && !e.Resigned && len(e.Problems) == 0 {
		return
	}
	if l.terms == nil {
		l.terms = map[eventID]bool{}
	}
	l.terms[term] = true
	l.events = append(l.events, &Event{Source: e.Source, Run: e.Run, Seq: e.Seq, Time: e.Time, Epoch: e.Epoch, Resigned: e.Resigned, Problems: e.Problems})
}

// Unresolved returns the problems of the selected partitions and broker that last at Until, or at the end of the
// source. Call it after Take. A selection of single events has none.
func (s *Selection) Unresolved() []Unresolved {
	if s.Event != "" {
		return nil
	}
	var u unresolved
	s.lasting.events = inOrder(s.lasting.events)
	for _, e := range s.lasting.events {
		if !s.Past(e.Time) {
			u.apply(e)
		}
	}
	return slices.DeleteFunc(u.after(0), func(p Unresolved) bool {
		return !s.HasProblem(p.Problem) || s.Broker != nil && !slices.Contains(p.Brokers, *s.Broker)
	})
}
