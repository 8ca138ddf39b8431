package playback

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type (
	reads  = []record.RecordedRead
	writes = []record.RecordedWrite
)

const statePath = "/brokers/topics/t/partitions/0/state"

func at(millis int) time.Time { return time.UnixMilli(1e12 + int64(millis)).UTC() }

func lineOf(v any) string {
	line, _ := json.Marshal(v)
	return string(line) + "\n"
}

// eventLine returns an event that takes 10 ms. Epoch 0 is a standby's.
func eventLine(run string, epoch int32, millis int, r reads, w writes, d ...record.Decision) string {
	return lineOf(eventlog.Event{Run: run, Decisions: d, Record: record.Record{Seq: uint64(millis + 1), Time: at(millis), Micros: 10_000,
		Event: "Some", Active: epoch > 0, Epoch: epoch, Reads: r, Writes: w}})
}

func reportLine(millis, leader int, from, to string) string {
	return fmt.Sprintf(`{"time":%q,"event":"IsrChange","broker":%d,"topic":"t","partition":0,"from":[%s],"to":[%s],"cause":"","run":"b"}`+"\n",
		at(millis).Format(time.RFC3339Nano), leader, from, to)
}

func got(path, data string, version int32) record.RecordedRead {
	return record.RecordedRead{Op: "getData", Path: path, Code: codeOK, Data: &data, Version: version, Czxid: 7, Mtime: at(-5).UnixMilli()}
}

func listed(path string, names ...string) record.RecordedRead {
	return record.RecordedRead{Op: "getChildren", Path: path, Code: codeOK, Children: names}
}

func set(path, data string, version int32) record.RecordedWrite {
	return record.RecordedWrite{Op: "set", Path: path, Code: codeOK, Data: &data, Version: version}
}

func state(leader int, isr string) string {
	return fmt.Sprintf(`{"version":1,"leader":%d,"leader_epoch":0,"controller_epoch":1,"isr":[%s]}`, leader, isr)
}

// failover is the line in which 1 becomes controller, of brokers 1 and 2 and t-0.
func failover() string {
	const broker = `{"version":1,"host":"h","port":1}`
	return eventLine("a", 2, 0, reads{listed(zkpaths.BrokerIDs, "1", "2"), got("/brokers/ids/1", broker, 0), got("/brokers/ids/2", broker, 0),
		listed(zkpaths.BrokerTopics, "t"), got("/brokers/topics/t", `{"version":1,"partitions":{"0":[1,2]}}`, 0), got(statePath, state(1, "1,2"), 3)},
		writes{{Op: "create-ephemeral", Path: zkpaths.Controller, Code: codeOK, Data: new(`{"version":1,"brokerid":1}`)}, set(zkpaths.ControllerEpoch, "2", 2)})
}

func TestWhatCounts(t *testing.T) {
	const head, same = "controller 1 epoch 2 brokers 1 2\nt-0 [1 2] ", "leader 1 isr [1 2] v3"
	gone := reads{{Op: "exists", Path: zkpaths.Controller, Code: codeNoNode}}
	refused := set(statePath, state(2, "2"), 0)
	refused.Code = "unknown"
	grant := record.Decision{Topic: "t", Cause: "alter-partition"}
	grant.After.ISR = append(grant.After.ISR, 1)
	for name, c := range map[string]struct{ lines, want string }{
		"a leader's report":              {reportLine(50, 1, "2,1", "1"), head + "leader 1 isr [1] v4"},
		"a report of another leader":     {reportLine(50, 2, "1,2", "2"), head + same},
		"a report from another ISR":      {reportLine(50, 1, "1,2,3", "1"), head + same},
		"a stale read":                   {eventLine("a", 2, 50, reads{got(statePath, state(2, "2"), 2)}, nil), head + same},
		"a stale read of a standby":      {eventLine("s", 0, 50, reads{got(zkpaths.ControllerEpoch, "1", 1)}, nil), head + same},
		"a standby during the election":  {eventLine("s", 0, 5, gone, nil), head + same},
		"a standby after the controller": {eventLine("s", 0, 50, gone, nil), "no controller epoch 2 brokers 1 2\nt-0 [1 2] " + same},
		"a fenced controller":            {eventLine("old", 1, 5, reads{listed(zkpaths.BrokerIDs, "2")}, writes{refused}), head + same},
		"a listing":                      {eventLine("a", 2, 50, reads{listed(zkpaths.BrokerIDs, "1"), listed(zkpaths.BrokerTopics)}, nil), "controller 1 epoch 2 brokers 1"},
		"paths that are none":            {eventLine("a", 2, 50, reads{got("", "", 0), got("x", "", 0), listed("/", "", ".."), listed("/x", "..")}, writes{set("//", "", 0)}), head + same},
		"lines out of order": {eventLine("a", 2, 70, nil, writes{set(statePath, state(2, "2"), 5)}) + eventLine("a", 2, 50, nil, writes{set(statePath, state(1, "1"), 4)}),
			head + "leader 2 isr [2] v5"},
		"a late report of what was undone": {eventLine("a", 2, 50, nil, writes{set(statePath, state(1, "1"), 4)}, grant) +
			eventLine("a", 2, 70, nil, writes{set(statePath, state(1, "1,2"), 5)}) + reportLine(90, 1, "1,2", "1"), head + "leader 1 isr [1 2] v5"},
		"a new cluster in the same file": {eventLine("n", 1, 50, reads{listed(zkpaths.BrokerIDs), listed(zkpaths.BrokerTopics)},
			writes{set(zkpaths.ControllerEpoch, "1", 1)}), "controller 1 epoch 1 brokers"},
	} {
		r := open(t, fileOf(t, failover()+c.lines))
		if got := mapAt(t, r, never); got != c.want || mapAt(t, r, 1) != head+same || len(r.Notes()) > 0 {
			t.Errorf("%s: notes %q, first\n%s\nthen\n%s\nwant\n%s", name, r.Notes(), mapAt(t, r, 1), got, c.want)
		}
		if c.want == head+same && len(r.Steps()) != 1 {
			t.Errorf("%s: steps %v", name, r.Steps())
		}
	}
}

