package zkmeta_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func dial(t testing.TB, addr string) *zkstore.Reader {
	t.Helper()
	r, err := zkstore.DialReader(t.Context(), zkstore.Options{Servers: []string{addr}}, func(zkpaths.Notice) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close(context.Background()) })
	return r
}

func read(t testing.TB, src zkmeta.Source) *zkmeta.Cluster {
	t.Helper()
	c, err := zkmeta.Read(t.Context(), src)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b error) bool { return fmt.Sprint(a) == fmt.Sprint(b) })); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

const deniedState = "/brokers/topics/log/partitions/0/state"

func damaged() *treetest.Builder {
	b := treetest.Healthy()
	b.Broker(9, "")
	b.Set("/brokers/ids/13", []byte("{"))
	b.Set("/brokers/ids/x", nil)
	b.Set("/brokers/topics/bad", nil)
	b.Set("/admin/delete_topics/log", nil)
	b.Put(zkmeta.Znode{Path: deniedState, Code: zkpaths.NoAuth})
	b.Delete("/brokers/topics/pay/partitions/1") // the number of directories stays the same
	b.Set("/brokers/topics/pay/partitions/01", nil)
	return b
}

func TestDamageStaysLocal(t *testing.T) {
	c := read(t, damaged())
	var paths []string
	for _, p := range c.Problems {
		paths = append(paths, p.Path+" "+p.Code.String())
	}
	equal(t, "problems", paths, []string{"/brokers/ids/13 ok", "/brokers/topics/bad ok", deniedState + " no-auth"})
	equal(t, "brokers", []zkmeta.Status{c.Broker(9).Status, c.Broker(13).Status}, []zkmeta.Status{zkmeta.Present, zkmeta.Unusable})
	equal(t, "broker epoch", c.Broker(9).Payload.Epoch, c.Broker(9).Stat.Czxid)
	var leaders []kafka.BrokerID
	for _, p := range slices.Concat(c.Topic("log").Partitions, c.Topic("pay").Partitions) {
		leaders = append(leaders, p.Leader())
	}
	equal(t, "leaders", leaders, treetest.IDs{-1, 13, 11, -1})
	equal(t, "strays", [][]string{c.Topic("log").Strays, c.Topic("pay").Strays}, [][]string{nil, {"01"}})
	equal(t, "deleting", []bool{c.Topic("log").Deleting, c.Topic("pay").Deleting}, []bool{true, false})
}

func TestStraysAmongManyTopics(t *testing.T) {
	b := damaged()
	for i := range 30 {
		b.Topic(fmt.Sprint("t", i), treetest.IDs{11})
	}
	b.State("t7", 3, 11, 11)
	strays := map[string][]string{}
	for _, topic := range read(t, b).Topics {
		if topic.Strays != nil {
			strays[topic.Name] = topic.Strays
		}
	}
	equal(t, "strays", strays, map[string][]string{"pay": {"01"}, "t7": {"3"}})
}

func TestAllSourcesAgree(t *testing.T) {
	tree := damaged().Tree
	live := zkmeta.Chroot(dial(t, treetest.Serve(t, treetest.Below("/a/b", tree))), "/a/b")
	copied, err := zkmeta.Copy(t.Context(), live, zkmeta.KafkaRoots())
	if err != nil {
		t.Fatal(err)
	}
	want, got := read(t, tree), read(t, live)
	equal(t, "copy", read(t, copied), want)
	for path, names := range got.Children {
		got.Children[path] = append([]string(nil), names...) // empty becomes nil
	}
	equal(t, "live", got, want)

	for path, want := range map[string]zkpaths.Code{"/": zkpaths.OK, "/controller": zkpaths.OK, "/a": zkpaths.NoNode, deniedState: zkpaths.NoAuth} {
		acl, code, err := live.(zkmeta.ACLSource).ACL(t.Context(), path)
		if err != nil || code != want || code == zkpaths.OK && !slices.Equal(acl, zkserver.OpenACL()) {
			t.Errorf("ACL of %s: %v, %v, %v", path, acl, code, err)
		}
	}
}

