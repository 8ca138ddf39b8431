package snapshot_test

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

const navigatorExport = `[{"h":{"acl":[],"path":"/brokers","data":""},"t":[{"h":{"acl":[],"path":"/brokers/ids","data":""},
	"t":[{"h":{"acl":[],"path":"/brokers/ids/1","data":"e30="},"t":[]}]}]},{"h":{"acl":[],"path":"/controller_epoch","data":"NQ=="},"t":[]}]`

func compressed(s string) string {
	var out strings.Builder
	z := gzip.NewWriter(&out)
	io.WriteString(z, s)
	z.Close()
	return out.String()
}

func TestOpenEncodings(t *testing.T) {
	want := text(t, treetest.Healthy().Tree)
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(want)
	check(t, err)
	for name, content := range map[string]string{
		"BOM": "\ufeff" + want, "CRLF": strings.ReplaceAll(want, "\n", "\r\n"), "UTF-16": utf16, "gzip": compressed(want),
		"blank line": want + "\n", "unknown field": strings.ReplaceAll(want, `{"path"`, `{"new":1,"path"`),
	} {
		if tree, _ := open(t, file(t, content)); text(t, tree) != want {
			t.Errorf("%s: got\n%s", name, text(t, tree))
		}
	}
}

func TestOpenRefuses(t *testing.T) {
	const head = `{"snapshot":1,"nodes":2}` + "\n" + `{"path":"/a"}` + "\n"
	for _, c := range [][2]string{
		{"", ":1: the file is empty"},
		{"[zk: localhost] ls /", ":1: unknown format"},
		{"ZNode Details (count=5):", "SnapshotFormatter"},
		{"ZKLG", "name its folder"},
		{"ZKSN", "snapshot.ZXID"},
		{`{"version":1,"partitions":[]}`, ":1: the first line has no format version"},
		{head, ":2: the file ends after 1 znodes"},
		{head + `{"path":"/a"}`, ":3: /a is already on line 2"},
		{head + `{"path":"` + strings.Repeat("/a", 1001) + `"}`, "is nested more than 1000 deep"},
		{head + `{"path":"b"}`, `:3: "b" is not a znode path`},
		{head + `{"path":"/b","version":"1"}`, `:3: the field "version" cannot be a JSON string`},
		{head + `{"path":"/b","left_out":["a",1]}`, `:3: the field "left_out" cannot be a JSON number`},
		{head + `{“path”:"/b"}`, `:3: not valid JSON: invalid character '“' at byte 2`},
		{head + `{"path":"/b","czxid":"12"}`, `:3: a zxid`},
		{head + `{"path":"/b","text":"","json":{}}`, ":3: the znode has more than one"},
		{`{"/a":{"content":"!"}}`, "zk-shell copy: illegal base64"},
		{navigatorExport[:90], "ZooNavigator export: not valid JSON"},
	} {
		if tree, _, err := snapshot.Open(file(t, c[0])); tree != nil || err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%q: got %v, want %s", c[0], err, c[1])
		}
	}
	for _, whole := range []string{head + `{"path":"/b"}`, compressed(head + `{"path":"/b"}`)} {
		for n := range len(whole) + 1 {
			if _, _, err := snapshot.Read("f", strings.NewReader(whole[:n])); (err == nil) != (n == len(whole)) {
				t.Errorf("%d of %d bytes: %v", n, len(whole), err)
			}
		}
	}
}

// Both files were taken from one cluster. zk-shell copied it to /kafka.
func TestOpenZKShell(t *testing.T) {
	ours, _ := open(t, "testdata/small.jsonl")
	theirs, h := open(t, "testdata/zk-shell-1.3.4.json.gz")
	if got := diff(t, ours, theirs, true); got != "controller  gone\nbroker 1  gone\nbroker 2  gone\n" || h.Chroot != "/kafka" || len(h.Warnings) != 1 {
		t.Errorf("%+v\n%s", h, got)
	}
	if m, err := snapshot.MembersOf(t.Context(), theirs); err != nil || len(m.Up) != 2 {
		t.Errorf("%+v, %v", m, err)
	}
}

