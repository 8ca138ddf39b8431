package cluster

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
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
		t.Errorf("the replay ends with %s", res.Exit)
		_ = res.Print(t.Output())
	}
	return r.Result()
}

var idleEvent = events.Inspect{Look: func() {}}

func TestRecordFileOnDisk(t *testing.T) {
	// What the kernel has survives a kill.
	t.Run("after a kill", func(t *testing.T) {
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
}

func TestRecordFileRotatesWithTwoWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 32 << 10
		path := filepath.Join(t.TempDir(), "events")
		var rigs [2]*recordRig
		for i := range rigs {
			rigs[i] = newRecordRigOn(t, sim.NewStore(sim.NewZooKeeper(), func(zkpaths.Notice) {}), path, limit)
			defer rigs[i].file.close()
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
		if _, err := openRecorder(t.TempDir(), limit, logging.OrDiscard(nil)); err == nil || !strings.Contains(err.Error(), "regular") {
			t.Errorf("not a regular file: %v", err)
		}
	})
}
