package zkserver

// Cursor iterates over a tree in batches, so that a snapshot does not block writes.
type Cursor struct {
	t     *Tree
	begun bool
	// anyOrder leaves large directories unsorted: sorting a million names would keep
	// everybody waiting for most of a second.
	anyOrder bool
	stack    []frame
	kids     []uint32 // the children of all frames, as they were when each began
}

// frame is a node whose children are being visited.
type frame struct {
	path        string
	begin, next int   // in Cursor.kids; they end where those of the next frame begin
	zxid        int64 // a younger node has only reused the number of a deleted child
}

// largeDir is the number of children above which anyOrder applies.
const largeDir = 4096

// Cursor returns a cursor positioned at the root.
func (t *Tree) Cursor() *Cursor { return &Cursor{t: t} }

// Next returns up to max more nodes, parents before children, or nil at the end. The tree
// may change between calls. The result is then a fuzzy snapshot, which becomes consistent
// once the transactions since the call of Cursor are replayed on it (Tree.Replay).
func (c *Cursor) Next(max int) []Saved { return c.appendNext(nil, max) }

// appendNext is like Next, but reuses the memory of out, which must be empty.
func (c *Cursor) appendNext(out []Saved, max int) []Saved {
	t := c.t
	if !c.begun {
		c.begun = true
		out = append(out, t.saved("/", t.nodes.at(rootID)))
		c.enter("", t.nodes.at(rootID))
	}
	for len(out) < max && len(c.stack) > 0 {
		top := &c.stack[len(c.stack)-1]
		if top.next == len(c.kids) {
			c.stack, c.kids = c.stack[:len(c.stack)-1], c.kids[:top.begin]
			continue
		}
		n := t.nodes.at(c.kids[top.next])
		top.next++
		if n.parent == 0 || n.czxid > top.zxid {
			continue // a hole in the directory, or deleted since
		}
		path := top.path + "/" + t.name(n)
		out = append(out, t.saved(path, n))
		c.enter(path, n)
	}
	return out
}

// enter begins the visit of a node's children, if it has any.
func (c *Cursor) enter(path string, n *node) {
	t := c.t
	if !t.hasChildren(n) {
		return
	}
	kids := t.extras.at(n.extra).dir.order
	if !c.anyOrder || len(kids) <= largeDir {
		kids = t.children(n)
	}
	c.stack = append(c.stack, frame{path: path, begin: len(c.kids), next: len(c.kids), zxid: t.zxid})
	c.kids = append(c.kids, kids...)
}