func TestTreeHasNoSecretsAndSilenceIsNotAbsence(t *testing.T) {
	r := open(t, fileOf(t, failover()+eventLine("a", 2, 50, reads{got("/config/users/ann", "hidden", 0),
		got("/config/brokers/1", `{"version":1,"config":{"ssl.key.password":"hidden","log.retention.ms":"4711"}}`, 0)}, nil)))
	must(t, r.Look(t.Context(), never, func(c *zkmeta.Cluster, tree zkmeta.Source) {
		nodes, err := tree.Read(t.Context(), []zkpaths.Read{{Path: "/config/users/ann"}, {Path: "/config/brokers/1"}, {Op: zkpaths.GetChildren, Path: "/"}})
		must(t, err)
		if text := string(nodes[0].Data) + string(nodes[1].Data); strings.Contains(text, "hidden") || !strings.Contains(text, "4711") {
			t.Error(text)
		}
		if want := []string{"brokers", "config", "controller", "controller_epoch"}; !slices.Equal(nodes[2].Children, want) {
			t.Errorf("the root has %v", nodes[2].Children)
		}
		if c.ClusterID.Status != zkmeta.Unread || c.Topics[0].Config.Status != zkmeta.Unread {
			t.Errorf("cluster id %v, configuration %v", c.ClusterID.Status, c.Topics[0].Config.Status)
		}
	}))
}

func TestOnlyLeadersReports(t *testing.T) {
	r := open(t, fileOf(t, reportLine(0, 1, "1,2", "1")+reportLine(9, 1, "1", "1,3")))
	for seq, isr := range []string{"1 2", "1", "1 3"} {
		if got, want := mapAt(t, r, uint64(seq)), "no controller epoch 0 brokers 1 2 3\nt-0 [1 2 3] leader 1 isr ["+isr+"] v-1"; got != want {
			t.Errorf("after %d:\n%s\nwant\n%s", seq, got, want)
		}
	}
	wantNote(t, r.Notes(), "taken as registered until the event log shows otherwise: 1, 2, 3.")
	wantNote(t, r.Notes(), "may be missing: t.")
}

