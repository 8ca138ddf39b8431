package dashboard

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	fewFindings  = 6 // they fit on the first screen
	fewOfAKind   = 3
	mostFindings = 200
	fewNames     = 3 // of what a finding is about
)

// adviceView shows findings in the order of doctor's plan.
type adviceView struct {
	links
	Findings []findingView
	Urgent   bool   // there is an error
	Earlier  int    // findings about other things, which the plan deals with before or between these
	More     int    // findings that are left out
	All      string // the address that shows those, unless they are too many
}

// Level returns that of a page's heading, which is not well above an error.
func (v adviceView) Level(c overview.Condition) string {
	if v.Urgent && c.Level() == "well" {
		return "warning"
	}
	return c.Level()
}

type findingView struct {
	report.Finding
	Of          string
	First, Rest []remedyView // the first course of action, and the others
	Answered    bool         // the controller has given its own remedy, so all of doctor's are in Rest
	Hidden      int          // findings of the same kind that are left out before the next one
}

// remedyView has the caution that begins a remedy apart from its step. Together they would read "do NOT start it yet; start it".
type remedyView struct {
	If, Caution, Step, Run string
}

func newRemedyView(r report.Remedy) remedyView {
	v := remedyView{If: r.If, Step: r.Do, Run: r.Run}
	if r.Course != nil && r.Pieces.Lead != "" {
		v.Caution, v.Step = r.Pieces.Lead, strings.TrimPrefix(r.Do, r.Pieces.Lead+"; ")
	}
	return v
}

// findingsFor returns the findings for a page. It waits for the first examination only briefly if all seems well,
// and to its end if the page will not be fetched again. Call it outside a look, which would hold the examination up.
func (s *Server) findingsFor(q *request, seemsWell bool) []report.Finding {
	if s.o.Practice {
		return nil
	}
	patience := time.Second
	if s.o.Source.Changed() == nil {
		patience = firstReading
	} else if seemsWell {
		patience = homePatience / 4
	}
	return s.awaitFindings(q.Context(), patience)
}

// advice returns the findings that are about a subject.
func (q *request) advice(all []report.Finding, about subject) adviceView {
	v := adviceView{links: q.links, Earlier: othersBefore(all, about.has)}
	own, limit, ofAKind := slicesx.Filter(all, about.has), mostFindings, mostFindings
	if q.query.Get("findings") != "all" && len(own) > fewFindings {
		limit, ofAKind, v.All = fewFindings, fewOfAKind, q.same("findings", "all")
	}
	shown, hidden := map[string]int{}, 0
	for _, f := range own {
		v.Urgent = v.Urgent || f.Severity == report.Error
		if len(v.Findings) == limit || shown[f.Name] == ofAKind {
			hidden++
			continue
		}
		if hidden > 0 {
			v.Findings[len(v.Findings)-1].Hidden = hidden
			hidden = 0
		}
		shown[f.Name]++
		v.Findings = append(v.Findings, newFindingView(f, about.names))
	}
	v.More = len(own) - len(v.Findings)
	return v
}

// after returns the advice for a page that first lists unresolved problems. Doctor's remedies must also suit Kafka's
// controller, which needs an election where ours reads a correction. Their findings keep their place in the plan.
func (v adviceView) after(unresolved problemsView) adviceView {
	for i := range v.Findings {
		if f := &v.Findings[i]; unresolved.answers(f.Finding) {
			f.Answered, f.First, f.Rest = true, nil, slices.Concat(f.First, f.Rest)
		}
	}
	return v
}

// othersBefore counts the findings about other things that the plan puts before the last of a page's own remedies.
func othersBefore(all []report.Finding, own func(report.Finding) bool) (before int) {
	others := 0
	for _, f := range all {
		if !own(f) {
			others++
		} else if len(f.Remedy) > 0 {
			before = others
		}
	}
	return before
}

// asksFirst reports whether a remedy only has the brokers asked, so that the one after it is the first to change anything.
func asksFirst(r report.Remedy) bool {
	return r.Course != nil && len(r.Actions) == 1 && r.Actions[0].Kind == report.Probe
}

// newFindingView lists the page's own names first, so that the finding does not seem to be about something else.
func newFindingView(f report.Finding, names []string) findingView {
	n := 0
	for n < len(f.Remedy) && asksFirst(f.Remedy[n]) {
		n++
	}
	n = min(len(f.Remedy), n+1)
	for n < len(f.Remedy) && f.Remedy[n].If == "" {
		n++
	}
	first := slicesx.Distinct(slices.Concat(named(f, names), f.All[:min(len(f.All), fewNames)]))
	of := strings.Join(first[:min(len(first), fewNames)], ", ")
	if len(f.All) > fewNames {
		of += fmt.Sprintf(" and %d more", len(f.All)-fewNames)
	}
	remedies := slicesx.Map(f.Remedy, newRemedyView)
	return findingView{Finding: f, Of: of, First: remedies[:n], Rest: remedies[n:]}
}

// named returns those of the names that a finding is about.
func named(f report.Finding, names []string) []string {
	return slicesx.Filter(names, func(name string) bool {
		_, found := slices.BinarySearch(f.All, name)
		return found
	})
}

// subject is what a page is about. The zero value is the whole cluster.
type subject struct {
	names []string // under which findings are about it
	owns  func(kafka.TopicPartition) bool
}

// has reports whether a finding is about the subject, or about its entry in a request.
func (s subject) has(f report.Finding) bool {
	return len(s.names) == 0 || len(named(f, s.names)) > 0 || slices.ContainsFunc(f.Requested, s.owns)
}

// topicNames returns the names under which findings are about a topic as a whole.
func topicNames(name string) []string {
	return []string{name, zkpaths.TopicPath(name), zkpaths.PartitionsPath(name), zkpaths.TopicConfigPath(name), zkpaths.DeleteTopicPath(name)}
}

// partitionSubject returns a partition with its topic and its dead brokers. Without a leader only some of these
// brokers help, and the partition's own finding says which.
func partitionSubject(row overview.Row, all []report.Finding) subject {
	names := []string{row.Name().String(), zkpaths.PartitionStatePath(row.Name())}
	hasOwn := slices.ContainsFunc(all, func(f report.Finding) bool { return len(named(f, names)) > 0 })
	if row.Condition != overview.Well && (row.Condition != overview.Leaderless || !hasOwn) {
		names = append(names, slicesx.Map(slicesx.SortedSet(row.Replicas), humanize.Broker)...)
	}
	return subject{append(names, topicNames(row.Topic)...), func(tp kafka.TopicPartition) bool { return tp == row.Name() }}
}

// topicSubject returns a topic with its partitions and their dead brokers.
func topicSubject(t *zkmeta.Topic, now sight) subject {
	name := t.Name // t ends with the look
	names, dead := topicNames(name), map[kafka.BrokerID]bool{}
	for _, p := range t.Partitions {
		tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
		names = append(names, tp.String(), zkpaths.PartitionStatePath(tp))
		for _, id := range p.Replicas {
			if now.Down(id) && !dead[id] {
				dead[id], names = true, append(names, humanize.Broker(id))
			}
		}
	}
	for _, stray := range t.Strays {
		names = append(names, zkpaths.PartitionsPath(t.Name)+"/"+stray)
	}
	return subject{names, func(tp kafka.TopicPartition) bool { return tp.Topic == name }}
}
