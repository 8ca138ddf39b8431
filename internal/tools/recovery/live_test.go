package recovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// dial opens a session that ends with the test. login is USER:PASSWORD or "".
func dial(t testing.TB, addr, login string, acl func(string) []zkmeta.ACL) *zkstore.Session {
	opt := zkstore.Options{Servers: []string{addr}}
	if login != "" {
		opt.Auth = []zkstore.Auth{{Scheme: "digest", Data: []byte(login)}}
	}
	opt.ACL = acl
	s := must(zkstore.Dial(t.Context(), opt, func(zkpaths.Notice) {}))
	t.Cleanup(func() { _ = s.Close(context.Background()) })
	return s
}

// attempt is one run of the command. It is a Store that calls before ahead of each transaction of Write.
type attempt struct {
	*zkstore.Session
	t      testing.TB
	live   *Live
	before func(nth int, writes []zkpaths.Write) error
	count  int
}

func newAttempt(t testing.TB, addr, chroot, login string, r *Result) *attempt {
	live := must(NewLive(r, chroot, []string{"--zookeeper", "zk" + chroot}))
	return &attempt{Session: dial(t, addr, login, live.ACL), t: t, live: live}
}

func (a *attempt) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	if a.count++; a.before != nil {
		if err := a.before(a.count, writes); err != nil {
			return nil, err
		}
	}
	return a.Session.Transact(ctx, writes)
}

func (a *attempt) check() (Site, error) { return a.live.Check(a.t.Context(), a.Session) }

func (a *attempt) run() error {
	defer a.Close(a.t.Context())
	site, err := a.check()
	if err != nil {
		return err
	}
	return a.live.Write(a.t.Context(), a, site)
}

// stopAt runs until the nth transaction, and reports whether there was one.
func (a *attempt) stopAt(n int) bool {
	a.before = func(nth int, _ []zkpaths.Write) error {
		if nth == n {
			return context.Canceled
		}
		return nil
	}
	err := a.run()
	if err != nil && !errors.Is(err, context.Canceled) {
		a.t.Fatal(err)
	}
	return err != nil
}

func contentsOf(tree *zkmeta.Tree, chroot string) znodes {
	all := znodes{}
	for z := range tree.Below(chroot) {
		all[path.Join("/", strings.TrimPrefix(z.Path, chroot))] = fmt.Sprintf("%s (version %d)", z.Data, z.Stat.Version)
	}
	return all
}

func stored(t *testing.T, z adminzk.Reader, chroot string) znodes {
	return contentsOf(must(zkmeta.Copy(t.Context(), z, []string{chroot})), chroot)
}

func wantStored(t *testing.T, z adminzk.Reader, chroot string, r *Result) {
	t.Helper()
	want := contentsOf(r.Tree, "/")
	want[zkpaths.Cluster] = " (version 0)"
	if diff := cmp.Diff(want, stored(t, z, chroot)); diff != "" {
		t.Fatalf("%s (-want +got):\n%.2000s", chroot, diff)
	}
}

// seed creates znodes with their parents. A path that ends in "!" is ephemeral.
func seed(t *testing.T, z *zkstore.Session, chroot string, nodes znodes) {
	tree := zkmeta.NewTree()
	for name, data := range nodes {
		tree.Put(zkmeta.Znode{Path: path.Join(chroot, name), Data: []byte(data)})
	}
	for n := range tree.Below("/") {
		w := zkpaths.Write{Op: zkpaths.Create, Path: n.Path, Data: n.Data}
		if name, ok := strings.CutSuffix(n.Path, "!"); ok {
			w.Op, w.Path = zkpaths.CreateEphemeral, name
		}
		must(z.Transact(t.Context(), []zkpaths.Write{w}))
	}
}

// wide rebuilds one topic on a broker.
func wide(broker int, topic string, partitions int, clusterID string) *Result {
	var lines []string
	for p := range partitions {
		lines = append(lines, fmt.Sprintf("%d %s-%d 0..5 e0@0", broker, topic, p))
	}
	d := disksOf(lines...)
	d.clusterID = clusterID
	return must(Build(d, Options{Brokers: d.brokers}))
}

