package acls

import (
	"iter"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// List is the ACLs of one Pattern.
type List struct {
	Entries []Entry
	// Unknown means that the ACLs could not be read. Every operation is then denied.
	Unknown bool
}

// Set is an immutable collection of ACLs. The zero value is empty.
type Set struct {
	lists         map[Pattern]List
	prefixLengths []int // ascending, without duplicates
}

// With returns a copy of s in which the given lists are replaced. An empty list removes its pattern.
func (s *Set) With(changes map[Pattern]List) *Set {
	next := &Set{lists: make(map[Pattern]List, len(s.lists)+len(changes))}
	maps.Copy(next.lists, s.lists)
	maps.Copy(next.lists, changes)
	lengths := map[int]bool{}
	for p, list := range next.lists {
		if len(list.Entries) == 0 && !list.Unknown {
			delete(next.lists, p)
		} else if p.Prefixed {
			lengths[len(p.Name)] = true
		}
	}
	next.prefixLengths = slices.Sorted(maps.Keys(lengths))
	return next
}

// Entries returns the ACLs of exactly p. The caller must not modify them.
func (s *Set) Entries(p Pattern) []Entry { return s.lists[p].Entries }

// Patterns returns the patterns that have a list, in order.
func (s *Set) Patterns() []Pattern { return slices.SortedFunc(maps.Keys(s.lists), Pattern.Compare) }

// Covers reports whether any ACL applies to a resource. If none does, allow.everyone.if.no.acl.found decides.
func (s *Set) Covers(t kmsg.ACLResourceType, name string) bool {
	for _, list := range s.applying(t, name) {
		if len(list.Entries) > 0 {
			return true
		}
	}
	return false
}

// applying yields the lists of all patterns that apply to a resource. Some may be empty.
func (s *Set) applying(t kmsg.ACLResourceType, name string) iter.Seq2[Pattern, List] {
	return func(yield func(Pattern, List) bool) {
		for _, p := range [...]Pattern{{t, name, false}, {t, Wildcard, false}} {
			if !yield(p, s.lists[p]) {
				return
			}
		}
		for _, n := range s.prefixLengths {
			if n > len(name) {
				return
			}
			if p := (Pattern{t, name[:n], true}); !yield(p, s.lists[p]) {
				return
			}
		}
	}
}
