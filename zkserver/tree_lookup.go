package zkserver

// lookup is one of the paths that findAll searches.
type lookup struct {
	path string
	slot uint64 // findAll's own
	hash uint32
	id   uint32 // the node, or 0
}

// findAll is like search for many paths, and much faster in a large tree. There a search
// spends its time waiting for the index to come from memory. In a loop that does nothing
// else, the processor waits for many slots at once.
func (t *Tree) findAll(all []lookup) {
	slots := t.index.slots
	mask := uint32(len(slots) - 1)
	for i := range all {
		all[i].hash = t.index.hash(all[i].path)
	}
	for i := range all {
		all[i].slot = slots[all[i].hash&mask]
	}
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
