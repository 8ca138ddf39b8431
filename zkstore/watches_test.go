package zkstore

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// TestWatchSet checks the possible races on one watch.
func TestWatchSet(t *testing.T) {
	k := watchKey{dataTable, "/a"}
	was, is := nodeState{true, 1, 1, 1}, nodeState{true, 1, 2, 1}
	changed := []zkpaths.NoticeType{zkpaths.NodeDataChanged}
	cases := []struct {
		name  string
		steps func(a *watchSet) []zkpaths.NoticeType // notices of our own making
		want  []zkpaths.NoticeType
		armed bool // is it so at the end, so that a reader need not arm it
	}{
		{"armed", func(a *watchSet) []zkpaths.NoticeType { return a.commit(a.begin(k, onMain), was) }, nil, true},
		{"the notice comes before the reader has its answer", func(a *watchSet) []zkpaths.NoticeType {
			n := a.begin(k, onMain)
			a.fire(zkpaths.NodeDataChanged, "/a", onMain)
			return a.commit(n, was)
		}, nil, false},
		{"the read armed nothing", func(a *watchSet) []zkpaths.NoticeType { a.abort(a.begin(k, onMain)); return nil }, nil, false},
		{"a notice of the other table", func(a *watchSet) []zkpaths.NoticeType {
			a.commit(a.begin(k, onMain), was)
			a.fire(zkpaths.NodeChildrenChanged, "/a", onMain)
			return nil
		}, nil, true},
		{"resync, unchanged", func(a *watchSet) []zkpaths.NoticeType {
			a.commit(a.begin(k, onMain), was)
			return a.settle(a.suspend()[0], was, true)
		}, nil, true},
		{"resync, changed", func(a *watchSet) []zkpaths.NoticeType {
			a.commit(a.begin(k, onMain), was)
			return a.settle(a.suspend()[0], is, true)
		}, changed, true},
		{"resync, made again, and the library's notice says less", func(a *watchSet) []zkpaths.NoticeType {
			a.commit(a.begin(k, onMain), was)
			n := a.suspend()[0]
			if a.fire(zkpaths.NodeDataChanged, "/a", onMain) {
				return nil
			}
			return a.settle(n, nodeState{true, 5, 5, 5}, true)
		}, []zkpaths.NoticeType{zkpaths.NodeDeleted, zkpaths.NodeCreated}, false},
		{"resync, and a notice right behind its look", func(a *watchSet) []zkpaths.NoticeType {
			a.commit(a.begin(k, onMain), was)
			n := a.suspend()[0]
			a.fire(zkpaths.NodeDataChanged, "/a", onMain)
			return a.settle(n, was, true)
		}, changed, false},
		{"the reader's answer came before the cut, its turn after the resync", func(a *watchSet) []zkpaths.NoticeType {
			n := a.begin(k, onMain)
			a.settle(a.suspend()[0], is, true)
			return a.commit(n, was)
		}, changed, true},
		{"the reader's answer came before the cut, its turn during the resync", func(a *watchSet) []zkpaths.NoticeType {
			n := a.begin(k, onMain)
			w := a.suspend()[0]
			return append(a.commit(n, was), a.settle(w, is, true)...)
		}, changed, true},
		{"cut again during the resync: the base stays", func(a *watchSet) []zkpaths.NoticeType {
			a.commit(a.begin(k, onMain), was)
			a.suspend()
			return a.settle(a.suspend()[0], is, true)
		}, changed, true},
		{"a resync settles after the next has begun", func(a *watchSet) []zkpaths.NoticeType {
			a.commit(a.begin(k, onMain), was)
			first, second := a.suspend()[0], a.suspend()[0]
			return append(a.settle(first, was, true), a.settle(second, is, true)...)
		}, changed, true},
		{"a lost read is repeated during the resync", func(a *watchSet) []zkpaths.NoticeType {
			a.begin(k, onMain)
			w := a.suspend()[0]
			return append(a.commit(a.begin(k, onMain), was), a.settle(w, is, true)...)
		}, changed, true},
		{"the bulk connection's are left alone", func(a *watchSet) []zkpaths.NoticeType {
			a.commit(a.begin(k, onBulk), was)
			if len(a.suspend()) > 0 || !a.anyBulk() || !a.isBulkPath("/a") {
				return changed
			}
			return nil
		}, nil, true},
	}
	for _, c := range cases {
		a := newWatchSet()
		got := c.steps(a)
		if d := cmp.Diff(c.want, got); d != "" {
			t.Errorf("%s: %s", c.name, d)
		}
		if isArmed := a.begin(k, onMain) == nil; isArmed != c.armed {
			t.Errorf("%s: armed %t", c.name, isArmed)
		}
	}
}
