package timeline

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const brokersLog = `{"time":"2026-01-02T03:04:01Z","note":"broker 2 killed","event":"Fault","brokers":[2],"run":"b"}
{"time":"2026-01-02T03:04:02Z","note":"topic t was created","event":"TopicAutoCreated","brokers":[1],"topic":"t","run":"b"}
{"time":"2026-01-02T03:04:03Z","event":"IsrChange","broker":1,"topic":"t","partition":0,"from":[1,2],"to":[1],"cause":"c","run":"b","proposal":{"via":"znode","clocks":{"linger_nanos":5}}}
{"time":"2026-01-02T03:04:04Z","event":"IsrProposal","broker":1,"topic":"t","partition":0,"from":[1],"to":[1,2],"cause":"c","run":"b","proposal":{"via":"znode","result":"it was refused"}}
{"time":"2026-01-02T03:04:05Z","event":"IsrAnnouncement","broker":1,"changes":1,"released_by":"linger","run":"b","batch":{"znodes":["/z"]}}
{"time":"2026-01-02T03:04:06Z","note":"lost","event":"RecordsLost","partition":"t-0","losses":[{"topic":"t"}],"run":"b"}
{"time":"2026-01-02T03:04:07Z","note":"of a later release","event":"Novelty","run":"b"}
`

func convertInto(to Sink, log []byte) {
	c := newConverter()
	for r := eventlog.NewReader(bytes.NewReader(log)); ; {
		entry, err := r.Next()
		if err != nil {
			return
		}
		c.convert("log", &entry, to)
	}
}

func TestBrokersLinesAreSelected(t *testing.T) {
	t0 := kafka.TopicPartition{Topic: "t"}
	for want, f := range map[string]Filter{
		"Fault TopicAutoCreated IsrChange IsrAnnouncement RecordsLost":             {},
		"Fault TopicAutoCreated IsrChange IsrProposal IsrAnnouncement RecordsLost": {All: true},
		"TopicAutoCreated IsrChange IsrProposal IsrAnnouncement RecordsLost":       {All: true, Scope: ScopeOf(t0)},
		"": {All: true, Scope: Scope{Topic: "other"}},
	} {
		s := Selection{Filter: f}
		convertInto(&s, []byte(brokersLog))
		var names []string
		for _, e := range s.Take() {
			names = append(names, e.Name)
		}
		if got := strings.Join(names, " "); got != want || len(s.Warnings) > 0 {
			t.Errorf("%+v: got %q, want %q; warnings: %q", f, got, want, s.Warnings)
		}
	}
	h := NewHistory(t0)
	convertInto(h, []byte(brokersLog))
	if x, ok := h.Explain(""); !ok || !slices.Equal(x.ISR.Members, ids{1}) {
		t.Errorf("an unconfirmed proposal changed the explanation: %+v", x)
	}
}

func FuzzReadLog(f *testing.F) {
	f.Add([]byte(brokersLog))
	for line := range strings.Lines(brokersLog) {
		f.Add([]byte(line))
	}
	f.Add([]byte(`{"event":"IsrProposal"}`))
	f.Fuzz(func(t *testing.T, log []byte) {
		s, ring := Selection{Filter: Filter{All: true}}, NewRing()
		convertInto(&s, log)
		all := s.Take()
		for _, e := range all {
			if e.Seq == 0 && !e.IsNote() && !e.IsProposal() && len(e.Changes) != 1 {
				t.Fatalf("a leader's report without its change: %+v", e)
			}
			ring.Add(*e)
		}
		_ = new(Table).Print(io.Discard, all)
		h := NewHistory(kafka.TopicPartition{Topic: "t"})
		convertInto(h, log)
		h.Explain("")
	})
}
