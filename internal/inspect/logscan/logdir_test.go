package logscan

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/base/filelock"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
)

func TestSeveralDirectories(t *testing.T) {
	const id = "Rj8qQd1TQm6Z0cX2yWvBfA"
	a := files{file(0, "log"): batch(0, 1, "a") + batch(1, 2, "b"), "t-0/partition.metadata": "version: 0\ntopic_id: " + id,
		"t-0/leader-epoch-checkpoint": "0\n2\n1 0\n2 1\n", "cleaner-offset-checkpoint": checkpoint(1), commitlog.RecoveryPointFile: checkpoint(2),
		commitlog.HighWatermarkFile: checkpoint(1), "gone-1-3.0a1b-delete/x": "", "lost+found/x": "", "t-01/x": ""}.write(t, t.TempDir())
	b := files{"a-1.b-delete-7/x": "", "t-0.0a1b-future/x": "", "u-0.0a1b-stray/00000000000000000000.log": "x"}.write(t, t.TempDir())
	var progress []string
	s, err := Read(t.Context(), []string{a, b}, Options{Progress: func(_ string, done, total int) { progress = append(progress, fmt.Sprint(done, "/", total)) }})
	must(t, err)
	want := &Scan{Version: 1, Revision: 3, LastActive: s.LastActive, Taken: s.Taken, Host: s.Host, Broker: 1, ClusterID: "c", LogDirs: s.LogDirs, MaxProducerID: -1,
		Replicas: []Replica{{Topic: "a-1.b-delete", Partition: 7, LastEpoch: -1, LogDir: 1, Modified: s.Replicas[0].Modified},
			{Topic: "t", TopicID: id, End: 2, LastEpoch: 2, Epochs: []Epoch{{1, 0}, {2, 1}}, FirstTime: 1000, LastTime: 1001, Compacted: true,
				Cleaned: 1, SparedBatches: []Batch{identify(batch(0, 1, "a"))}, Modified: s.Replicas[1].Modified, Bytes: 138, HighWatermark: 1, LastBatches: []Batch{identify(batch(1, 2, "b"))}}},
		SetAside: []Folder{{"gone-1-3.0a1b-delete", Deleted, "gone-1", 0, false}, {"lost+found", Foreign, "", 0, false}, {"t-01", Foreign, "", 0, false},
			{"t-0.0a1b-future", Future, "t", 1, false}, {"u-0.0a1b-stray", Stray, "u", 1, true}}}
	if diff := cmp.Diff(want, s); diff != "" || len(s.LogDirs) != 2 || progress[len(progress)-1] != "3/4" {
		t.Error(diff, s.LogDirs, progress)
	}
}

func TestUnknownFiles(t *testing.T) {
	known := files{file(0, "log.deleted"): "x", file(0, "txnindex.cleaned"): "x", "t-0/leader-epoch-checkpoint.tmp": "x", "t-0/.DS_Store": "x", "t-0/empty": "",
		"README": "x", "broker-1.json": "x", commitlog.HighWatermarkFile + ".tmp": "x", "__cluster_metadata-0/quorum-state": "x",
		"remote-log-index-cache/1_a.index": "x", "empty.bak/00000000000000000000.log": ""}
	dir := known.write(t, t.TempDir())
	files{file(0, "tierstate"): "x", file(7, "tierstate"): "x", "t-0/old/x": "", "tier-offset-checkpoint": "x", "saved/t-0/00000000000000000000.log": "x"}.write(t, dir)
	s, err := Read(t.Context(), []string{dir}, Options{})
	must(t, err)
	want := []Unknown{{"*.tierstate", filepath.Join(dir, file(0, "tierstate")), 2}, {"old", filepath.Join(dir, "t-0/old"), 1},
		{"tier-offset-checkpoint", filepath.Join(dir, "tier-offset-checkpoint"), 1}}
	if diff := cmp.Diff(want, s.Unknown); diff != "" {
		t.Error(diff)
	}
	for _, f := range s.SetAside {
		if f.HasRecords != (f.Name == "saved") {
			t.Errorf("%+v", f)
		}
	}
}

