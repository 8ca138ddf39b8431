package playback

import (
	"bytes"
	"path"
	"slices"
	"sort"
	"strings"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// past has every znode that a record mentions, by path. Once built, it never changes.
type past map[string]*node

type node struct {
	path     string
	parent   *node
	children []*node   // at any time
	versions []version // ascending; none until the record says something about the node

	// Only for building.
	recent   []*node // the children that may exist now, so that a listing need not visit all that ever did
	isRecent bool
	listed   uint64  // the first event that knew all children, or 0
	witness  *source // of the latest knowledge
}

// version is what a node is from an event on. Event 0 is the time before the record.
type version struct {
	seq  uint64
	data []byte
	stat zkpaths.Stat
	kind kind
}

type kind uint8

const (
	unknown  kind = iota // the record has said nothing so far
	absent               // it does not exist
	blank                // it exists, with unknown content
	inferred             // its content follows from decisions or a leader's report
	exact                // its content was read or written
)

func (v version) exists() bool { return v.kind >= blank }

func newPast() past {
	return past{"/": {path: "/", versions: []version{{kind: blank}}}}
}

// validPath protects the tree from paths in a damaged or edited line.
func validPath(p string) bool { return len(p) > 1 && p[0] == '/' && path.Clean(p) == p }

// node returns the node at a valid path, and adds it if necessary.
func (t past) node(p string) *node {
	n := t[p]
	if n == nil {
		n = &node{path: p, parent: t.node(p[:max(1, strings.LastIndexByte(p, '/'))])}
		t[p], n.parent.children = n, append(n.parent.children, n)
	}
	return n
}

func (n *node) name() string { return n.path[strings.LastIndexByte(n.path, '/')+1:] }

func (n *node) now() version {
	if len(n.versions) == 0 {
		return version{}
	}
	return n.versions[len(n.versions)-1]
}

// at returns the version after an event. n may be nil.
func (n *node) at(seq uint64) version {
	if n != nil {
		if i := sort.Search(len(n.versions), func(i int) bool { return n.versions[i].seq > seq }); i > 0 {
			return n.versions[i-1]
		}
	}
	return version{}
}

// untold reports whether the record has shown neither a content of the node nor its absence.
func (n *node) untold() bool {
	return len(n.versions) == 0 || len(n.versions) == 1 && n.versions[0].kind == blank
}

// put makes v the latest version, unless it says nothing new. The ancestors of what exists, exist.
func (n *node) put(v version) {
	switch now := n.now(); {
	case now.kind == v.kind && now.stat == v.stat && bytes.Equal(now.data, v.data):
	case now.kind != unknown && now.seq == v.seq:
		n.versions[len(n.versions)-1] = v
	default:
		n.versions = append(n.versions, v)
	}
	if !v.exists() || n.parent == nil {
		return
	}
	if !n.isRecent {
		n.isRecent, n.parent.recent = true, append(n.parent.recent, n)
	}
	if !n.parent.now().exists() {
		n.parent.put(version{seq: v.seq, kind: blank})
	}
}

// backdate makes v the content of an untold node since before the record.
func (n *node) backdate(v version) {
	v.seq, n.versions = 0, nil
	n.parent.existedBefore()
	n.put(v)
}

func (n *node) existedBefore() {
	switch {
	case n.at(0).kind != unknown:
	case n.untold():
		n.backdate(version{kind: blank})
	default:
		n.prepend(version{kind: blank})
	}
}

// prepend adds versions before the first one.
func (n *node) prepend(versions ...version) {
	n.versions = slices.Insert(n.versions, 0, versions...)
	if versions[0].seq == 0 {
		n.parent.existedBefore()
	}
}

// remove ends a node and all below it.
func (n *node) remove(seq uint64) {
	for _, child := range n.present() {
		child.remove(seq)
	}
	n.put(version{seq: seq, kind: absent})
}

// present returns the children that exist now.
func (n *node) present() []*node {
	n.recent = slices.DeleteFunc(n.recent, func(child *node) bool {
		child.isRecent = child.now().exists()
		return !child.isRecent
	})
	return n.recent
}
