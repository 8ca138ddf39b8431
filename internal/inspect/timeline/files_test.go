package timeline

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

type ids = []kafka.BrokerID

var orders2 = kafka.TopicPartition{Topic: "orders", Partition: 2}

// oldRecord was written by commit e694780: orders is created on [1,2], [3,1] and [2,3], and broker 2 is killed.
const oldRecord = "testdata/form1.jsonl"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func tempFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "events")
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func readInto(t *testing.T, to Sink, names ...string) error {
	files, err := OpenFiles(names, false)
	if err != nil {
		return err
	}
	defer files.Close()
	return files.Read(t.Context(), to)
}

// wantText checks that text fits a terminal and, with single spaces for all white space, matches a pattern.
func wantText(t *testing.T, text, pattern string) {
	t.Helper()
	if regexp.MustCompile(".{101}|\x1b").MatchString(text) || !regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(text), " ")) {
		t.Errorf("want %s, got\n%s", pattern, text)
	}
}

func shown(t *testing.T, s *Selection) string {
	var out strings.Builder
	check(t, new(Table).Print(&out, s.Take()))
	return out.String()
}

func explained(t *testing.T, h *History) string {
	x, ok := h.Explain("test")
	if !ok {
		t.Fatal("no explanation")
	}
	var out strings.Builder
	check(t, x.Print(&out, x.Since))
	return out.String()
}

func eventLine(run string, seq int) string {
	return fmt.Sprintf(`{"run":%q,"seq":%d,"time":"2026-01-05T03:12:0%[2]dZ","event":"E%[2]d","error":"\u001b[2J"}`+"\n", run, seq)
}

func TestRecordFiles(t *testing.T) {
	old, err := os.ReadFile(oldRecord)
	check(t, err)
	t.Run("form 1", func(t *testing.T) {
		s, h := &Selection{Filter: Filter{Scope: ScopeOf(orders2)}}, NewHistory(orders2)
		check(t, errors.Join(readInto(t, s, oldRecord), readInto(t, h, oldRecord)))
		wantText(t, shown(t, s), `6 TopicChange orders-2: leader 2, .* 13 BrokerChange: broker 2 left orders-2: leader 2 -> 3, epoch 1, ISR \[2,3\] -> \[3\] \(offline\)`)
		wantText(t, explained(t, h), `led by 3, epoch 1, .* broker 2 left; event 13, BrokerChange, of controller 1000, epoch 1 rule broker 3 was chosen: it is the first replica of \[2,3\] that is up and in sync \(the ISR was \[2,3\]\).* before 2 .* event log .* old format`)
		var r eventlog.Replayer
		check(t, r.Read(t.Context(), oldRecord, bytes.NewReader(old)))
		if res := r.Result(); res.Exit.Code() != 2 || !strings.Contains(res.Runs[0].Missing, "form 1 lacks") {
			t.Errorf("replay: %+v", res)
		}
	})
	t.Run("two runs and a torn line", func(t *testing.T) {
		for content, want := range map[string]string{
			eventLine("a", 1) + eventLine("b", 1) + eventLine("b", 2):         `run a \S+ 1 E1 .* run b \S+ 1 E1 error: \S+$`,
			string(old) + strings.ReplaceAll(string(old), `"2026-`, `"2027-`): `run run1 .* Startup.* run run2 .* Startup`,
		} {
			s := &Selection{}
			check(t, readInto(t, s, tempFile(t, content[:len(content)-9])))
			wantText(t, shown(t, s), want)
			if len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], "cut off") {
				t.Errorf("warnings: %q", s.Warnings)
			}
		}
	})
	t.Run("BOM, CRLF, a gap and the same file twice", func(t *testing.T) {
		s, path := &Selection{}, tempFile(t, "\ufeff"+strings.ReplaceAll(eventLine("a", 1), "\n", "\r\n")+`{"gap":7}`)
		check(t, readInto(t, s, path, path))
		if n := len(s.Take()); n != 1 || !strings.HasSuffix(s.Warnings[0], ":2: a gap of 7 events") {
			t.Errorf("%d events, warnings %q", n, s.Warnings)
		}
	})
	t.Run("UTF-16", func(t *testing.T) {
		wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(eventLine("a", 1))
		check(t, err)
		s := &Selection{}
		check(t, readInto(t, s, tempFile(t, wide)))
		if n := len(s.Take()); n != 1 || len(s.Warnings) > 0 {
			t.Errorf("%d events, warnings %q", n, s.Warnings)
		}
	})
	for path, want := range map[string]string{tempFile(t, strings.Repeat("text\n", 500)): "not an event log",
		t.TempDir(): "timeline import", "absent": "give a file"} {
		if err := readInto(t, &Selection{}, path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestFollow(t *testing.T) {
	s, path := &Selection{}, tempFile(t, "")
	files, err := OpenFiles([]string{path}, true)
	check(t, err)
	defer files.Close()
	step := func(path, text, want string) {
		t.Helper()
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
		check(t, err)
		_, err = f.WriteString(text)
		check(t, errors.Join(err, f.Close(), files.Read(t.Context(), s)))
		got := ""
		for _, e := range s.Take() {
			got += e.Name
		}
		if got != want || len(s.Warnings) > 0 {
			t.Fatalf("got %q, want %q; warnings %q", got, want, s.Warnings)
		}
	}
	step(path, eventLine("a", 1)+eventLine("a", 2)[:20], "E1")
	step(path, eventLine("a", 2)[20:], "E2")
	check(t, os.Rename(path, path+".1"))
	step(path, eventLine("a", 4), "")
	step(path+".1", eventLine("b", 3), "E3E4")
	check(t, os.Truncate(path, 0))
	step(path, "", "")
	step(path, eventLine("a", 5)+eventLine("a", 6)+"{", "E5E6")
}

func TestFilter(t *testing.T) {
	at := func(text string) Moment {
		m, err := ParseMoment(text, time.Date(2026, 12, 27, 3, 1, 1, 0, time.UTC))
		check(t, err)
		return m
	}
	for _, c := range []struct {
		Filter
		want string // SEQ/CHANGES
	}{
		{Filter{}, "1/0 6/3 13/2"},
		{Filter{Scope: Scope{Topic: "orders"}}, "6/3 13/2"},
		{Filter{Scope: Scope{Topic: "order"}}, ""},
		{Filter{Scope: Scope{"orders", new(int32(1))}}, "6/1"},
		{Filter{Broker: new(kafka.BrokerID(3))}, "6/2 13/1"},
		{Filter{Event: "controllerchange"}, "2/0"},
		{Filter{Event: "run1:13"}, "13/2"},
		{Filter{Since: at("03:01:04"), All: true}, "18/0 19/0"},
		{Filter{Since: at("48h")}, "13/2"},
		{Filter{Since: at("23:00"), Until: at("04:00")}, "1/0 6/3 13/2"},
		{Filter{Since: at("2026-12-25T04:01:00.916+01:00"), Until: at("03:01:00.916")}, "6/3"},
		{Filter{Until: at("2026-12-24")}, ""},
	} {
		s := &Selection{Filter: c.Filter}
		check(t, readInto(t, s, oldRecord))
		var got []string
		for _, e := range s.Take() {
			got = append(got, fmt.Sprintf("%d/%d", e.Seq, len(e.Changes)))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