func TestRefusedDirectories(t *testing.T) {
	first := files{"t-0/x": ""}.write(t, t.TempDir())
	link := filepath.Join(t.TempDir(), "link")
	must(t, os.Symlink(first, link))
	with := func(name, content string) string { return files{name: content}.write(t, t.TempDir()) }
	for want, second := range map[string]string{
		"is named twice":                   link,
		"has no meta.properties":           t.TempDir(),
		"no such file or directory":        filepath.Join(first, "typo"),
		"has no broker.id":                 with("meta.properties", "version=0\n"),
		"version=1":                        with("meta.properties", "version=1\nnode.id=1\n"),
		"make one scan for each broker":    with("meta.properties", "version=0\nbroker.id=2\n"),
		"belongs to cluster d":             with("meta.properties", "version=0\nbroker.id=1\ncluster.id=d\n"),
		"both have a folder t-0":           with("t-0/x", ""),
		"checkpoint: is a directory":       with(commitlog.RecoveryPointFile+"/x", ""),
		"partition.metadata: is a directo": with("u-0/partition.metadata/x", ""),
	} {
		if _, err := Read(t.Context(), []string{first, second}, Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q: %v", want, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Read(ctx, []string{first}, Options{}); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled: %v", err)
	}
}

func TestLock(t *testing.T) {
	if !filelock.Supported {
		t.Skip("this system has no file locks")
	}
	dirs := []string{files{}.write(t, t.TempDir()), files{".lock": ""}.write(t, t.TempDir())}
	broker, err := os.OpenFile(filepath.Join(dirs[1], ".lock"), os.O_RDWR, 0)
	must(t, err)
	defer filelock.Close(broker)
	_, err = Read(t.Context(), dirs, Options{Progress: func(string, int, int) {
		if err := filelock.TryLock(broker); !errors.Is(err, filelock.ErrHeld) {
			t.Errorf("a broker could start during the scan: %v", err)
		}
	}})
	must(t, err)
	must(t, filelock.TryLock(broker))
	if _, err := Read(t.Context(), dirs, Options{}); !errors.Is(err, ErrRunning) || !strings.Contains(err.Error(), dirs[1]) {
		t.Errorf("under a running broker: %v", err)
	}
}

// A broker would change each of these files.
func TestChangesNothing(t *testing.T) {
	dir := files{".lock": "", file(0, "log.swap"): batch(0, 1, "a"), file(1, "log"): batch(1, 1, "b") + "torn", file(1, "index"): "stale index",
		file(1, "log.cleaned"): "x", file(9, "snapshot"): "x", "t-0/leader-epoch-checkpoint": "0\n2\n1 0\n2 9\n", "u-0.0a-delete/x": ""}.write(t, t.TempDir())
	walk := func(do func(path string, info fs.FileInfo) error) {
		must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error { return errors.Join(err, do(path, info)) }))
	}
	state := func() (lines []string) {
		walk(func(path string, info fs.FileInfo) error {
			data, _ := os.ReadFile(path) // a folder has none
			lines = append(lines, fmt.Sprintf("%s %v %v %q", path, info.Mode(), info.ModTime(), data))
			return nil
		})
		return lines
	}
	defer walk(func(path string, _ fs.FileInfo) error { return os.Chmod(path, 0o755) })
	for _, mode := range []fs.FileMode{0o755, 0o555} {
		walk(func(path string, _ fs.FileInfo) error {
			return errors.Join(os.Chmod(path, mode), os.Chtimes(path, noon, noon))
		})
		before := state()
		for _, o := range []Options{{}, {Verify: true}} {
			if r := only(t, dir, o); r.End != 2 {
				t.Errorf("%+v", r)
			}
		}
		if diff := cmp.Diff(before, state()); diff != "" {
			t.Errorf("mode %v: %s", mode, diff)
		}
	}
}

func TestTimeOfTheRecoveryPoints(t *testing.T) {
	saved := func(f files, at time.Time) string {
		dir := f.write(t, t.TempDir())
		if _, ok := f[commitlog.RecoveryPointFile]; ok {
			must(t, os.Chtimes(filepath.Join(dir, commitlog.RecoveryPointFile), at, at))
		}
		return dir
	}
	first := saved(files{"a-0/x": "", commitlog.RecoveryPointFile: "0\n0\n"}, noon)
	for name, c := range map[string]struct {
		second files
		known  bool
	}{
		"the later of two":            {files{"t-0/x": "", commitlog.RecoveryPointFile: checkpoint(0)}, true},
		"no checkpoint":               {files{"t-0/x": ""}, false},
		"no replica":                  {files{commitlog.RecoveryPointFile: "0\n0\n"}, false},
		"a listed replica is missing": {files{"u-0/x": "", commitlog.RecoveryPointFile: checkpoint(0)}, false},
	} {
		dirs, want := []string{first, saved(c.second, noon.Add(time.Hour))}, int64(0)
		if c.known {
			want = noon.Add(time.Hour).UnixMilli()
		}
		s, err := Read(t.Context(), dirs, Options{})
		must(t, err)
		if s.RecoveryPointsSaved != want {
			t.Errorf("%s: got %d, want %d", name, s.RecoveryPointsSaved, want)
		}
	}
}