func TestInterruptionAtEveryTransaction(t *testing.T) {
	t.Parallel()
	addr := testenv.ZooKeeper(t).Addr()
	z := dial(t, addr, "", nil)
	first, second, last := wide(1001, "first", 600, testCluster), wide(2, "second", 3, testCluster), wide(3, "last", 2, "")
	for n, more := 1, true; more; n++ {
		for m, again := 1, true; again; m++ {
			chroot := fmt.Sprintf("/%d-%d/kafka", n, m)
			guarded := func() {
				t.Helper()
				if got := stored(t, z, chroot); len(got) > 0 && !strings.HasPrefix(got[zkpaths.ClusterID], zkmeta.RebuildGuard) {
					t.Fatalf("brokers could start on %s, which has %d znodes", chroot, len(got))
				}
			}
			if more = newAttempt(t, addr, chroot, "", first).stopAt(n); !more {
				if wantStored(t, z, chroot, first); n < 6 {
					t.Fatalf("only %d transactions", n-1)
				}
				break
			}
			if guarded(); n > 1 {
				seed(t, z, chroot, znodes{"/config/changes": "", "/admin/delete_topics": ""}) // a broker has tried to start
			}
			if again = newAttempt(t, addr, chroot, "", second).stopAt(m); !again {
				wantStored(t, z, chroot, second)
				break
			}
			guarded()
			must(0, newAttempt(t, addr, chroot, "", last).run())
			wantStored(t, z, chroot, last)
		}
	}
}

func TestTwoRunsDoNotInterleave(t *testing.T) {
	t.Parallel()
	addr := testenv.ZooKeeper(t).Addr()
	z, ours, theirs := dial(t, addr, "", nil), wide(1, "ours", 2, testCluster), wide(1, "theirs", 2, testCluster)
	for _, chroot := range []string{"/empty", "/unfinished"} {
		if seed(t, z, "/", znodes{chroot: ""}); chroot == "/unfinished" {
			newAttempt(t, addr, chroot, "", theirs).stopAt(3)
		}
		a, b := newAttempt(t, addr, chroot, "", ours), newAttempt(t, addr, chroot, "", theirs)
		confirmed := must(b.check())
		a.before = func(nth int, _ []zkpaths.Write) error {
			if nth > 1 {
				_, err := b.check()
				wantError(t, err, "another recover build is writing")
				wantError(t, b.live.Write(t.Context(), b, confirmed), "nothing was written")
			}
			return nil
		}
		must(0, a.run())
		wantError(t, b.live.Write(t.Context(), b, confirmed), "nothing was written")
		wantStored(t, z, chroot, ours)
	}

	a := newAttempt(t, addr, "/unlocked", "", ours)
	a.before = func(nth int, _ []zkpaths.Write) error {
		if nth == 2 {
			must(z.Transact(t.Context(), []zkpaths.Write{a.live.delete(a.live.lock, zkpaths.AnyVersion)}))
		}
		return nil
	}
	wantError(t, a.run(), "unfinished")
	if got := stored(t, z, "/unlocked"); len(got) != 2 {
		t.Errorf("written without the lock: %v", got)
	}
}

func TestWriteNoticesOthersThatArriveMeanwhile(t *testing.T) {
	t.Parallel()
	addr := testenv.ZooKeeper(t).Addr()
	z := dial(t, addr, "", nil)
	for i, test := range []struct {
		before     int
		path, want string
	}{{1, "/feature", "nothing was written"}, {3, "/brokers/ids/1!", "unfinished"}, {3, "/controller!", "unfinished"}} {
		chroot := fmt.Sprint("/", i)
		seed(t, z, "/", znodes{chroot: ""})
		a := newAttempt(t, addr, chroot, "", wide(1, "t", 1, testCluster))
		a.before = func(nth int, _ []zkpaths.Write) error {
			if nth == test.before {
				seed(t, z, chroot, znodes{test.path: ""})
			}
			return nil
		}
		wantError(t, a.run(), test.want)
	}
}

