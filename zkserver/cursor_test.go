package zkserver

import (
	"fmt"
	"testing"
)

// A snapshot takes a large directory as it is. Each child that stays is visited once, and
// none that reuses the number of a deleted one, which could repeat a path.
func TestCursorInALargeDirectory(t *testing.T) {
	tree := NewTree()
	tree.OpenSession(1)
	write := func(kind OpKind, path string) {
		if code := tree.Write(Who{Session: 1}, 0, Op{Kind: kind, Path: path, ACL: OpenACL(), Version: AnyVersion}).Code(); code != OK {
			t.Fatal(path, code)
		}
	}
	write(OpCreate, "/d")
	for i := range largeDir + 10 {
		write(OpCreate, fmt.Sprint("/d/", i))
	}
	write(OpDelete, "/d/50")
	c, visits := Cursor{t: tree, anyOrder: true}, map[string]int{}
	for nodes := c.Next(10); nodes != nil; nodes = c.Next(1000) {
		if len(visits) == 0 {
			for _, path := range []string{"/d/0", "/d/60", "/d/70"} {
				write(OpDelete, path)
			}
			write(OpCreate, "/d/0")
		}
		for _, n := range nodes {
			visits[n.Path]++
		}
	}
	for i := range largeDir + 10 {
		want := 1
		if i == 50 || i == 60 || i == 70 {
			want = 0
		}
		if path := fmt.Sprint("/d/", i); visits[path] != want {
			t.Errorf("%s was visited %d times, want %d", path, visits[path], want)
		}
	}
	if want := tree.Len(); len(visits) != want {
		t.Errorf("%d paths were visited, want %d", len(visits), want)
	}
	if d := tree.readExtra(tree.node("/d")).dir; d.sorted == len(d.order) {
		t.Error("the directory was sorted")
	}
}
