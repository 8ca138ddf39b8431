package requestfault

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func mustApply(t testing.TB, s *Set, r Request) {
	t.Helper()
	if _, err := s.Apply(r, Cluster{Serves: func(kmsg.Key) bool { return true }}); err != nil {
		t.Fatal(err)
	}
}

func TestWarningIsShortAndEscaped(t *testing.T) {
	var s Set
	mustApply(t, &s, Request{Op: OpLose, API: "EndTxn"})
	for i := range 1000 {
		name := fmt.Sprint("\x1b[2J\n\xff", i, strings.Repeat("x", 30000))
		s.See(name, &kmsg.HeartbeatRequest{Group: name})
	}
	text := s.Warnings()[0].Message
	if len(text) > 3000 || strings.ContainsAny(text, "\x1b\n") || !utf8.ValidString(text) || strings.Count(text, `x"... and others`) != 2 {
		t.Errorf("the warning has %d bytes: %.3000q", len(text), text)
	}
}

func TestWarningNamesOnlyTheSendersOfItsTime(t *testing.T) {
	var s Set
	for _, client := range []string{"a", "b"} {
		mustApply(t, &s, Request{Op: OpLose, API: "EndTxn", Name: client})
		s.See(client, kmsg.NewPtrFetchRequest())
		s.See("controller", kmsg.NewPtrUpdateMetadataRequest())
	}
	mustApply(t, &s, Request{Op: OpClear, Name: "a"})
	s.See("c", kmsg.NewPtrFetchRequest())
	for i, want := range []string{`the clients "a" and "b"; no group`, `the clients "b" and "c"; no group`} {
		if got := s.Warnings()[i].Message; !strings.HasSuffix(got, want) {
			t.Errorf("%q should end with %q", got, want)
		}
	}
}

func TestWhichMissesFailATest(t *testing.T) {
	cluster := Cluster{Brokers: []kafka.BrokerID{0}, Serves: func(kmsg.Key) bool { return true }}
	for name, tc := range map[string]struct {
		aim   Request
		fails bool
	}{
		"no aim":    {Request{}, true},
		"client":    {Request{ClientID: "other"}, true},
		"topic":     {Request{Topic: "t", NewTopic: true}, true},
		"broker":    {Request{Broker: new(kafka.BrokerID(0))}, false},
		"partition": {Request{Partitions: []string{"t-0"}, NewTopic: true}, false},
		"skip":      {Request{Skip: 1}, false},
	} {
		var s Set
		tc.aim.Op, tc.aim.API = OpLose, "Produce"
		if _, err := s.Apply(tc.aim, cluster); err != nil {
			t.Fatal(err)
		}
		if tc.aim.Skip > 0 { // uses the skip up
			s.Take(Arrival{Request: kmsg.NewPtrProduceRequest()})
		}
		if w := s.Warnings()[0]; (w.Failure != "") != tc.fails {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestFailureNamesEveryKindOfRequestOfItsTime(t *testing.T) {
	var s Set
	mustApply(t, &s, Request{Op: OpLose, API: "OffsetCommit"})
	for _, key := range []kmsg.Key{kmsg.ApiVersions, kmsg.Metadata, kmsg.FindCoordinator, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat,
		kmsg.OffsetFetch, kmsg.ListOffsets, kmsg.Fetch, kmsg.Fetch, kmsg.Produce, kmsg.UpdateMetadata} {
		s.See("app", key.Request())
	}
	mustApply(t, &s, Request{Op: OpLose, API: "OffsetCommit"})
	mustApply(t, &s, Request{Op: OpLose, API: "Fetch"}) // hits, and stays in force
	s.Take(Arrival{Request: kmsg.NewPtrFetchRequest()})
	s.See("app", kmsg.NewPtrFetchRequest())
	s.See("app", kmsg.NewPtrTxnOffsetCommitRequest())
	mustApply(t, &s, Request{Op: OpLose, API: "OffsetCommit"})
	for i, want := range []string{
		"were ApiVersions, Fetch, FindCoordinator, Heartbeat, JoinGroup, ListOffsets, Metadata, OffsetFetch, Produce, SyncGroup and TxnOffsetCommit",
		"were Fetch and TxnOffsetCommit",
		"no request of any client",
	} {
		want += ". If you expect no hit, ask for the fault's hits in the test"
		if w := s.Warnings()[i]; !strings.HasPrefix(w.Failure, w.Message) || !strings.HasSuffix(w.Failure, want) {
			t.Errorf("%q should end with %q", w.Failure, want)
		}
	}
}

func BenchmarkSee(b *testing.B) {
	for _, req := range []kmsg.Request{kmsg.NewPtrProduceRequest(), kmsg.NewPtrFetchRequest(), &kmsg.HeartbeatRequest{Group: "g"}} {
		b.Run(kmsg.NameForKey(req.Key()), func(b *testing.B) {
			var s Set
			mustApply(b, &s, Request{Op: OpLose, API: "EndTxn"})
			b.ReportAllocs()
			for b.Loop() {
				s.See("app", req)
			}
		})
	}
}