func TestOpenZooNavigator(t *testing.T) {
	tree, _ := open(t, file(t, compressed(navigatorExport)))
	tree, _ = open(t, file(t, text(t, tree)))
	broker, _ := tree.Get("/brokers/ids/1")
	epoch, _ := tree.Get("/controller_epoch")
	served, err := snapshot.ToServer(tree)
	check(t, err)
	if !tree.NoStats || string(broker.Data) != "{}" || string(epoch.Data) != "5" || served.EphemeralCount() != 1 {
		t.Error(text(t, tree))
	}
}

func TestOpenFolder(t *testing.T) {
	tree, dir := treetest.Below("/a", treetest.New().Tree), t.TempDir()
	for z := range treetest.Below("/b/c", treetest.Healthy().Tree).Below("/") {
		tree.Put(z)
	}
	check(t, snapshot.Load(dir, tree))
	for name, want := range map[string]string{dir: "several clusters (/a, /b/c)", dir + "#/x": "no znode /x", t.TempDir(): "no ZooKeeper snapshot", dir + ",missing": "missing"} {
		if _, _, err := snapshot.Open(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", name, err, want)
		}
	}
	files, _ := filepath.Glob(dir + "/version-2/snapshot.*")
	data, err := os.ReadFile(files[0])
	check(t, err)
	gz := filepath.Join(t.TempDir(), filepath.Base(files[0])+".gz")
	check(t, os.WriteFile(gz, []byte(compressed(string(data))), 0o600))
	for _, name := range []string{dir, dir + "/version-2", files[0], gz, dir + "," + t.TempDir()} {
		got, h := open(t, name+"#/b/c")
		if snapshot.Describe(got) != "0 brokers and 2 topics" || len(h.Warnings) != 1 || !strings.Contains(h.Warnings[0], "no transaction log") {
			t.Errorf("%s: %s, %+v", name, snapshot.Describe(got), h)
		}
	}
}

// Whatever can be read can be compared, and saved without further loss.
func FuzzRead(f *testing.F) {
	g := treetest.Healthy().Tree
	for _, seed := range []string{text(f, g), compressed(text(f, g)), navigatorExport, `{"/a":{"content":"/w==","acls":[]},"/b":{"content":null}}`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for line := range bytes.SplitSeq(data, []byte("\n")) {
			expectSameDecoding(t, line)
		}
		tree, _, err := snapshot.Read("f", bytes.NewReader(data))
		if err != nil {
			return
		}
		_, _ = snapshot.ToServer(tree) // it may refuse, but not panic
		check(t, snapshot.PrintDiff(io.Discard, snapshot.Diff(g, tree, true)))
		again, _, err := snapshot.Read("f", strings.NewReader(text(t, tree)))
		check(t, err)
		for z := range tree.Below("/") {
			want, _ := zkmeta.Redact(z.Path, z.Data)
			if got, ok := again.Get(z.Path); !ok || !bytes.Equal(got.Data, want) || got.Stat.Version != z.Stat.Version {
				t.Errorf("%+v became %+v", z, got)
			}
		}
	})
}

func expectSameDecoding(t *testing.T, line []byte) (common bool) {
	got, common := snapshot.DecodeCommonLine(line)
	if !common {
		return false
	}
	if want, err := snapshot.DecodeLine(line); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%q: got %+v, want %+v, %v", line, got, want, err)
	}
	return true
}

func TestCommonLine(t *testing.T) {
	const line = `{"path":"/a/b","czxid":"0x1e","mzxid":"0x2f","version":2147483647,"mtime":17,"json":{"a": [1]}}`
	if !expectSameDecoding(t, []byte(line)) {
		t.Fatal("the line takes the slow path")
	}
	for i := range len(line) {
		expectSameDecoding(t, []byte(line[:i]))
		for c := range 256 {
			changed := []byte(line)
			changed[i] = byte(c)
			expectSameDecoding(t, changed)
		}
	}
}
