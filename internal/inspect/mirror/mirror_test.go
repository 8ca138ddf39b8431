package mirror

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func inBubble(t *testing.T, chroot string, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) { test(t, newRig(t, zktest.StartZooKeeper(t, zktest.InMemory()), chroot)) })
}

// await returns the first view that ok accepts.
func await(ctx context.Context, m *Mirror, ok func(View) bool) (v View) {
	for {
		changed := m.Changed()
		if m.Look(ctx, func(seen View) { v = seen }); ok(v) {
			return v
		}
		<-changed
	}
}

func TestSessionOnlyWhileAttended(t *testing.T) {
	inBubble(t, "", func(t *testing.T, r *rig) {
		expect := func(sessions int) uint64 {
			t.Helper()
			v := r.settle()
			if len(r.z.Sessions()) != sessions || (v.Cluster != nil) != (sessions > 0) {
				t.Fatalf("%d sessions, want %d; %+v", len(r.z.Sessions()), sessions, v)
			}
			return v.Version
		}
		expect(0)
		one, two := r.Attend(), r.Attend()
		one()
		one()
		time.Sleep(time.Hour)
		version := expect(1)
		two()
		time.Sleep(50 * time.Second)
		leave := r.Attend()
		time.Sleep(time.Hour)
		if expect(1) != version {
			t.Error("it loaded again")
		}
		leave()
		time.Sleep(time.Minute)
		expect(0)
		r.Attend()
		if expect(1) <= version {
			t.Error("the version did not grow")
		}
		r.Close()
		r.Attend()
		expect(0)
	})
}

func TestZooKeeperAway(t *testing.T) {
	inBubble(t, "", func(t *testing.T, r *rig) {
		r.set(zkpaths.TopicPath("a"), assignment(1, 1))
		var away atomic.Bool
		r.opt.ZooKeeper.Dialer = func(ctx context.Context, network, address string) (net.Conn, error) {
			if away.Load() {
				return nil, errors.New("no route")
			}
			return r.z.Dial(ctx, network, address)
		}
		r.Attend()
		r.news()
		away.Store(true)
		r.z.DisconnectAll()
		since := r.settle().Lost
		r.set(zkpaths.TopicPath("b"), assignment(1, 1))
		time.Sleep(time.Hour)
		if v := r.settle(); since.IsZero() || v.Lost != since || v.Err == nil || len(v.Cluster.Topics) != 1 {
			t.Fatalf("lost since %v: %+v", since, v)
		}
		if _, err := r.Read(t.Context(), []zkpaths.Read{{Path: "/"}}); !errors.Is(err, ErrNoSession) {
			t.Errorf("Read: %v", err)
		}
		away.Store(false)
		await(t.Context(), r.Mirror, func(v View) bool { return v.Lost.IsZero() })
		r.expectCurrent()
		r.expectStory("WatchResumed: ZooKeeper was unreachable from 2000-01-01 00:00:0", "TopicChange: topic b was created")
	})
}

func TestMissingChroot(t *testing.T) {
	inBubble(t, "/k", func(t *testing.T, r *rig) {
		r.Attend()
		if v := r.settle(); !errors.Is(v.Err, zkstore.ErrNoChroot) || v.Cluster != nil || r.z.Exists("/k") {
			t.Fatalf("%+v", v)
		}
		r.session()
		await(t.Context(), r.Mirror, func(v View) bool { return v.Err == nil })
		r.expectCurrent()
	})
}

func TestReadWatches(t *testing.T) {
	inBubble(t, "", func(t *testing.T, r *rig) {
		r.Attend()
		for _, c := range []struct {
			op    zkpaths.ReadOp
			write string
		}{{zkpaths.GetData, "/x"}, {zkpaths.GetData, "/x"}, {zkpaths.GetChildren, "/x/y"}} {
			r.settle()
			changed := r.Changed()
			_, err := r.Read(t.Context(), []zkpaths.Read{{Op: c.op, Path: "/x"}})
			must(t, err)
			r.set(c.write, nil)
			r.settle()
			select {
			case <-changed:
			default:
				t.Errorf("no signal for %+v", c)
			}
		}
	})
}

func TestLeftoverWatchesEndWithTheSession(t *testing.T) {
	inBubble(t, "", func(t *testing.T, r *rig) {
		r.leftovers = 5
		r.Attend()
		r.news()
		old := r.z.Sessions()[0].ID
		r.set(zkpaths.TopicPath("a"), assignment(20, 1))
		r.expectCurrent()
		r.expectStory("TopicChange: topic a was created")
		if got := fmt.Sprint(r.z.Sessions()); r.z.Expire(old) {
			t.Errorf("the session was kept: %s", got)
		}
	})
}

func TestProtectedNodeHurtsOnlyItself(t *testing.T) {
	tree := treetest.Healthy()
	tree.Put(zkmeta.Znode{Path: zkpaths.TopicPath("log"), Code: zkpaths.NoAuth})
	o := zkstore.Options{Servers: []string{treetest.Serve(t, tree.Tree)}}
	r := &rig{Mirror: New(Options{ZooKeeper: o}), t: t}
	defer r.Close()
	r.Attend()
	await(t.Context(), r.Mirror, func(v View) bool { return v.Cluster != nil })
	r.write(zkpaths.Set, zkpaths.TopicPath("pay"), assignment(3, 11))
	v := await(t.Context(), r.Mirror, func(v View) bool { return len(v.Cluster.Topic("pay").Partitions) == 3 })
	if p := v.Cluster.Problems; len(p) != 1 || p[0].Code != zkpaths.NoAuth || v.Err != nil {
		t.Errorf("%+v", v)
	}
}
