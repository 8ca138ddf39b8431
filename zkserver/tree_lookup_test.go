package zkserver

import "testing"

// Another node with the same hash is not taken for the one that is searched, even if it has
// the same name and its sibling was found just before.
func TestFindAllWithEqualHashes(t *testing.T) {
	tree := NewTree()
	for _, path := range []string{"/a", "/a/x", "/a/y", "/b"} {
		tree.Restore(Saved{Path: path})
	}
	for _, path := range []string{"/b/y", "/b/z", "/a/z"} {
		tree.index.insert(tree.index.hash(path), tree.find("/a/y"))
	}
	tree.Restore(Saved{Path: "/b/y"})
	var all []lookup
	for _, path := range []string{"/a/x", "/b/y", "/a/x", "/b/z", "/a/x", "/a/z", "/a/y", "/", "", "a"} {
		all = append(all, lookup{path: path})
	}
	tree.findAll(all)
	for _, l := range all {
		if want := tree.search(l.hash, l.path); l.id != want {
			t.Errorf("%q: node %d, want %d", l.path, l.id, want)
		}
	}
}
