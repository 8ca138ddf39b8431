package snapshot_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	_ "github.com/zkcontroller/zkcontroller/internal/tests/fixedseed"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func check(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t rapid.TB, name string) (*zkmeta.Tree, snapshot.Header) {
	t.Helper()
	tree, h, err := snapshot.Open(name)
	check(t, err)
	return tree, h
}

func text(t testing.TB, tree *zkmeta.Tree) string {
	t.Helper()
	var out strings.Builder
	check(t, snapshot.Write(t.Context(), &out, tree, snapshot.Header{}))
	return out.String()
}

func file(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestRoundTrip(t *testing.T) {
	payloads := rapid.OneOf(rapid.Just([]byte(nil)), rapid.SliceOf(rapid.Byte()), rapid.Map(rapid.OneOf(rapid.String(),
		rapid.StringMatching(`[ \n]?\{[ \t\r\n]?"[a<é\x{2028}]" ?: ?(1\.0|null|"\\ud800"|\[ \])\}[ \n]?`),
		rapid.SampledFrom([]string{"", "null", "5", `{},"text":{}`, "[\"\xff\"]"}),
	), func(s string) []byte { return []byte(s) }))
	trees := rapid.Custom(func(t *rapid.T) *zkmeta.Tree {
		tree, zxids := zkmeta.NewTree(), rapid.Int64Range(0, 1<<62)
		for _, path := range rapid.SliceOf(rapid.StringMatching(`/brokers(/[ab "é-]{1,2}){1,3}`)).Draw(t, "paths") {
			tree.Put(zkmeta.Znode{Path: path, Data: payloads.Draw(t, "data"), Stat: zkpaths.Stat{
				Czxid: zxids.Draw(t, "czxid"), Mzxid: zxids.Draw(t, "mzxid"), Version: rapid.Int32().Draw(t, "version"), Mtime: rapid.Int64().Draw(t, "mtime")}})
		}
		return tree
	})
	t.Run("a saved tree is served alike", rapid.MakeCheck(func(rt *rapid.T) {
		tree := trees.Draw(rt, "tree")
		saved, _, err := snapshot.Read("f", strings.NewReader(text(t, tree)))
		check(rt, err)
		served, err := snapshot.Stopped(saved)
		check(rt, err)
		expectServed(rt, tree, served)
	}))
	// Syncs are slow, so one file and one folder hold many trees.
	t.Run("a saved tree is served alike on disk", func(t *testing.T) {
		tree, name, dir := zkmeta.NewTree(), filepath.Join(t.TempDir(), "a.gz"), t.TempDir()
		tree.Put(zkmeta.Znode{Path: "/deep", Data: []byte(strings.Repeat("[", 10000) + strings.Repeat("]", 10000))})
		for seed := range 100 {
			for z := range treetest.Below(fmt.Sprint("/", seed), trees.Example(seed)).Below("/") {
				tree.Put(z)
			}
		}
		check(t, snapshot.Save(t.Context(), name, tree, snapshot.Header{}))
		saved, _ := open(t, name)
		check(t, snapshot.Load(dir, saved))
		server, err := zkserver.New(zkserver.Options{DataDir: dir})
		check(t, err)
		defer server.Close()
		server.Look(func(served *zkserver.Tree) { expectServed(t, tree, served) })
	})
}

func expectServed(t rapid.TB, tree *zkmeta.Tree, served *zkserver.Tree) {
	want, got := slices.Collect(tree.Below("/")), slices.Collect(snapshot.FromServer(served).Below("/"))
	for i, z := range want {
		if z.Data == nil && z.Stat.Version == 0 && z.Stat.NumChildren > 0 { // it has no line
			want[i].Stat = zkpaths.Stat{NumChildren: z.Stat.NumChildren}
		}
	}
	if !reflect.DeepEqual(want, got) {
		t.Error(cmp.Diff(want, got))
	}
}

func TestWriteLeavesSecretsOut(t *testing.T) {
	g := treetest.Healthy()
	for _, path := range []string{"/config/users/alice", "/config/brokers/11", "/delegation_token/tokens/a", "/kafka-acl/Topic/pay"} {
		g.Set(path, zkpaths.EncodeConfig(map[string]string{"ssl.key.password": "hunter2"}))
	}
	if got := text(t, g.Tree); strings.Contains(got, "hunter2") || !strings.Contains(got, `"left_out":["ssl.key.password"]`) {
		t.Error(got)
	}
}

func TestSaveInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // noticed after the first line is written
	const earlier = `{"snapshot":1}`
	old := file(t, earlier)
	for _, name := range []string{old, old + ".new"} {
		if err := snapshot.Save(ctx, name, treetest.Healthy().Tree, snapshot.Header{}); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v", err)
		}
	}
	left, _ := os.ReadDir(filepath.Dir(old))
	if kept, _ := os.ReadFile(old); len(left) != 1 || string(kept) != earlier {
		t.Errorf("the folder has %v, the old file %q", left, kept)
	}
}