func TestOccupiedPathIsLeftAlone(t *testing.T) {
	t.Parallel()
	addr := testenv.ZooKeeper(t).Addr()
	z, r := dial(t, addr, "", nil), wide(1, "t", 1, testCluster)
	otherID := string(zkpaths.EncodeClusterID("other"))
	for i, test := range []struct {
		nodes znodes
		want  string
	}{
		{oldTopic("1", nil), "such as a restored backup"},
		{oldTopic("1", znodes{zkpaths.ClusterID: otherID}), "ANOTHER CLUSTER"},
		{znodes{zkpaths.BrokerIDs: "", zkpaths.ClusterID: otherID}, "zkcontroller zk delete --recursive /cluster --zookeeper zk/2"},
		{znodes{"/brokers/ids/1!": ""}, "is in use"},
		{znodes{"/controller!": ""}, "is in use"},
		{znodes{"/brokers/ids/1!": "", zkpaths.ClusterID: zkmeta.RebuildGuard}, "is in use"},
		{znodes{"/config/shop": "theirs"}, "If another application uses these"},
		{znodes{"/kafka-acl/Topic/t": "old"}, "has /kafka-acl"},
	} {
		chroot := fmt.Sprint("/", i)
		seed(t, z, chroot, test.nodes)
		before := stored(t, z, chroot)
		wantError(t, newAttempt(t, addr, chroot, "", r).run(), test.want)
		if !maps.Equal(before, stored(t, z, chroot)) {
			t.Errorf("%v was changed", test.nodes)
		}
	}
}

func TestOtherApplicationsStay(t *testing.T) {
	t.Parallel()
	addr := testenv.ZooKeeper(t).Addr()
	z, r := dial(t, addr, "", nil), wide(1, "t", 1, testCluster)
	seed(t, z, "/", znodes{"/hbase/master": "m"})
	newAttempt(t, addr, "", "", r).stopAt(3)
	a := newAttempt(t, addr, "", "", r)
	if s := must(a.check()); !s.Unfinished || !slices.Equal(s.Others, []string{"/hbase"}) {
		t.Errorf("got %+v", s)
	}
	must(0, a.run())
	if got := stored(t, z, "/hbase"); got["/master"] != "m (version 0)" {
		t.Errorf("got %v", got)
	}
}

func TestLargeWritesAreSplitOrRefused(t *testing.T) {
	t.Parallel()
	addr := testenv.ZooKeeper(t).Addr()
	z, r := dial(t, addr, "", nil), wide(1_000_000_000, "t", 1, testCluster)
	for i, size := range []int{400_000, 400_000, 400_000, 980_000} {
		r.Tree.Put(zkmeta.Znode{Path: fmt.Sprint("/consumers/", i), Data: make([]byte, size)})
	}
	must(0, newAttempt(t, addr, "/k", "", r).run())
	if s, _, _ := adminzk.Stat(t.Context(), z, "/k"+zkpaths.BrokerSeqID); s.Version != maxSequence {
		t.Errorf("the sequence is at %d", s.Version)
	}
	r.Tree.Put(zkmeta.Znode{Path: "/consumers/huge", Data: make([]byte, 1<<20)})
	_, err := NewLive(r, "/k", nil)
	wantError(t, err, "use --data-dir")
}

func BenchmarkLiveWrite100000Partitions(b *testing.B) {
	var lines []string
	for p := range 100_000 {
		lines = append(lines, fmt.Sprintf("1 t%d-%d 0..5 e0@0", p/100, p%100))
	}
	d, addr := disksOf(lines...), testenv.ZooKeeper(b).Addr()
	r := must(Build(d, Options{Brokers: d.brokers}))
	for i := 0; b.Loop(); i++ {
		must(0, newAttempt(b, addr, fmt.Sprint("/", i), "", r).run())
	}
}
