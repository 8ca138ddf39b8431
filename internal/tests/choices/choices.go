// Package choices runs a test once for every sequence of choices that it can make, such as the
// order in which writes are confirmed and which of them fail.
package choices

import "iter"

// Path is one sequence of choices.
type Path struct {
	made []choice
	next int
}

type choice struct{ picked, of int }

// All yields each path once. The body of the loop must be deterministic: after the same picks, it
// must offer the same number of alternatives.
func All() iter.Seq[*Path] {
	return func(yield func(*Path) bool) {
		p := &Path{}
		for yield(p) && p.advance() {
		}
	}
}

// advance moves to the next path in depth-first order, and reports whether there is one.
func (p *Path) advance() bool {
	p.next = 0
	for i := len(p.made) - 1; i >= 0; i-- {
		if c := &p.made[i]; c.picked+1 < c.of {
			c.picked++
			p.made = p.made[:i+1]
			return true
		}
	}
	return false
}

// Pick returns one of the numbers below n, which must be positive.
func (p *Path) Pick(n int) int {
	if p.next == len(p.made) {
		p.made = append(p.made, choice{of: n})
	}
	c := p.made[p.next]
	if c.of != n {
		panic("choices: the same picks have led to other alternatives")
	}
	p.next++
	return c.picked
}

// Take removes one element from a list that is not empty, and returns it.
func Take[T any](p *Path, list *[]T) T {
	i := p.Pick(len(*list))
	taken := (*list)[i]
	*list = append((*list)[:i:i], (*list)[i+1:]...)
	return taken
}
