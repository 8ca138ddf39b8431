package zkclient

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// watchingZooKeeper numbers its calls. An answer has the path as its data, and the number of its call as its version.
type watchingZooKeeper struct {
	calls int32
	err   error

	// Of the last call.
	reads  []zkpaths.Read
	writes []zkpaths.Write
	fence  int32
	atomic bool
}

func answerTo(read zkpaths.Read, call int32) zkpaths.Node {
	return zkpaths.Node{Data: []byte(read.Path), Stat: zkpaths.Stat{Version: call}}
}

func (z *watchingZooKeeper) Read(_ context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	z.calls++
	z.reads = reads
	if z.err != nil {
		return nil, z.err
	}
	return slicesx.Map(reads, func(r zkpaths.Read) zkpaths.Node { return answerTo(r, z.calls) }), nil
}

func (z *watchingZooKeeper) Write(_ context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	z.calls++
	z.writes, z.fence, z.atomic = writes, fence, false
	return []zkpaths.Outcome{{Version: z.calls}}, z.err
}

func (z *watchingZooKeeper) Transact(_ context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	z.calls++
	z.writes, z.atomic = writes, true
	return []zkpaths.Outcome{{Version: z.calls}}, z.err
}

var (
	readA = zkpaths.Read{Path: "/a"}
	readB = zkpaths.Read{Path: "/b"}
)

// credit is an answer that was read ahead, and is not older than the last write.
type credit struct {
	call int32
	// It must serve least more reads, and may serve most. They differ after a read that went to ZooKeeper after all.
	least, most int
}

type world struct {
	t       *testing.T
	zk      watchingZooKeeper
	store   *readAheadStore
	credits map[zkpaths.Read]credit
	steps   []string
}

func (w *world) failf(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("after %q: "+format, append([]any{w.steps}, args...)...)
}

func (w *world) fetch(reads ...zkpaths.Read) {
	w.store.Fetch(w.t.Context(), reads)
	fresh := map[zkpaths.Read]credit{}
	for _, r := range reads {
		uses := fresh[r].most + 1
		fresh[r] = credit{w.zk.calls, uses, uses}
		w.credits[r] = fresh[r]
	}
	if len(w.zk.reads) != len(fresh) {
		w.failf("sent %v, want each read once", w.zk.reads)
	}
}

func (w *world) read(reads ...zkpaths.Read) {
	before := w.zk.calls
	nodes, err := w.store.Read(w.t.Context(), reads)
	if err != nil || len(nodes) != len(reads) {
		w.failf("got %v, %v", nodes, err)
	}
	asked, allKept := w.zk.calls > before, true
	for i, r := range reads {
		c, want := w.credits[r], w.zk.calls
		allKept = allKept && c.least > 0
		c.least--
		if !asked {
			if c.most == 0 {
				w.failf("%s got an answer that is outdated or used up", r.Path)
			}
			c.most--
			want = c.call
		}
		w.credits[r] = c
		if string(nodes[i].Data) != r.Path || nodes[i].Stat.Version != want {
			w.failf("%s got %s from call %d, want call %d", r.Path, nodes[i].Data, nodes[i].Stat.Version, want)
		}
	}
	if asked && allKept {
		w.failf("ZooKeeper was asked for what was read ahead")
	}
}

// peek checks that Peek has what a read would get. The later steps notice if it uses that up.
func (w *world) peek(r zkpaths.Read) {
	node, found := w.store.Peek(r)
	c := w.credits[r]
	if found && (c.call == 0 || node.Stat.Version != c.call) {
		w.failf("Peek has %s from call %d, want %d", r.Path, node.Stat.Version, c.call)
	}
	if !found && c.least > 0 {
		w.failf("Peek lacks %s", r.Path)
	}
}

var steps = []struct {
	name string
	take func(*world)
}{
	{"fetch a", func(w *world) { w.fetch(readA) }},
	{"fetch b, a, b", func(w *world) { w.fetch(readB, readA, readB) }},
	{"read a", func(w *world) { w.read(readA) }},
	{"read a, b", func(w *world) { w.read(readA, readB) }},
	{"read b, b", func(w *world) { w.read(readB, readB) }},
	{"write", func(w *world) {
		w.store.Write(w.t.Context(), 0, nil)
		clear(w.credits)
	}},
	{"transaction", func(w *world) {
		w.store.Transact(w.t.Context(), nil)
		clear(w.credits)
	}},
	{"forget", func(w *world) {
		w.store.Forget()
		clear(w.credits)
	}},
	{"failed fetch", func(w *world) {
		w.zk.err = zkpaths.ErrSessionExpired
		w.store.Fetch(w.t.Context(), []zkpaths.Read{readA})
		w.zk.err = nil
		clear(w.credits)
	}},
	{"keep only a", func(w *world) {
		const earlierEvent = -1
		w.store.KeepOnly(readA, answerTo(readA, earlierEvent))
		w.credits = map[zkpaths.Read]credit{readA: {earlierEvent, 1, 1}}
	}},
}

// In every order of four steps, an answer also serves exactly as many reads as it was fetched for.
func TestNoAnswerIsOlderThanTheLastWrite(t *testing.T) {
	for path := range choices.All() {
		w := &world{t: t, credits: map[zkpaths.Read]credit{}}
		w.store = newReadAheadStore(&w.zk)
		for range 4 {
			step := steps[path.Pick(len(steps))]
			w.steps = append(w.steps, step.name)
			step.take(w)
			w.peek(readA)
			w.peek(readB)
		}
		w.read(readB)
	}
}

// A write whose answer is lost may have been applied, so it ends what was read ahead too.
func TestWritesAndErrorsPassThrough(t *testing.T) {
	ctx, zk := t.Context(), &watchingZooKeeper{}
	store := newReadAheadStore(zk)
	writes := []zkpaths.Write{{Op: zkpaths.Delete, Path: "/a"}}
	for atomic, write := range map[bool]func() ([]zkpaths.Outcome, error){
		false: func() ([]zkpaths.Outcome, error) { return store.Write(ctx, 7, writes) },
		true:  func() ([]zkpaths.Outcome, error) { return store.Transact(ctx, writes) },
	} {
		*zk = watchingZooKeeper{}
		store.Fetch(ctx, []zkpaths.Read{readA})
		zk.err = zkpaths.ErrSessionExpired
		out, err := write()
		if !slices.Equal(out, []zkpaths.Outcome{{Version: 2}}) || !errors.Is(err, zk.err) {
			t.Errorf("atomic %t: got %v, %v", atomic, out, err)
		}
		if len(zk.writes) != 1 || zk.atomic != atomic || (!atomic && zk.fence != 7) {
			t.Errorf("atomic %t: ZooKeeper got %+v", atomic, *zk)
		}
		if nodes, err := store.Read(ctx, []zkpaths.Read{readA}); !errors.Is(err, zk.err) {
			t.Errorf("atomic %t: the next read got %v, %v", atomic, nodes, err)
		}
	}
}
