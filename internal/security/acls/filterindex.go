package acls

import (
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// FilterIndex finds the filters that select an ACL, without trying those that name another resource or principal.
type FilterIndex struct {
	filters []Filter
	// The positions of the filters, in ascending order.
	byName      map[condition][]int
	byPrincipal map[[2]condition][]int // by name and principal
}

// condition is a filter's name or principal as a map key. The zero value selects everything.
type condition struct {
	given bool
	text  string
}

func exactly(text string) condition { return condition{true, text} }

func conditionOf(field *string) condition {
	if field == nil {
		return condition{}
	}
	return exactly(*field)
}

// Index returns an index of filters that is valid for the patterns of s.
func (s *Set) Index(filters []Filter) FilterIndex {
	x := FilterIndex{filters, map[condition][]int{}, map[[2]condition][]int{}}
	for i, f := range filters {
		for _, name := range s.namesSelectedBy(f) {
			x.byName[name] = append(x.byName[name], i)
			key := [2]condition{name, conditionOf(f.Principal)}
			x.byPrincipal[key] = append(x.byPrincipal[key], i)
		}
	}
	return x
}

// namesSelectedBy returns the names that a pattern of s can have if f selects it.
func (s *Set) namesSelectedBy(f Filter) []condition {
	names := []condition{conditionOf(f.Name)}
	if f.Name == nil || f.PatternType != kmsg.ACLResourcePatternTypeMatch {
		return names
	}
	names = append(names, exactly(Wildcard))
	for _, n := range s.prefixLengths {
		if n < len(*f.Name) {
			names = append(names, exactly((*f.Name)[:n]))
		}
	}
	return names
}

// Selecting yields the positions of the filters that can select ACLs of p. A position may repeat.
func (x FilterIndex) Selecting(p Pattern) iter.Seq[int] {
	return func(yield func(int) bool) {
		for _, name := range []condition{exactly(p.Name), {}} {
			for _, i := range x.byName[name] {
				if x.filters[i].MatchesPattern(p) && !yield(i) {
					return
				}
			}
		}
	}
}

// Selects reports whether any filter can select ACLs of p.
func (x FilterIndex) Selects(p Pattern) bool {
	for range x.Selecting(p) {
		return true
	}
	return false
}

// First returns the position of the first filter that selects b.
func (x FilterIndex) First(b Binding) (first int, found bool) {
	first = len(x.filters)
	for _, candidates := range x.candidates(b) {
		if at := slices.IndexFunc(candidates, func(i int) bool { return x.filters[i].Matches(b) }); at >= 0 {
			first = min(first, candidates[at])
		}
	}
	return first, first < len(x.filters)
}

// candidates returns the filters whose name and principal fit b.
func (x FilterIndex) candidates(b Binding) [][]int {
	name, principal := exactly(b.Name), exactly(b.Principal)
	return [][]int{
		x.byPrincipal[[2]condition{name, principal}],
		x.byPrincipal[[2]condition{name, {}}],
		x.byPrincipal[[2]condition{{}, principal}],
		x.byPrincipal[[2]condition{{}, {}}],
	}
}