// A damaged last line, in a file of form 1.
func TestDamageCostsOnlyItsLine(t *testing.T) {
	whole := contentOf(t, filepath.Join("..", "timeline", "testdata", "form1.jsonl"))
	lines := slices.Collect(strings.Lines(whole))
	const before = "controller 1000 epoch 1 brokers 1 2 3\norders-0 [1 2] leader 1 isr [1 2] v0\norders-1 [3 1] leader 3 isr [1 3] v0\norders-2 [2 3] leader 2 isr [2 3] v0"
	const after = "controller 1000 epoch 1 brokers 1 3\norders-0 [1 2] leader 1 isr [1] v1\norders-1 [3 1] leader 3 isr [1 3] v0\norders-2 [2 3] leader 3 isr [3] v1"
	head, tail := strings.Join(lines[:12], ""), strings.Join(lines[12:], "")
	for name, c := range map[string]struct {
		content, note, end string
		steps              int
	}{
		"whole":        {whole, "", after, 3},
		"CRLF and BOM": {"\ufeff" + strings.ReplaceAll(whole, "\n", "\r\n"), "", after, 3},
		"cut off":      {head + tail[:200], "events.jsonl:13: the line is cut off", before, 2},
		"garbage":      {head + "\x00\xff}{\n" + tail, "events.jsonl:13: ", after, 3},
		"much garbage": {head + strings.Repeat("?\n", 50) + tail, "not listed here: 40", after, 3},
		"gap":          {head + `{"gap":2}` + "\n" + tail, "a gap of 2 events", after, 3},
	} {
		r := open(t, fileOf(t, c.content))
		if wantNote(t, r.Notes(), c.note); c.note == "" && len(r.Notes()) > 0 {
			t.Errorf("%s: notes %q", name, r.Notes())
		}
		if steps := r.Steps(); len(steps) != c.steps || mapAt(t, r, steps[1].Seq) != before || mapAt(t, r, steps[len(steps)-1].Seq) != c.end {
			t.Errorf("%s: steps %v, in the end\n%s", name, steps, mapAt(t, r, never))
		}
	}
}

func TestUnusableFiles(t *testing.T) {
	for want, name := range map[string]string{"no events": fileOf(t, ""), "not an event log": fileOf(t, "hello\n"),
		"is a directory": t.TempDir(), "give a file": filepath.Join(t.TempDir(), "none")} {
		if _, err := Open(t.Context(), []string{name}); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), name) {
			t.Errorf("want %q, got %v", want, err)
		}
		f, err := OpenFollower(t.Context(), []string{name}, timeline.NewRing())
		if (err == nil) != (want == "no events") {
			t.Errorf("following, %s: %v", want, err)
		}
		if err == nil {
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			must(t, f.Run(ended))
		}
	}
}

func TestFileGivenTwiceAndEventsWithoutEffect(t *testing.T) {
	name := fileOf(t, failover()+reportLine(50, 1, "1,2", "1"))
	if last, _ := open(t, name, name).Events().Extent(); last != 2 {
		t.Errorf("%d events", last)
	}
	if steps := open(t, fileOf(t, eventLine("s", 0, 0, nil, nil))).Steps(); !slices.Equal(steps, []Step{{1, at(0)}}) {
		t.Errorf("steps %v", steps)
	}
}

func TestFollower(t *testing.T) {
	name, ring := fileOf(t, reportLine(20, 1, "1", "1,2")+reportLine(10, 1, "1,2", "1")), timeline.NewRing()
	f, err := OpenFollower(t.Context(), []string{name}, ring)
	must(t, err)
	grown, ended := ring.Grown(), make(chan error)
	ctx, cancel := context.WithCancel(t.Context())
	go func() { ended <- f.Run(ctx) }()
	out, err := os.OpenFile(name, os.O_APPEND|os.O_WRONLY, 0)
	must(t, err)
	defer out.Close()
	_, err = out.WriteString("?\n" + reportLine(30, 1, "1,2", "1") + `{"seq":`)
	must(t, err)
	<-grown
	if wantNote(t, f.Notes(), ":3: "); len(f.Notes()) != 1 {
		t.Errorf("a line that is being written is no damage: %q", f.Notes())
	}
	cancel()
	must(t, <-ended)
	var times []time.Time
	for k := range ring.Back(never) {
		times = append(times, k.Event().Time)
	}
	if !slices.Equal(times, []time.Time{at(30), at(20), at(10)}) {
		t.Errorf("events at %v", times)
	}
}

func TestProposalsAndNotesAreEventsButNoSteps(t *testing.T) {
	note := func(sentence string) string {
		return lineOf(eventlog.Note{Time: at(20), Event: timeline.FaultEvent, Sentence: sentence, Run: "b"})
	}
	proposal := lineOf(eventlog.ISRChange{Time: at(20), Event: eventlog.ProposalEvent, Topic: "t", Run: "b", Proposal: &eventlog.Proposal{Result: "refused"}})
	path := filepath.Join(t.TempDir(), "events")
	if err := os.WriteFile(path, []byte(eventLine("a", 1, 0, nil, nil)+note("one")+note("another")+proposal), 0o600); err != nil {
		t.Fatal(err)
	}
	r, err := Open(t.Context(), []string{path, path})
	if err != nil {
		t.Fatal(err)
	}
	if last, _ := r.Events().Extent(); last != 4 || len(r.Steps()) != 1 {
		t.Errorf("%d events, steps: %v", last, r.Steps())
	}
}
