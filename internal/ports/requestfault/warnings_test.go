package requestfault

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"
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