// changing calls change before each read.
type changing struct {
	zkmeta.Source
	change func(path string)
}

func (c changing) Read(ctx context.Context, reads []zkpaths.Read) (nodes []zkpaths.Node, err error) {
	for one := range slices.Chunk(reads, 1) {
		c.change(one[0].Path)
		n, err := c.Source.Read(ctx, one)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, n...)
	}
	return nodes, nil
}

func TestSaveDuringChanges(t *testing.T) {
	g, payloads := treetest.Healthy(), [][]byte{[]byte("old"), []byte("a new value")}
	var writes []zkpaths.Write
	for i := range 10 {
		writes = append(writes, zkpaths.Write{Op: zkpaths.Set, Path: fmt.Sprint("/admin/n", i), Data: payloads[1]})
		g.Set(writes[i].Path, payloads[0])
	}
	ctx, options := t.Context(), zkstore.Options{Servers: []string{treetest.Serve(t, g.Tree)}, SessionTimeout: time.Minute}
	writer, err := zkstore.Dial(ctx, options, func(zkpaths.Notice) {})
	check(t, err)
	defer writer.Close(ctx)
	reader, err := zkstore.DialReader(ctx, options, func(zkpaths.Notice) {})
	check(t, err)
	defer reader.Close(ctx)
	check(t, reader.Sync(ctx))
	tree, h, err := snapshot.TakeLive(ctx, reader, changing{reader, func(path string) {
		if path == writes[5].Path {
			_, err := writer.Transact(ctx, writes)
			check(t, err)
		}
	}}, false)
	check(t, err)
	name := file(t, "")
	check(t, snapshot.Save(ctx, name, tree, h))
	tree, h = open(t, name) // fails if a path is there twice
	for i, w := range writes {
		z, _ := tree.Get(w.Path)
		version, zxid := i/5, snapshot.Hex(z.Stat.Mzxid)
		if int(z.Stat.Version) != version || !bytes.Equal(z.Data, payloads[version]) || zxid > h.Zxid[version] || version == 1 && zxid <= h.Zxid[0] {
			t.Errorf("%+v in a snapshot of the zxids %v", z, h.Zxid)
		}
	}
}

func TestStopped(t *testing.T) {
	g := treetest.Healthy()
	g.Set("/brokers/ids/14", []byte("a persistent registration"))
	g.Set("/config/changes/config_change_0000000041", nil)
	g.Set("/admin/zkcontroller_delete_replicas/pay", []byte("{}"))
	g.Put(zkmeta.Znode{Path: "/brokers/topics/log", Code: zkpaths.NoAuth})
	saved, _ := open(t, file(t, text(t, g.Tree)))
	tree, err := snapshot.Stopped(saved)
	check(t, err)
	next := 0
	tree.Walk(func(n zkserver.Saved) {
		if strings.HasPrefix(n.Path, "/brokers/ids/") || n.Path == "/controller" || n.Path == "/brokers/topics/log" || strings.Contains(n.Path, "delete_replicas") {
			t.Errorf("%s was loaded", n.Path)
		}
		if n.Path == "/config/changes" {
			next = int(n.Created)
		}
	})
	if next != 42 {
		t.Errorf("the next notification has the number %d, want 42", next)
	}
}

// BenchmarkOpen reads a file and decodes the cluster in it.
func BenchmarkOpen(b *testing.B) {
	for _, partitions := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			name := filepath.Join(b.TempDir(), "file")
			check(b, snapshot.Save(b.Context(), name, treetest.Large(20, partitions).Tree, snapshot.Header{}))
			b.ReportAllocs()
			for b.Loop() {
				tree, _ := open(b, name)
				_, err := zkmeta.Read(b.Context(), tree)
				check(b, err)
			}
		})
	}
}
