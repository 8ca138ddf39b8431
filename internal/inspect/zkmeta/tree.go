package zkmeta

import (
	"context"
	"iter"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Znode is one node as it was read. Nil Data is a null payload.
type Znode struct {
	Path string
	Data []byte
	Stat zkpaths.Stat
	Code zkpaths.Code // other than OK if the node exists but could not be read
}

// Tree is a Source in memory. It is not safe for concurrent use.
type Tree struct {
	// NoStats is set if the tree came from a format without versions, zxids
	// and ephemeral owners.
	NoStats bool

	nodes map[string]*treeNode
}

type treeNode struct {
	Znode
	children []string
}

// NewTree returns a tree that has only its root.
func NewTree() *Tree {
	return &Tree{nodes: map[string]*treeNode{"/": {Znode: Znode{Path: "/"}}}}
}

// Put adds or replaces a node, whose path must be absolute and clean. Missing
// parents are created with null data.
func (t *Tree) Put(z Znode) { t.ensure(z.Path).Znode = z }

func (t *Tree) ensure(p string) *treeNode {
	n := t.nodes[p]
	if n == nil {
		n = &treeNode{Znode: Znode{Path: p}}
		t.nodes[p] = n
		parent := t.ensure(path.Dir(p))
		parent.children = append(parent.children, path.Base(p))
	}
	return n
}

// Len returns the number of nodes, including the root.
func (t *Tree) Len() int { return len(t.nodes) }

// Get returns the node at a path, if there is one.
func (t *Tree) Get(p string) (Znode, bool) {
	n := t.nodes[p]
	if n == nil {
		return Znode{}, false
	}
	n.Stat.NumChildren = int32(len(n.children))
	return n.Znode, true
}

// Delete removes a node other than the root, and everything below it.
func (t *Tree) Delete(p string) {
	if t.nodes[p] == nil {
		return
	}
	for _, z := range slices.Collect(t.Below(p)) {
		delete(t.nodes, z.Path)
	}
	delete(t.nodes, p)
	parent := t.nodes[path.Dir(p)]
	parent.children = slices.DeleteFunc(parent.children, func(name string) bool { return name == path.Base(p) })
}

// Below yields the descendants of a node: parents first, siblings by name.
func (t *Tree) Below(p string) iter.Seq[Znode] {
	return func(yield func(Znode) bool) { t.walk(p, yield) }
}

func (t *Tree) walk(p string, yield func(Znode) bool) bool {
	for _, name := range t.children(p) {
		z, _ := t.Get(child(p, name))
		if !yield(z) || z.Stat.NumChildren > 0 && !t.walk(z.Path, yield) {
			return false
		}
	}
	return true
}

func (t *Tree) children(p string) []string {
	n := t.nodes[p]
	if n == nil {
		return nil
	}
	slices.Sort(n.children)
	return slices.Clone(n.children)
}

// Read implements Source.
func (t *Tree) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	nodes := make([]zkpaths.Node, len(reads))
	for i, r := range reads {
		switch z, ok := t.Get(r.Path); {
		case !ok:
			nodes[i].Code = zkpaths.NoNode
		case r.Op == zkpaths.Exists:
			nodes[i].Stat = z.Stat
		case z.Code != zkpaths.OK:
			nodes[i].Code = z.Code
		case r.Op == zkpaths.GetChildren:
			nodes[i] = zkpaths.Node{Stat: z.Stat, Children: t.children(r.Path)}
		default:
			nodes[i] = zkpaths.Node{Stat: z.Stat, Data: z.Data}
		}
	}
	return nodes, ctx.Err()
}

func child(parent, name string) string { return strings.TrimSuffix(parent, "/") + "/" + name }
