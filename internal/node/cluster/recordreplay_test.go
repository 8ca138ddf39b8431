package cluster

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/sim"
)

// replays checks that a controller does again what the files hold.
func replays(t testing.TB, paths ...string) eventlog.Result {
	t.Helper()
	var r eventlog.Replayer
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err = errors.Join(err, r.Read(context.Background(), path, bytes.NewReader(data))); err != nil {
			t.Fatal(err)
		}
	}
	if res := r.Result(); res.Exit != report.OK {
		t.Errorf("T-006: the replay ends with %s", res.Exit)
		_ = res.Print(t.Output())
	}
	return r.Result()
}

var idleEvent = events.Inspect{Look: func() {}}

func TestRecordFileOnDisk(t *testing.T) {
	// What the kernel has survives a kill.
	t.Run("T-011", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "events")
			r := newRecordRig(t, recordTree(t, 100, 1), path)
			defer r.file.close()
			r.handle(t, events.Startup{}, idleEvent)
			synctest.Wait() // no time passes, and the file stays open
			if n := replays(t, path).Events; n != 2 {
				t.Errorf("the file has %d of 2 events", n)
			}
		})
	})
	t.Run("T-012", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newRecordRig(t, sim.NewZooKeeper(), filepath.Join(t.TempDir(), "events"))
			defer r.file.close()
			disk, w := &poorDisk{ready: make(chan struct{})}, r.file.file
			log, logged := logtest.NewNullLogger()
			w.out.Close()
			w.out, w.log = disk, log
			start := time.Now()
			r.handle(t, events.Startup{}, idleEvent, idleEvent) // while the disk hangs
			close(disk.ready)
			synctest.Wait()
			disk.size = 1 << 20
			r.handle(t, idleEvent)
			synctest.Wait()
			want := regexp.MustCompile(`^{"record":2.*\n{"gap":3,.*\n{"seq":4,.*\n$`)
			if n := len(logged.AllEntries()); n != 1 || time.Since(start) != 0 || !want.Match(disk.data) {
				t.Errorf("%d errors logged, %v late, file:\n%s", n, time.Since(start), disk.data)
			}
		})
	})
}

func TestRecordFileRotatesWithTwoWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 32 << 10
		path := filepath.Join(t.TempDir(), "events")
		var rigs [2]*recordRig
		for i := range rigs {
			rigs[i] = newRecordRig(t, sim.NewZooKeeper(), path)
			defer rigs[i].file.close()
			rigs[i].file.file.out.(*rotatingFile).max = limit
		}
		handle := func(n int, ev events.Event) {
			for range n {
				rigs[0].handle(t, ev)
				rigs[1].handle(t, ev)
				synctest.Wait()
			}
		}
		handle(1, events.Startup{})
		handle(80, idleEvent)
		if n := replays(t, path+".1", path).Events; n != 162 {
			t.Errorf("the two files have %d of 162 events", n)
		}
		handle(300, idleEvent)
		old, _ := os.ReadFile(path + ".1")
		if n := bytes.Count(old, []byte(`{"record":2`)); len(old) < limit || len(old) > limit+1024 || n != 2 || bytes.Contains(old, []byte("Startup")) {
			t.Errorf("the previous file has %d bytes and %d headers", len(old), n)
		}
		if _, err := openRotating(t.TempDir(), limit); err == nil || !strings.Contains(err.Error(), "regular") {
			t.Errorf("not a regular file: %v", err)
		}
	})
}
