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

// The nodes of a multi are looked up before it runs, yet each op sees the ops before it.
func TestMultiSeesItsOwnChanges(t *testing.T) {
	create, remove := Op{Path: "/a", ACL: OpenACL()}, Op{Kind: OpDelete, Path: "/a", Version: AnyVersion}
	set := Op{Kind: OpSet, Path: "/a", Data: []byte("new"), Version: AnyVersion}
	tree, who := NewTree(), Who{Session: 1}
	tree.OpenSession(1)
	for i, c := range []struct {
		ops  []Op
		want Code
	}{
		{[]Op{create, set}, OK},
		{[]Op{remove, set}, NoNode},
		{[]Op{remove, remove}, NoNode},
		{[]Op{remove, create, set}, OK},
	} {
		if got := tree.Multi(who, 0, c.ops).Code(); got != c.want {
			t.Fatalf("multi %d: %v, want %v", i, got, c.want)
		}
		if data, stat, _ := tree.GetData(who, "/a"); string(data) != "new" || stat.Version != 1 {
			t.Fatalf("after multi %d: %q, version %d", i, data, stat.Version)
		}
	}
}
