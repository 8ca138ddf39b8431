package eventlog_test

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func unzipped(t *testing.T, path string) string {
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()
	log, err := gzip.NewReader(file)
	must(t, err)
	text, err := io.ReadAll(log)
	must(t, err)
	return string(text)
}

// Each stored log decodes whole. Its replay goes on while this controller acts alike, and never reports a difference.
func TestStoredLogs(t *testing.T) {
	paths, err := filepath.Glob("testdata/revision*.jsonl.gz")
	must(t, err)
	if len(paths) != eventlog.Revision {
		t.Errorf("want one log for each of %d revisions, got %v", eventlog.Revision, paths)
	}
	paths = append(paths, "testdata/packed.jsonl.gz") // of revision 1, and the only one with packed rows
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			log := unzipped(t, path)
			decoded := 0
			for entries := eventlog.NewReader(strings.NewReader(log)); ; decoded++ {
				e, err := entries.Next()
				if errors.Is(err, io.EOF) {
					break
				}
				must(t, err)
				if e.Header == nil && e.Event == nil {
					t.Errorf("line %d is neither a header nor an event: %s", e.Line, e.Warning)
				}
			}
			if lines := strings.Count(log, "\n"); decoded != lines {
				t.Errorf("%d of %d lines were decoded", decoded, lines)
			}

			var r eventlog.Replayer
			must(t, r.Read(t.Context(), path, strings.NewReader(log)))
			res := r.Result()
			if res.Exit != report.OK && res.Exit != report.Incomplete {
				t.Errorf("exit %q, difference %+v", res.Exit, res.Difference)
			}
			if name := filepath.Base(path); slices.Contains([]string{"revision10.jsonl.gz", "revision11.jsonl.gz", "revision12.jsonl.gz"}, name) && res.Exit != report.OK {
				t.Error("the log of one of the last releases does not replay to its end")
			}
			for _, run := range res.Runs {
				if run.Missing != "" && !strings.Contains(run.Missing, "replay with the program that wrote the log") {
					t.Errorf("run %s stops for another reason: %s", run.Run, run.Missing)
				}
			}
		})
	}
}

func TestOldNotificationsTakeNoRoom(t *testing.T) {
	for _, plainRows := range []int{eventlog.PlainRows, 1} {
		record := func(count int) (file string, names []string) {
			nodes := map[string]string{}
			for i := range count {
				names = append(names, fmt.Sprintf("config_change_%010d", i))
				nodes[zkpaths.ConfigChangePath(names[i])] = ""
			}
			return recordIncident(t, plainRows, nodes), names
		}
		short, _ := record(300)
		long, names := record(3000)
		if more := len(long) - len(short); more > 1000 {
			t.Errorf("2,700 more notifications take %d bytes", more)
		}
		expect(t, long, 0, "\nsame")
		var listed []string
		for _, e := range eventsOf(t, long) {
			for _, r := range e.Reads {
				if r.Path == zkpaths.ConfigChanges && r.Op == "getChildren" {
					listed = r.Children
				}
			}
		}
		if !slices.Equal(listed, names) {
			t.Errorf("the log has %d names, which are not those listed", len(listed))
		}
	}
}

// TestEveryEditedWriteDiffers edits every write of a broker's shutdown and failure, in each way.
func TestEveryEditedWriteDiffers(t *testing.T) {
	edits := map[string]func(e *eventlog.Event, call *eventlog.Call, i int){
		"payload": func(e *eventlog.Event, _ *eventlog.Call, i int) { e.Writes[i].Data = new("{}") },
		"version": func(e *eventlog.Event, _ *eventlog.Call, i int) { e.Writes[i].Expect++ },
		"path":    func(e *eventlog.Event, _ *eventlog.Call, i int) { e.Writes[i].Path += "x" },
		"fence":   func(_ *eventlog.Event, call *eventlog.Call, _ int) { call.Fence++ },
		"op":      func(_ *eventlog.Event, call *eventlog.Call, _ int) { call.Op = "transact" },
		"error":   func(_ *eventlog.Event, call *eventlog.Call, _ int) { call.Error = "lost" },
		"request": func(e *eventlog.Event, _ *eventlog.Call, i int) { e.Requests[i%len(e.Requests)].Hash = "0" },
		"a write less": func(e *eventlog.Event, call *eventlog.Call, i int) {
			e.Writes = slices.Delete(e.Writes, i, i+1)
			call.Rows--
		},
		"a write more": func(e *eventlog.Event, call *eventlog.Call, i int) {
			e.Writes = slices.Insert(e.Writes, i, e.Writes[i])
			call.Rows++
		},
	}
	var before strings.Builder
	edited := 0
	for line := range strings.Lines(unzipped(t, fmt.Sprintf("testdata/revision%d.jsonl.gz", eventlog.Revision))) {
		if !strings.Contains(line, `"run":"3.9-IV0/101"`) {
			continue
		}
		decode := func() (e eventlog.Event) {
			must(t, json.Unmarshal([]byte(line), &e))
			return e
		}
		if e := decode(); e.Event == "BrokerChange" || e.Event == "ControlledShutdown" {
			var callOf []int // for each write
			for n, call := range e.Calls {
				if call.Op == "write" {
					callOf = append(callOf, slices.Repeat([]int{n}, call.Rows)...)
				}
			}
			for i, n := range callOf {
				for _, name := range slices.Sorted(maps.Keys(edits)) {
					e := decode()
					edits[name](&e, &e.Calls[n], i)
					text, err := json.Marshal(&e)
					must(t, err)
					var r eventlog.Replayer
					must(t, r.Read(t.Context(), "f", strings.NewReader(fmt.Sprintf("%s%s\n", &before, text))))
					if res := r.Result(); res.Exit != report.Findings || res.Difference.Seq != e.Seq || strings.HasPrefix(res.Difference.Replayed, "panic") {
						t.Errorf("event %d, write %d, %s: %+v", e.Seq, i+1, name, res.Difference)
					}
					edited++
				}
			}
		}
		before.WriteString(line)
	}
	if edited == 0 {
		t.Error("no event was edited")
	}
}
