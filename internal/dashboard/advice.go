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
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	fewFindings  = 6 // they fit on the first screen
	fewOfAKind   = 3
	mostFindings = 200
	fewNames     = 3 // of what a finding is about
)

// adviceView shows findings in the order of doctor's plan. Every word of advice is doctor's own.
type adviceView struct {
	links
	Findings []findingView
	Urgent   bool   // there is an error
	Earlier  int    // findings about other things, which the plan deals with before these
	More     int    // findings that are left out
	All      string // the address that shows those, unless they are too many
}

type findingView struct {
	report.Finding
	Of          string
	First, Rest []report.Remedy // the first course of action, and the others
}

// findingsFor returns the findings for a page. It waits for the first examination only briefly if all seems well,
// and to its end if the page will not be fetched again. Call it outside a look, which would hold the examination up.
func (s *Server) findingsFor(q *request, seemsWell bool) []report.Finding {
	patience := time.Second
	if s.o.Source.Changed() == nil {
		patience = firstReading
	} else if seemsWell {
		patience = homePatience / 4
	}
	return s.awaitFindings(q.Context(), patience)
}

// advice returns the findings of all that concern a page.
func (q *request) advice(all []report.Finding, concern func(report.Finding) bool) adviceView {
	v := adviceView{links: q.links, Earlier: max(slices.IndexFunc(all, concern), 0)}
	own, limit, ofAKind := slicesx.Filter(all, concern), mostFindings, mostFindings
	if q.query.Get("findings") != "all" && len(own) > fewFindings {
		limit, ofAKind, v.All = fewFindings, fewOfAKind, q.same("findings", "all")
	}
	shown := map[string]int{}
	for _, f := range own {
		v.Urgent = v.Urgent || f.Severity == report.Error
		if len(v.Findings) < limit && shown[f.Name] < ofAKind {
			shown[f.Name]++
			v.Findings = append(v.Findings, newFindingView(f))
		}
	}
	v.More = len(own) - len(v.Findings)
	return v
}

func newFindingView(f report.Finding) findingView {
	n := min(len(f.Remedy), 1)
	for n < len(f.Remedy) && f.Remedy[n].If == "" {
		n++
	}
	of := strings.Join(f.All[:min(len(f.All), fewNames)], ", ")
	if len(f.All) > fewNames {
		of += fmt.Sprintf(" and %d more", len(f.All)-fewNames)
	}
	return findingView{f, of, f.Remedy[:n], f.Remedy[n:]}
}

// naming selects the findings that are about any of the names.
func naming(names ...string) func(report.Finding) bool {
	return func(f report.Finding) bool {
		return slices.ContainsFunc(names, func(name string) bool {
			_, found := slices.BinarySearch(f.All, name)
			return found
		})
	}
}

// ofPartition selects the findings that name a partition, and those of its dead brokers. Without a leader only some
// of these brokers help, and the partition's own finding says which.
func ofPartition(row overview.Row, all []report.Finding) func(report.Finding) bool {
	names := []string{row.Name().String(), zkpaths.PartitionStatePath(row.Name())}
	if row.Condition != overview.Well && (row.Condition != overview.Leaderless || !slices.ContainsFunc(all, naming(names...))) {
		names = append(names, slicesx.Map(row.Replicas, humanize.Broker)...)
	}
	return naming(names...)
}
