package cluster

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// recordedEvents returns the complete lines of a file that are events.
func recordedEvents(t testing.TB, path string) (all []eventlog.Event) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(data[:bytes.LastIndexByte(data, '\n')+1]) {
		var l eventlog.Event
		if err := json.Unmarshal(line, &l); err != nil || len(line) > 1<<20 {
			t.Fatalf("line of %d bytes: %v: %.200s", len(line), err, line)
		}
		if l.Seq > 0 {
			all = append(all, l)
		}
	}
	return all
}

func TestRecordFileLinksCausesAndEffects(t *testing.T) {
	w := overTheWire(t, kafka.V3_9IV0, 2, func(*BrokerOptions) {})
	missing := map[string]bool{"session started": true, "CreateTopics": true, "children/brokers/topics": true, "LeaderAndIsr": true, "UpdateMetadata": true}
	for deadline := time.Now().Add(time.Minute); len(missing) > 0; {
		if time.Now().After(deadline) {
			t.Fatalf("causes not recorded: %v", missing)
		}
		all := recordedEvents(t, w.record)
		for _, l := range all {
			c := l.Cause
			if c == nil || c.Process == "internal" && l.Event != "Inspect" || c.Request != "" && c.From == nil {
				t.Fatalf("%s has the cause %+v", l.Event, c)
			}
			delete(missing, c.Process+c.Request+c.Notice+c.Path+c.Answer)
			if c.Answer == "" {
				continue
			}
			asked := func(r controller.RecordedRequest) bool { return r.Kind == c.Answer && c.From == float64(r.To) }
			if about, _ := l.About.(map[string]any); about["Broker"] != c.From || !slices.ContainsFunc(all[c.ToSeq-1].Requests, asked) {
				t.Fatalf("answer %+v about %v to %+v", c, l.About, all[c.ToSeq-1])
			}
		}
	}
}

// recordRig is a recorded controller that the test steps. It is its own channels and timers.
type recordRig struct {
	*controller.Controller
	file  *recordFile
	queue *controller.Queue
	sent  []control.Addressed
	due   []events.Event
}

func (*recordRig) Add(kafka.Broker)      {}
func (*recordRig) Remove(kafka.BrokerID) {}
func (*recordRig) Clear()                {}
func (r *recordRig) Send(to kafka.BrokerID, q control.Request) {
	r.sent = append(r.sent, control.Addressed{To: to, Request: q})
}
func (r *recordRig) After(_ time.Duration, ev events.Event) func() {
	r.due = append(r.due, ev)
	return func() {}
}

func newRecordRig(t testing.TB, zk *sim.ZooKeeper, path string) *recordRig {
	return newRecordRigOn(t, sim.NewStore(zk, func(zkpaths.Notice) {}), path, 0)
}

func newRecordRigOn(t testing.TB, store controller.Store, path string, maxSize int64) *recordRig {
	t.Helper()
	file, err := openRecorder(path, maxSize, logging.OrDiscard(nil))
	if err != nil {
		t.Fatal(err)
	}
	r := &recordRig{file: file, queue: controller.NewQueue(nil)}
	o := Defaults(1000, kafka.V3_9IV0)
	o.Now, o.UUID, o.Rand = time.Now, RandomTopicID, func(int) int { return 0 }
	r.Controller = file.newController(o, store, r, r, r.queue, nil, logging.OrDiscard(nil))
	return r
}

func (r *recordRig) handle(t testing.TB, evs ...events.Event) {
	for _, ev := range evs {
		r.queue.Put(ev)
	}
	for batch, ok := r.queue.TryNext(); ok; batch, ok = r.queue.TryNext() {
		r.HandleTogether(t.Context(), batch)
	}
}

func TestRecordFileTellsRunsTimersBatchesAndRefusals(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events")
	for range 2 {
		r := newRecordRig(t, sim.NewZooKeeper(), path)
		r.handle(t, events.Inspect{Look: func() {}}, events.Startup{})
		r.handle(t, r.due...)
		replies := 0
		alter := events.AlterPartition{Reply: func(kafka.ErrorCode, []events.AlterPartitionResult) { replies++ }}
		requestQueue{Queue: r.queue}.PutRequest(alter, "AlterPartition", "a:1")
		requestQueue{Queue: r.queue}.PutRequest(alter, "AlterPartition", "b:1")
		r.handle(t, events.StopReplicaResponse{Broker: 3, Request: &control.StopReplicaRequest{Partitions: make([]control.StopPartition, 2)},
			Errors: map[kafka.TopicPartition]kafka.ErrorCode{{Topic: "good"}: kafka.NoError, {Topic: "bad"}: kafka.StaleControllerEpoch}})
		r.queue.Close()
		requestQueue{Queue: r.queue}.PutRequest(alter, "AlterPartition", "preempted:1")
		if replies != 3 {
			t.Errorf("%d of 3 requests were answered", replies)
		}
		r.file.file.Close(time.Minute)
	}
	if all := recordedEvents(t, path); all[0].Run == all[len(all)-1].Run {
		t.Errorf("both runs are named %q", all[0].Run)
	}
	data, _ := os.ReadFile(path)
	for _, want := range []string{`{"record":2,"run":"`, `"cause":{"timer":"5s","set_by":2}`,
		`"together":[{"cause":{"request":"AlterPartition","from":"b:1"}`, `{"Broker":3,"Error":0,"Partitions":2,"Errors":{"bad-0":11}}`} {
		if bytes.Count(data, []byte(want)) != 2 {
			t.Errorf("want %s once per run in\n%s", want, data)
		}
	}
}

// After an election by znode the controller looks at the znode again. No watch fired for that.
func TestRecordFileTellsOwnEventsFromNotices(t *testing.T) {
	path, zk := filepath.Join(t.TempDir(), "events"), recordTree(t, 100, 0)
	r := newRecordRig(t, zk, path)
	r.handle(t, events.Startup{})
	if err := zk.Seed(zkserver.Saved{Path: zkpaths.PreferredElection, Data: []byte(`{"version":1,"partitions":[{"topic":"topic-0000","partition":0}]}`)}); err != nil {
		t.Fatal(err)
	}
	p := controllerNode{o: ControllerOptions{Record: path}, queue: r.queue}
	p.putNotice(events.PreferredElectionZnode{}, zkpaths.Notice{Type: zkpaths.NodeCreated, Path: zkpaths.PreferredElection})
	r.handle(t)
	r.file.file.Close(time.Minute)
	all := recordedEvents(t, path)
	first, again := all[len(all)-2], all[len(all)-1]
	if first.Cause.Notice != "created" || *again.Cause != (controller.Cause{Own: true, SetBy: first.Seq}) {
		t.Errorf("event %d has the cause %+v, the next %+v", first.Seq, first.Cause, again.Cause)
	}
}
