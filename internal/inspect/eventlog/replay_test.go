package eventlog_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// recordIncident records a controller that creates orders-0 on [2,3]. Broker 2 dies and returns without catching up; then 3
// dies, and 2 wins an unclean election. The tree starts with the given nodes, and other topics are asked for too.
func recordIncident(t *testing.T, plainRows int, nodes map[string]string, others ...events.NewTopic) string {
	o := controller.Options{ID: 1000, Version: kafka.V3_9IV0, UncleanElection: true}
	w, err := sim.NewWorld(1, o)
	must(t, err)
	for path, data := range nodes {
		must(t, w.ZK.Seed(zkserver.Saved{Path: path, Data: []byte(data)}))
	}
	var file strings.Builder
	o.Now = w.ZK.Time
	must(t, json.NewEncoder(&file).Encode(eventlog.NewHeader("r", o)))
	c := w.Candidate(o.ID)
	eventlog.Capture(c.Controller(), "r", plainRows, func(e *eventlog.Event) {
		must(t, e.Encode(func(line []byte) error {
			if len(line) >= 1<<20 {
				t.Errorf("a line has %d bytes", len(line))
			}
			file.Write(line)
			return file.WriteByte('\n')
		}))
	})
	for id := range kafka.BrokerID(3) {
		must(t, w.Start(id+1, nil))
	}
	c.Put(events.Startup{})
	c.Put(events.CreateTopics{Reply: func([]events.NewTopicResult) {},
		Topics: append(others, events.NewTopic{Name: "orders", Partitions: -1, ReplicationFactor: -1, Assignment: map[int32][]kafka.BrokerID{0: {2, 3}}})})
	must(t, w.Settle())
	// A log directory of broker 1 fails and recovers.
	spare := kafka.TopicPartition{Topic: "placed"}
	for _, errs := range []map[kafka.TopicPartition]kafka.ErrorCode{{spare: kafka.KafkaStorageError}, nil} {
		c.Put(events.LeaderAndISRResponse{Broker: 1, Errors: errs, Request: &control.LeaderAndISRRequest{Partitions: []*control.PartitionState{{TopicPartition: spare}}}})
	}
	must(t, w.Settle())
	w.Crash(2)
	must(t, w.Settle())
	must(t, w.Start(2, nil))
	must(t, w.Settle())
	w.Crash(3)
	must(t, w.Settle())
	return file.String()
}

func eventsOf(t *testing.T, file string) (all []*eventlog.Event) {
	r := eventlog.NewReader(strings.NewReader(file))
	for e, err := r.Next(); err == nil; e, err = r.Next() {
		if e.Warning != "" {
			t.Error(e.Warning)
		} else if e.Event != nil {
			all = append(all, e.Event)
		}
	}
	return all
}

// expect replays a file and checks the exit code and that the output matches a pattern.
func expect(t *testing.T, file string, code int, pattern string) {
	t.Helper()
	var r eventlog.Replayer
	var out strings.Builder
	must(t, r.Read(t.Context(), "f", strings.NewReader(file)))
	must(t, r.Result().Print(&out))
	if got := r.Result().Exit.Code(); got != code || !regexp.MustCompile("(?s)"+pattern).MatchString(out.String()) {
		t.Errorf("want exit %d and %s, got %d and\n%s", code, pattern, got, &out)
	}
	for line := range strings.SplitSeq(out.String(), "\n") {
		if len(line) > report.Width || strings.Contains(line, "\x1b") {
			t.Errorf("not fit for a terminal: %q", line)
		}
	}
}

