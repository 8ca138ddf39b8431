package zkserver

import (
	"slices"
	"strings"
)

// Cursor iterates over a tree in batches, so that a snapshot does not block writes.
type Cursor struct {
	t     *Tree
	begun bool
	calls int
	stack []frame
}

// frame is a node whose children are being visited. Node numbers are valid only within
// one call of Next, so the position is kept by name.
type frame struct {
	path string
	last string // the last child visited
	kids []uint32
	next int
	call int // the call of Next that fetched kids
}

// Cursor returns a cursor positioned at the root.
func (t *Tree) Cursor() *Cursor { return &Cursor{t: t} }

// Next returns up to max more nodes, parents before children, or nil at the end. The tree
// may change between calls. The result is then a fuzzy snapshot, which becomes consistent
// once the transactions since the call of Cursor are replayed on it (Tree.Replay).
func (c *Cursor) Next(max int) []Saved {
	t := c.t
	c.calls++
	var out []Saved
	if !c.begun {
		c.begun = true
		out = append(out, t.saved("/", t.nodes.at(rootID)))
		c.stack = append(c.stack, frame{})
	}
	if len(c.stack) > 0 && max > 0 {
		out = slices.Grow(out, min(max, t.Len()))
	}
	for len(out) < max && len(c.stack) > 0 {
		top := &c.stack[len(c.stack)-1]
		c.open(top)
		if top.next == len(top.kids) {
			c.stack = c.stack[:len(c.stack)-1]
			continue
		}
		n := t.nodes.at(top.kids[top.next])
		top.next++
		top.last = t.name(n)
		path := top.path + "/" + top.last
		out = append(out, t.saved(path, n))
		if t.hasChildren(n) {
			c.stack = append(c.stack, frame{path: path})
		}
	}
	if len(out) == 0 {
		return nil
	}
	return out
}

// open finds a frame's place again after the tree may have changed.
func (c *Cursor) open(f *frame) {
	if f.call == c.calls {
		return
	}
	t := c.t
	f.call, f.kids, f.next = c.calls, nil, 0
	n := t.node(f.path)
	if n == nil {
		return
	}
	f.kids = t.children(n)
	f.next, _ = slices.BinarySearchFunc(f.kids, f.last, func(id uint32, last string) int {
		return strings.Compare(t.name(t.nodes.at(id)), last)
	})
	if f.next < len(f.kids) && f.last != "" && t.name(t.nodes.at(f.kids[f.next])) == f.last {
		f.next++
	}
}
