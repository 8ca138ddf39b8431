package dashboard

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

type problemsView struct {
	links
	Problems []timeline.Unresolved
	More     int
	Connect  []string // the flags that lead a command to the cluster

	findings []report.Finding
}

func (s *Server) newProblemsView(q *request) problemsView {
	v := problemsView{links: q.links}
	if s.o.Connect != nil {
		v.Connect = s.o.Connect()
	}
	return v
}

// Cautions returns what doctor says before it has a broker of the problem started. The controller's remedy is to
// start that broker too, and the reader meets it first.
func (v problemsView) Cautions(p problem.Problem) (all []string) {
	startsOne := func(a report.Action) bool {
		return a.Kind == report.StartBroker && slices.ContainsFunc(a.Brokers, func(id kafka.BrokerID) bool { return slices.Contains(p.Brokers, id) })
	}
	for _, f := range v.findings {
		for _, r := range f.Remedy {
			if r.Course != nil && r.Pieces.Lead != "" && slices.ContainsFunc(r.Actions, startsOne) {
				all = append(all, r.Pieces.Lead)
			}
		}
	}
	return slicesx.Distinct(all)
}

// unresolved returns the oldest of the problems that still last. Call it outside a look, as findingsFor.
func (s *Server) unresolved(q *request, scope timeline.Scope) problemsView {
	v := s.unresolvedAmong(q, scope.HasProblem)
	v.links = q.within(scope)
	return v
}

func anyProblem(problem.Problem) bool { return true }

func (s *Server) unresolvedAmong(q *request, wanted func(problem.Problem) bool) problemsView {
	const listed = 8
	all := slices.DeleteFunc(s.o.Events.Unresolved(q.at), func(u timeline.Unresolved) bool { return !wanted(u.Problem) })
	v := s.newProblemsView(q)
	v.Problems, v.More = all[:min(len(all), listed)], max(len(all)-listed, 0)
	if slices.ContainsFunc(v.Problems, func(u timeline.Unresolved) bool { return len(u.Brokers) > 0 }) {
		v.findings = s.findingsFor(q, false)
	}
	return v
}

// aboutService names the findings about partitions that serve badly. No correction of a write mends those.
var aboutService = []string{"offline-partition", "under-min-isr", "under-replicated"}

// answers reports whether the listed problems are about all the znodes, topics and partitions of a finding.
func (v problemsView) answers(f report.Finding) bool {
	unanswered := func(name string) bool {
		return !slices.ContainsFunc(v.Problems, func(u timeline.Unresolved) bool {
			tp, isPartition := overview.ParseName(name)
			return name == u.Path || name == u.Topic || isPartition && timeline.ScopeOf(tp).HasProblem(u.Problem)
		})
	}
	return !slices.Contains(aboutService, f.Name) && !slices.ContainsFunc(f.All, unanswered)
}

// recentFor is how long the first page lists what is over.
const recentFor = 5 * time.Minute

// refused returns recent problems that ended with their event, newest first.
func (s *Server) refused(q *request, wanted func(problem.Problem) bool) problemsView {
	const listed, searched = 3, 2000
	v, events := s.newProblemsView(q), 0
	var now time.Time // of an event log, it is that of the event shown
	if s.o.Source.Changed() != nil {
		now = time.Now()
	}
	for k := range s.o.Events.Back(q.at) {
		e := k.Event()
		if now.IsZero() {
			now = e.Time
		}
		events++
		if events > searched || now.Sub(e.Time) > recentFor {
			break
		}
		for _, p := range e.NewProblems() {
			if p.Key != "" || p.Outcome == problem.Waits || !wanted(p) {
				continue
			}
			v.Problems = append(v.Problems, timeline.Unresolved{Problem: p, Since: e.Time, RingSeq: k.Seq()})
			if len(v.Problems) == listed {
				return v
			}
		}
	}
	return v
}
