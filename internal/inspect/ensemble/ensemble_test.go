package ensemble

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// member shows the next of its controllers after each sync, and stays with the last.
type member struct {
	*treetest.Builder
	controllers treetest.IDs
	silent      bool
	readOnly    bool
	closed      bool
}

func (m *member) Sync(ctx context.Context) error {
	if m.silent {
		<-ctx.Done()
		return ctx.Err()
	}
	if len(m.controllers) > 0 {
		m.Controller(m.controllers[0])
		m.controllers = m.controllers[1:]
	}
	return nil
}

func (m *member) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	return m.Tree.Read(ctx, reads)
}

func (m *member) Close(context.Context) error { m.closed = true; return nil }

func TestOnlyLastingDifferencesCount(t *testing.T) {
	type ids = treetest.IDs
	for name, c := range map[string]struct {
		a, b   member
		differ bool
	}{
		"another controller":               {member{controllers: ids{11}}, member{controllers: ids{12}}, true},
		"a follower lags until the sync":   {member{controllers: ids{12}}, member{controllers: ids{12}}, false},
		"an election between the readings": {member{controllers: ids{11, 12}}, member{controllers: ids{12}}, false},
		"one between each two":             {member{controllers: ids{11, 12}}, member{controllers: ids{12, 13}}, false},
		"a member without a quorum":        {member{controllers: ids{12}}, member{readOnly: true}, false},
		"a silent member":                  {member{controllers: ids{12}}, member{silent: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				members := map[string]*member{"a": &c.a, "b": &c.b}
				c.a.Builder, c.b.Builder = treetest.Healthy(), treetest.Healthy()
				client := &Client{Servers: []string{"a", "b", "a"}, Timeout: time.Second, Dial: func(_ context.Context, server string) (Session, bool, error) {
					return members[server], members[server].readOnly, nil
				}}
				got := client.Ask(t.Context())
				if b := got.Servers[1]; len(got.Servers) != 2 || (got.Differences != nil) != c.differ || b.ReadOnly != c.b.readOnly || errors.Is(b.Err, context.DeadlineExceeded) != c.b.silent {
					t.Errorf("got %+v", got)
				}
				if !c.a.closed || !c.b.closed {
					t.Error("a session is still open")
				}
			})
		})
	}
}

// writing is a server on which every znode has the next of its zxids after each sync.
type writing struct {
	zxids []int64
	syncs int
}

func (w *writing) Sync(context.Context) error  { w.syncs++; return nil }
func (w *writing) Close(context.Context) error { return nil }

func (w *writing) Read(_ context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	nodes := make([]zkpaths.Node, len(reads))
	for i := range nodes {
		nodes[i].Stat.Mzxid = w.zxids[w.syncs-1]
	}
	return nodes, nil
}

func TestCompareZnodes(t *testing.T) {
	var paths []string
	for i := range maxZnodes + 1 {
		paths = append(paths, fmt.Sprint("/", i))
	}
	earlier := Answers{Servers: []Server{{Address: "a"}, {Address: "b"}, {Address: "down", Err: context.DeadlineExceeded}}}
	for name, c := range map[string]struct {
		a, b []int64
		want int
	}{
		"a server has missed a write":  {[]int64{1, 1}, []int64{2, 2}, maxZnodes},
		"a write between the readings": {[]int64{1, 2}, []int64{2, 2}, 0},
		"one between each two":         {[]int64{1, 2}, []int64{2, 3}, 0},
	} {
		client := &Client{Timeout: time.Minute, Dial: func(_ context.Context, server string) (Session, bool, error) {
			if server == "down" {
				t.Error("it waits again for a server that has not answered")
				return nil, false, context.DeadlineExceeded
			}
			return &writing{zxids: map[string][]int64{"a": c.a, "b": c.b}[server]}, false, nil
		}}
		if got := client.Compare(t.Context(), earlier, paths); len(got) != c.want {
			t.Errorf("%s: %d differences, want %d", name, len(got), c.want)
		}
	}
}