func TestReplay(t *testing.T) {
	placed := events.NewTopic{Name: "placed", Partitions: 2, ReplicationFactor: 3}
	file := recordIncident(t, eventlog.PlainRows, nil, placed)
	all, lines := eventsOf(t, file), slices.Collect(strings.Lines(file))
	edit := func(pattern, with string) string { // the first match
		return regexp.MustCompile("^((?s).*?)"+pattern).ReplaceAllString(file, "${1}"+with)
	}
	var changes []string
	for _, e := range all {
		if e.Event == "BrokerChange" {
			changes = append(changes, fmt.Sprintf(`event r:%d, BrokerChange .*f:%d: .*LOGGED +REPLAYED`, e.Seq, e.Seq+1))
		}
	}
	released, err := os.ReadFile("testdata/form1.jsonl")
	must(t, err)
	same := fmt.Sprintf("\nsame: %d events", len(all))
	for _, tc := range []struct {
		name, file string
		code       int
		want       string
	}{
		{"same", file, 0, same},
		{"packed", recordIncident(t, 0, nil, placed), 0, same},
		{"another outcome", edit(`(orders/partitions/0/state","data":"[^}]*}","if_version":0,"code":)"ok","version":1`, `$2"bad-version","version":0`), 1, changes[0] + `.* \| `},
		// The replaying controller has another rule for elections than the recorded one had.
		{"another rule", edit(`"unclean":true`, `"unclean":false`), 1, changes[2] + `.*orders/partitions/0/state.*"leader":2[^\n]* \|`},
		{"form 1", string(released), 2, "form 1 lacks the options.*clock"},
		{"form 1, then 2", string(released) + file, 5, "form 1.*incomplete"},
		{"payload", edit(`\\"leader\\":2`, `\"leader\":\u001b`), 1, `r:2, CreateTopics.*\| .*"leader":2`},
		{"broker epoch", edit(`(ids/1".*?"czxid":)`, "${2}9"), 1, `r:1, .*request 1.*hash \w+ +\| `},
		{"fence", edit(`"fence":1`, `"fence":7`), 1, `fence 7 +\| write with fence 1`},
		{"epoch", edit(`"controller_epoch":1`, `"controller_epoch":7`), 1, `epoch: 7 +\| controller epoch: 1`},
		{"a call more", edit(`("calls":.*?)\]`, `$2,{"op":"read"}]`), 1, `r:1, `},
		{"clock", edit(`"clock"`, `"clock":[5000000,5000000,5000000],"x"`), 1, `/controller.*\|`},
		{"random number", edit(`"rand":\[`, `"rand":[9`), 1, "a random number"},
		{"topic id", edit(`"uuids"`, `"x"`), 1, "a random topic id"},
		{"code", edit(`"code":"ok"`, `"code":"fine"`), 2, `"fine"`},
		{"rows", edit(`"rows":`, `"rows":9999`), 2, "fewer reads"},
		{"negative rows", edit(`"calls":\[`, `"calls":[{"op":"read","rows":-1},`), 2, "negative"},
		{"type", edit(`"type":"CreateTopics"`, `"type":"X"`), 5, `stops after 1 event.*"X"`},
		{"later form", edit(`"record":2`, `"record":3`), 2, "form 3"},
		{"BOM and CRLF", "\ufeff" + strings.ReplaceAll(file, "\n", "\r\n"), 0, "^run r.*" + same},
		{"torn", file + `{"seq":9`, 0, "^warning: f:.*cut off.*" + same},
		{"gap", file + `{"gap":3,"run":"r"}`, 5, "3 events could not"},
		{"twice", file + file, 5, "event 1 is repeated"},
		{"no header", strings.Join(lines[1:], ""), 2, "header"},
		{"no beginning", lines[0] + lines[3], 2, "event 1 is missing"},
		{"no record", strings.Repeat("text\n", 20), 2, "and 12 more"},
	} {
		t.Run(tc.name, func(t *testing.T) { expect(t, tc.file, tc.code, tc.want) })
	}
	for content, want := range map[string]string{"\x1f\x8b\x08": "gunzip", `{"snapshot":1}`: "--snapshot"} {
		if err := new(eventlog.Replayer).Read(t.Context(), "f", strings.NewReader(content)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestDecisionsHaveReasons(t *testing.T) {
	var got, chosen []string
	for _, e := range eventsOf(t, recordIncident(t, eventlog.PlainRows, nil)) {
		for _, d := range e.Decisions {
			got = append(got, fmt.Sprintf("%v->%d %s, %s, %t: %s", d.Before.ISR, d.After.Leader, d.Cause, d.Rule, d.Unclean, d.Chosen))
			if slices.ContainsFunc(e.Transitions, func(tr record.Transition) bool { return tr.Chosen == d.Chosen && tr.Rule == d.Rule }) {
				chosen = append(chosen, d.Chosen)
			}
		}
	}
	want := []string{"[]->2 new, spec/controller.md §4.4, false: 2 live, in sync",
		"[2 3]->3 offline, spec/controller.md §4.7, false: 2 not live; 3 live, in sync",
		"[3]->2 offline, spec/controller.md §4.7, true: 2 live, not in sync; 3 not live"}
	if diff := cmp.Diff(want, got); diff != "" || len(chosen) != len(want) {
		t.Error(diff, chosen)
	}
}

func TestPackedRowsEqualPlainOnes(t *testing.T) {
	plain, packed := eventsOf(t, recordIncident(t, eventlog.PlainRows, nil)), eventsOf(t, recordIncident(t, 0, nil))
	notPacked := cmpopts.IgnoreFields(record.Decision{}, "Order")
	for i, e := range plain {
		for j, r := range e.Reads {
			if strings.HasSuffix(r.Path, "/state") {
				e.Reads[j].Czxid, e.Reads[j].Mzxid, e.Reads[j].Mtime = 0, 0, 0
			}
		}
		p := packed[i]
		if diff := cmp.Diff([]any{e.Reads, e.Writes, e.Decisions}, []any{p.Reads, p.Writes, p.Decisions}, cmpopts.EquateEmpty(), notPacked); diff != "" {
			t.Error(diff)
		}
	}
}

func TestLargeAndBinaryValues(t *testing.T) {
	noise := make([]byte, 900_000)
	rand.Read(noise)
	nodes := map[string]string{"/brokers/topics/a": "\xff\x00", "/brokers/topics/b": string(noise)}
	file := recordIncident(t, eventlog.PlainRows, nodes, events.NewTopic{Name: "c", Configs: map[string]string{"x": strings.Repeat("\x00", 200_000)}})
	expect(t, file, 0, "same")
	for _, r := range eventsOf(t, file)[0].Reads {
		if r.Data != nil && nodes[r.Path] == *r.Data {
			delete(nodes, r.Path)
		}
	}
	if len(nodes) > 0 {
		t.Errorf("%d payloads were changed", len(nodes))
	}
	head, _, _ := strings.Cut(file, `"more":true}`)
	expect(t, head+`"more":true}`, 2, "event 1 is cut off after part 1")
}

// Kafka ignores text after a payload, so its settings must also apply in the replay.
func TestRedactionKeepsSettings(t *testing.T) {
	config := `{"version":1,"config":{"ssl.key.password":"x","unclean.leader.election.enable":"false"}}}`
	expect(t, recordIncident(t, eventlog.PlainRows, map[string]string{"/config/brokers/<default>": config}), 0, "\nsame")
}

func TestSecretsAreLeftOut(t *testing.T) {
	const secret = "73737373737"
	for _, rows := range []int{eventlog.PlainRows, 2} {
		file := recordIncident(t, rows, map[string]string{
			"/config/brokers/<default>": `{"version":1,"config":{"ssl.key.password":"` + secret + `","unclean.leader.election.enable":"true"}}`,
			"/config/brokers/1000":      `{"version":1,"config":{"sasl.jaas.config":"` + secret,
			"/brokers/topics/a":         `{"version":1,"partitions":{"0":[2]}}`,
			"/config/topics/a":          `{"version":1,"config":{"a.secret":` + secret + `}}`,
		}, events.NewTopic{Name: "b", Configs: map[string]string{"b.password": secret}})
		expect(t, file, 0, "same")
		unpacked, err := json.Marshal(eventsOf(t, file))
		must(t, err)
		for text, want := range map[string]bool{secret: false, "ssl.key.password": true, "a.secret": true, "b.password": true} {
			if strings.Contains(string(unpacked), text) != want {
				t.Errorf("%d plain rows: %s is in the record: %t", rows, text, !want)
			}
		}
	}
}
