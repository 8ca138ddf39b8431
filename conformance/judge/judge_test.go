package main

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestParseReportsTheLine(t *testing.T) {
	for line, want := range map[string]string{
		"broker strat 1":                     "unknown broker step",
		"frobnicate":                         "unknown step",
		"topic create t 0=1,x":               "list of broker ids",
		"api reassign t=1":                   "TOPIC-PARTITION",
		"api alter-partition 1 t-0 iso=1":    "known options",
		"broker 1 answer StopReplica perish": "never or delay TIME",
		"reassign znode t-0=cancel":          "cannot cancel",
	} {
		_, err := parseScript("s", []string{"# comment", line})
		if err == nil || !strings.Contains(err.Error(), "s line 2") || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want line 2 and %q", line, err, want)
		}
	}
}

func TestTopicJSON(t *testing.T) {
	parts := map[int32][]int32{0: {1, 2}}
	for _, c := range []struct{ version, id, want string }{
		{"1", "", `{"partitions":{"0":[1,2]},"version":1}`},
		{"2", "", `{"adding_replicas":{},"partitions":{"0":[1,2]},"removing_replicas":{},"version":2}`},
		{"", "none", `{"adding_replicas":{},"partitions":{"0":[1,2]},"removing_replicas":{},"version":3}`},
		{"", "X", `{"adding_replicas":{},"partitions":{"0":[1,2]},"removing_replicas":{},"topic_id":"X","version":3}`},
	} {
		if got := string(topicJSON(parts, c.version, c.id)); got != c.want {
			t.Errorf("version %q id %q: got %s, want %s", c.version, c.id, got, c.want)
		}
	}
}

// The bytes are written by hand from the message layout, not by kmsg.
func TestStopReplicaV4(t *testing.T) {
	frame := append([]byte{0, 5, 0, 4, 0, 0, 0, 7, 0, 1, 'x', 0}, // key 5, version 4, correlation 7, client id "x", no tags
		0, 0, 3, 232, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 42, // controller 1000, not KRaft, epoch 9, broker epoch 42
		2, 2, 't', 2, 0, 0, 0, 3, 0xff, 0xff, 0xff, 0xfe, 1, 0, 0, 0) // topic t: partition 3, leader epoch -2, delete
	correlation, req, err := readRequest(frame)
	if err != nil {
		t.Fatal(err)
	}
	q := req.(*kmsg.StopReplicaRequest)
	p := q.Topics[0].PartitionStates[0]
	if correlation != 7 || q.ControllerID != 1000 || q.ControllerEpoch != 9 || q.BrokerEpoch != 42 || q.Topics[0].Topic != "t" || p.Partition != 3 || p.LeaderEpoch != -2 || !p.Delete {
		t.Errorf("decoded wrongly: %+v", q)
	}
}

func TestReadRequestRejectsRubbish(t *testing.T) {
	for _, frame := range [][]byte{nil, {0, 5}, {0x7f, 0, 0, 0, 0, 0, 0, 0, 0, 0}, {0, 4, 0, 99, 0, 0, 0, 0, 0xff, 0xff}, {0, 4, 0, 7, 0, 0, 0, 0, 0, 50, 1}} {
		if _, _, err := readRequest(frame); err == nil {
			t.Errorf("% x was accepted", frame)
		}
	}
}

