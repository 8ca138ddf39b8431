package zkserver

import "slices"

// lookup is one of the paths that findAll searches.
type lookup struct {
	path string
	slot uint64 // the first that the search looks at
	hash uint32
	id   uint32 // the node, or 0
}

// load hashes the paths and reads their first slots. In a large index a search spends its
// time waiting for memory. In a loop that does nothing else, the processor waits for many
// slots at once, and has them in its cache afterwards.
func (x *pathIndex) load(all []lookup) {
	for i := range all {
		all[i].hash = x.hash(all[i].path)
	}
	slots, mask := x.slots, uint32(len(x.slots)-1)
	for i := range all {
		all[i].slot = slots[all[i].hash&mask]
	}
}

// findAll is like search for many paths, and much faster in a large tree.
func (t *Tree) findAll(all []lookup) {
	t.index.load(all)
	slots := t.index.slots
	mask := uint32(len(slots) - 1)
	var parent uint32 // of the node found last, whose siblings need no walk to the root
	var above string  // its path
	for i := range all {
		l := &all[i]
		for at := l.hash; l.slot != 0 && uint32(l.slot>>32) != l.hash; l.slot = slots[at&mask] {
			at++
		}
		if l.id = uint32(l.slot); l.id != 0 {
			n := t.nodes.at(l.id)
			if rest, ok := t.cutName(n, l.path); ok && (n.parent == parent && rest == above || t.isAt(n.parent, rest)) {
				parent, above = n.parent, rest
				continue
			}
		}
		l.id = t.search(l.hash, l.path) // the root, no node, or another path with this hash
	}
}

// eachToWatch calls visit with each path and its node, or nil. visit may set watches, which
// finds their index in the cache.
func (t *Tree) eachToWatch(paths []string, visit func(path string, n *node)) {
	var room [128]lookup
	for some := range slices.Chunk(paths, len(room)) {
		all := room[:len(some)]
		for i, path := range some {
			all[i].path = rootName(path)
		}
		t.watches.index.load(all)
		t.findAll(all)
		for i, path := range some {
			var n *node
			if id := all[i].id; id != 0 {
				n = t.nodes.at(id)
			}
			visit(path, n)
		}
	}
}
