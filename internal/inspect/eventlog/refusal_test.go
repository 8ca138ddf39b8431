package eventlog_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Only its error tells a write that ZooKeeper has refused from those that it has rolled back.
// The controller fails the topic of that write, and so must a replay.
func TestRefusedTopicInABatch(t *testing.T) {
	for _, tc := range []struct {
		step   sim.Step
		failed int // the index of the topic
	}{
		{sim.Step{Op: "create", Path: zkpaths.TopicPath("b")}, 1},
		{sim.Step{Op: "check", Path: zkpaths.ControllerEpoch}, 0},
	} {
		o := controller.Options{ID: 101, Version: kafka.V3_9IV0}
		w, err := sim.NewWorld(1, o)
		must(t, err)
		must(t, w.Start(1, nil))
		var file strings.Builder
		o.Now = w.ZK.Time
		must(t, json.NewEncoder(&file).Encode(eventlog.NewHeader("r", o)))
		c := w.Candidate(o.ID)
		eventlog.Capture(c.Controller(), "r", eventlog.PlainRows, func(e *eventlog.Event) {
			must(t, e.Encode(func(line []byte) error { _, err := fmt.Fprintf(&file, "%s\n", line); return err }))
		})
		c.Put(events.Startup{})
		must(t, w.Settle())

		var rows []events.NewTopicResult
		c.Store.Inject(sim.Fault{Op: tc.step.Op, Path: tc.step.Path, Code: zkpaths.Failed})
		c.Put(events.CreateTopics{
			Topics: []events.NewTopic{{Name: "a", Partitions: 1, ReplicationFactor: 1}, {Name: "b", Partitions: 1, ReplicationFactor: 1}},
			Reply:  func(r []events.NewTopicResult) { rows = r },
		})
		must(t, w.Settle())
		want := tc.step.String() + ": fault injected"
		if len(rows) != 2 || !strings.Contains(fmt.Sprint(rows[tc.failed].RowError), want) || rows[1-tc.failed].Error != kafka.NoError {
			t.Errorf("got %+v, want %q for topic %d alone", rows, want, tc.failed)
		}
		expect(t, file.String(), 0, "\nsame")
	}
}