// A sink's answers to LeaderAndIsr and StopReplica follow spec/broker.md §9.
func TestSinkRules(t *testing.T) {
	s := newSink(1, 0, func() {})
	s.brokerEpoch = 50
	lisr := func(brokerEpoch int64, controllerEpoch, leaderEpoch int32, replicas ...int32) int16 {
		q := kmsg.NewPtrLeaderAndISRRequest()
		q.Version, q.BrokerEpoch, q.ControllerEpoch = 4, brokerEpoch, controllerEpoch
		p := kmsg.NewLeaderAndISRRequestTopicPartition()
		p.LeaderEpoch, p.Replicas = leaderEpoch, replicas
		q.TopicStates = []kmsg.LeaderAndISRRequestTopicState{{Topic: "t", PartitionStates: []kmsg.LeaderAndISRRequestTopicPartition{p}}}
		r := s.leaderAndIsr(q).(*kmsg.LeaderAndISRResponse)
		if r.ErrorCode != 0 {
			return r.ErrorCode
		}
		return r.Partitions[0].ErrorCode
	}
	stop := func(leaderEpoch int32, del bool) int16 {
		q := kmsg.NewPtrStopReplicaRequest()
		q.Version, q.BrokerEpoch, q.ControllerEpoch = 3, 50, 2
		q.Topics = []kmsg.StopReplicaRequestTopic{{Topic: "t", PartitionStates: []kmsg.StopReplicaRequestTopicPartitionState{{LeaderEpoch: leaderEpoch, Delete: del}}}}
		return s.stopReplica(q).(*kmsg.StopReplicaResponse).Partitions[0].ErrorCode
	}
	for i, c := range []struct {
		got  func() int16
		want int16
	}{
		{func() int16 { return lisr(49, 2, 5, 1) }, 77},
		{func() int16 { return lisr(-1, 2, 5, 2, 3) }, 3},
		{func() int16 { return lisr(50, 2, 5, 1) }, 0},
		{func() int16 { return lisr(50, 2, 5, 1) }, 11},
		{func() int16 { return lisr(50, 1, 6, 1) }, 11},
		{func() int16 { return stop(4, false) }, 74},
		{func() int16 { return stop(-2, true) }, 0},
		{func() int16 { return lisr(50, 2, 0, 1) }, 0}, // deleted: begins anew
	} {
		if got := c.got(); got != c.want {
			t.Errorf("request %d: got %s, want %s", i, errorName(got), errorName(c.want))
		}
	}
}

func TestCompare(t *testing.T) {
	mk := func(leader int, extra string) []result {
		s := &snapshot{Settled: true, ZNodes: map[string]any{"/a": map[string]any{"leader": leader}}, Sinks: map[string]*sinkView{"1": {LiveBrokers: []int32{1}}}}
		s.Info.Requests = map[string][]string{"1": {extra}}
		return []result{{Line: 3, Step: "settle", Snapshot: s}}
	}
	if d := compare(mk(1, "x"), mk(1, "y"), "strict"); len(d) != 0 {
		t.Errorf("info is compared at level strict: %v", d)
	}
	if d := compare(mk(1, "x"), mk(1, "y"), "all"); len(d) != 1 {
		t.Errorf("info is not compared at level all: %v", d)
	}
	d := compare(mk(1, "x"), mk(2, "x"), "outcome")
	if len(d) != 1 || d[0].path != "snapshot znodes /a leader" || d[0].want != "1" || d[0].got != "2" {
		t.Errorf("got %v", d)
	}
	tr := &trace{}
	tr.addRun(mk(1, "x"))
	tr.addRun(mk(2, "x"))
	if len(tr.Unstable) != 1 || len(tr.judge(mk(7, "x"), "strict")) != 0 {
		t.Errorf("a value that differed between runs must be ignored: %v", tr.Unstable)
	}
	if d := compare(mk(1, "x"), nil, "strict"); len(d) == 0 {
		t.Error("missing results are not reported")
	}
}

// Every committed trace must be readable and written as this program writes it.
func TestTracesOnDisk(t *testing.T) {
	files, _ := filepath.Glob("traces/*.json")
	if len(files) == 0 {
		t.Fatal("no traces in traces")
	}
	for _, file := range files {
		tr, _, err := loadTrace(file)
		if err != nil {
			t.Errorf("%v", err)
			continue
		}
		again := filepath.Join(t.TempDir(), "again.json")
		if err := tr.save(again); err != nil {
			t.Fatal(err)
		}
		a, _ := os.ReadFile(file)
		b, _ := os.ReadFile(again)
		if !bytes.Equal(a, b) {
			t.Errorf("%s changes when it is read and written", file)
		}
		s, err := loadScript(strings.TrimSuffix(file, ".json") + ".script")
		if err != nil || !reflect.DeepEqual(s.lines, tr.Script) {
			t.Errorf("%s and its script differ (%v)", file, err)
		}
	}
}
