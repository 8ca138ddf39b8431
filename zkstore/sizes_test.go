package zkstore_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

func TestSessionsAreSmall(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	const sessions = 40
	opt, before := embedded(t, zkserver.Options{}), heap()
	for i := range sessions {
		mustApply(t, open(t, opt, nil), zkpaths.Unfenced, create(fmt.Sprint("/", i), ""))
	}
	each := (heap() - before) / sessions
	if t.Logf("a session takes %d bytes", each); each > 200<<10 {
		t.Error("that is more than 200 KiB")
	}
}

// A session's first request may have any size, also one close to that of its first buffers.
func TestBuffersGrow(t *testing.T) {
	opt := embedded(t, zkserver.Options{})
	opt.Chroot = "/kafka"
	for _, size := range []int{16200, 16270, 16330, 16383, 16384, 16460, 990_000} {
		path, data := fmt.Sprint("/", size), strings.Repeat("x", size)
		mustApply(t, open(t, opt, nil), zkpaths.Unfenced, create(path, data))
		nodes := read(t, open(t, opt, nil), get(path), get("/"+data))
		if string(nodes[0].Data) != data || nodes[1].Code != zkpaths.NoNode {
			t.Errorf("size %d: read %d bytes; a path of that size: %v", size, len(nodes[0].Data), nodes[1].Code)
		}
	}
}

func TestLongListsAreWarnedOf(t *testing.T) {
	opt := embedded(t, zkserver.Options{})
	log, lines := test.NewNullLogger()
	opt.Log = log
	s := open(t, opt, nil)
	mustApply(t, s, zkpaths.Unfenced, create("/topics", ""))
	made := 0
	for _, step := range []struct {
		children, warnings int
		last               string
	}{{104, 0, ""}, {105, 1, "is above 1 MB"}, {419, 1, "is above 1 MB"}, {420, 2, "is above 4 MB"}, {421, 2, "is above 4 MB"}} {
		for ; made < step.children; made++ {
			mustApply(t, s, zkpaths.Unfenced, create(fmt.Sprintf("/topics/%09996d", made), ""))
		}
		read(t, s, zkpaths.Read{Op: zkpaths.GetChildren, Path: "/topics"})
		if n := len(lines.AllEntries()); n != step.warnings || n > 0 && !strings.Contains(lines.LastEntry().Message, step.last) {
			t.Errorf("%d children of 10,000 bytes: %d warnings, the last is %v", made, n, lines.LastEntry())
		}
	}
}
