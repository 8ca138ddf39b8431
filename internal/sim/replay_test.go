package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// TestReplay records all controllers of a run with faults in one file, and replays it.
func TestReplay(t *testing.T) {
	n := max(1, *seeds/4)
	for seed := *firstSeed; seed < *firstSeed+n; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			c := newChaos(t, seed, optionsOf(seed))
			var file bytes.Buffer
			runs, events := 0, 0
			c.started = func(cand *Candidate) {
				runs++
				o, run := c.w.Options, fmt.Sprint(runs)
				o.ID, o.Now = cand.ID, c.w.ZK.Time
				c.must(json.NewEncoder(&file).Encode(eventlog.NewHeader(run, o)))
				eventlog.Capture(cand.Controller(), run, []int{eventlog.PlainRows, 2, 0}[seed%3], func(e *eventlog.Event) {
					events++
					c.must(e.Encode(func(line []byte) error { file.Write(line); return file.WriteByte('\n') }))
				})
			}
			c.startAll()
			c.storm()
			c.heal()
			var r eventlog.Replayer
			c.must(r.Read(t.Context(), "record", &file))
			if res := r.Result(); res.Exit != report.OK || res.Events != events || res.Writes == 0 || res.Requests == 0 {
				t.Errorf("%d of %d events were replayed", res.Events, events)
				c.must(res.Print(t.Output()))
			}
		})
	}
}