func TestReadTopics(t *testing.T) {
	tree := damaged()
	c, err := zkmeta.ReadTopics(t.Context(), tree, zkmeta.Selection{Names: []string{"none", "log", "log"}, States: true})
	equal(t, "error", err, nil)
	equal(t, "named", c.Topics, []zkmeta.Topic{*read(t, tree).Topic("log")})
	c, err = zkmeta.ReadTopics(t.Context(), tree, zkmeta.Selection{All: true})
	if err != nil || len(c.Topics) != 3 || !c.Topic("log").Deleting || c.Topic("pay").Partitions[0].State.Status != zkmeta.Unread {
		t.Errorf("all without states: %+v, %v", c.Topics, err)
	}
}

// trap calls f before it answers a batch that has the path.
type trap struct {
	zkmeta.Source
	path string
	f    func() error
}

func (s trap) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	if slices.ContainsFunc(reads, func(r zkpaths.Read) bool { return r.Path == s.path }) {
		if err := s.f(); err != nil {
			return nil, err
		}
	}
	return s.Source.Read(ctx, reads)
}

func TestVanishedNodesAreNoProblem(t *testing.T) {
	b := treetest.Healthy()
	c := read(t, trap{b, "/brokers/ids/13", func() error {
		b.Delete("/brokers/ids/13")
		b.Delete("/brokers/topics/log")
		return nil
	}})
	equal(t, "brokers, topics, problems", []int{len(c.Brokers), len(c.Topics), len(c.Problems)}, []int{2, 1, 0})
}

func TestFailedReadKeepsWhatItHas(t *testing.T) {
	c, err := zkmeta.Read(t.Context(), trap{treetest.Large(3, 5000), "/brokers/topics/t000499/partitions/9/state",
		func() error { return zkpaths.ErrSessionExpired }})
	if !errors.Is(err, zkpaths.ErrSessionExpired) {
		t.Fatal(err)
	}
	equal(t, "first state", c.Topics[0].Partitions[0].State.Status, zkmeta.Present)
	equal(t, "last state", c.Topics[499].Partitions[9].State.Status, zkmeta.Unread)
}

// checkRequests checks the bound on the requests of a whole session. It holds from ZooKeeper 3.6 on,
// which has multiRead, if the znodes average below 1 KiB.
func checkRequests(t testing.TB, tree *zkmeta.Tree) (requests int) {
	tap := treetest.NewTap(t, treetest.Serve(t, tree))
	session := dial(t, tap.Addr)
	synced := session.Sync(t.Context())
	c := read(t, session)
	if err := errors.Join(synced, session.Close(t.Context())); err != nil {
		t.Fatal(err)
	}
	partitions := 0
	for _, topic := range c.Topics {
		partitions += len(topic.Partitions)
	}
	for _, n := range tap.Take() {
		requests += n
	}
	if bound := 60 + (partitions+4*len(c.Topics)+2*len(c.Brokers))/400; requests > bound || requests == 0 {
		t.Errorf("%d brokers, %d topics, %d partitions: %d requests, want at most %d", len(c.Brokers), len(c.Topics), partitions, requests, bound)
	}
	return requests
}

func TestRequestBound(t *testing.T) {
	checkRequests(t, treetest.Large(100, 10_000).Tree)
	// A session sends up to 20 reads one by one, so small clusters come closest.
	for _, size := range [][2]int{{3, 2}, {8, 6}, {10, 5}, {20, 10}, {20, 20}, {1, 9}, {3, 2000}} {
		b := treetest.Large(size[0], 0)
		for i := range size[1] {
			b.Topic(fmt.Sprint("t", i), treetest.IDs{1}, treetest.IDs{1})
			b.State(fmt.Sprint("t", i), 7, 1, 1)
		}
		checkRequests(t, b.Tree)
	}
}

func BenchmarkRead(b *testing.B) {
	for _, partitions := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			tree := treetest.Large(20, partitions).Tree
			requests := checkRequests(b, tree)
			b.ReportAllocs()
			for b.Loop() {
				read(b, tree)
			}
			b.ReportMetric(float64(requests), "requests")
		})
	}
}
