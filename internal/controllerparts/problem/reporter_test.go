package problem_test

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var (
	silent  = logging.Discard(logrus.PanicLevel)
	warning = problem.Warning("something waits", nil)
)

const rowsPerEvent = 1000

// leading returns a Reporter in the first event of a term.
func leading(log logrus.FieldLogger) *problem.Reporter {
	r := problem.NewReporter(log, new(logging.Repeats))
	r.BeginTerm()
	r.BeginEvent(true)
	return r
}

func nextEvent(r *problem.Reporter) []problem.Problem {
	rows, _ := r.EndEvent()
	r.BeginEvent(true)
	return rows
}

func waiting(subject, reason string) problem.Problem {
	return problem.Problem{Subject: subject, Outcome: problem.Waits, Reason: reason, Remedy: "start a broker"}
}

// text is what a reader shows of a lasting problem.
type text struct{ subject, reason string }

// world has the problems that are open, and a reader who sees only the rows, as the dashboard does.
type world struct {
	t     *testing.T
	r     *problem.Reporter
	steps []string

	open    map[string]text
	checked map[string]bool // it ends with the first event after which brokerIsDown is false
	news    int             // problems that began or changed in this event
	shown   map[string]text // by the reader

	brokerIsDown bool
}

func (w *world) failf(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("after %q: "+format, append([]any{w.steps}, args...)...)
}

func (w *world) report(key string, what text, checked bool) {
	var lasts func() bool
	if checked {
		lasts = func() bool { return w.brokerIsDown }
	}
	w.r.ReportWhile(key, warning, waiting(what.subject, what.reason), lasts)
	if w.open[key] != what {
		w.news++
	}
	w.open[key] = what
	w.checked[key] = checked
}

func (w *world) end(key string) {
	w.r.End(key)
	delete(w.open, key)
}

// read lets the reader follow the rows of the event that ends.
func (w *world) read() {
	if !w.brokerIsDown {
		maps.DeleteFunc(w.open, func(key string, _ text) bool { return w.checked[key] })
	}
	for _, row := range nextEvent(w.r) {
		if row.Ended {
			if row.Key == "" || row.Remedy != "" {
				w.failf("an end needs a key and no remedy: %#v", row)
			}
			delete(w.shown, row.Key)
			continue
		}
		w.news--
		if row.Key != "" {
			w.shown[row.Key] = text{row.Subject, row.Reason}
		}
	}
	if w.news != 0 {
		w.failf("the new or changed problems less their rows are %d", w.news)
	}
}

func (w *world) endEvent() {
	w.read()
	if !maps.Equal(w.shown, w.open) {
		w.failf("the reader shows %v, but open are %v", w.shown, w.open)
	}
}

func (w *world) nextTerm() {
	w.r.EndTerm()
	clear(w.open)
	w.read()
	clear(w.shown)
	w.r.BeginTerm()
}

var steps = map[string]func(*world){
	"report":             func(w *world) { w.report("a", text{"t-0", "broker 1"}, false) },
	"other reason":       func(w *world) { w.report("a", text{"t-0", "broker 2"}, false) },
	"other subject":      func(w *world) { w.report("a", text{"t-1", "broker 1"}, false) },
	"report, with check": func(w *world) { w.report("a", text{"t-0", "broker 1"}, true) },
	"other key":          func(w *world) { w.report("b", text{"t-0", "broker 1"}, true) },
	"end":                func(w *world) { w.end("a") },
	"broker flaps":       func(w *world) { w.brokerIsDown = !w.brokerIsDown },
	"next event":         (*world).endEvent,
	"next term":          (*world).nextTerm,
}

// Each problem that begins or changes has one row, and a repeated report has none.
func TestReaderOfTheRowsKnowsExactlyTheOpenProblems(t *testing.T) {
	for _, search := range []struct {
		depth int
		steps []string
	}{
		{3, slices.Sorted(maps.Keys(steps))},
		{4, []string{"report", "report, with check", "other key", "broker flaps", "next event", "end"}},
		{5, []string{"report", "other reason", "end", "next event"}},
	} {
		for path := range choices.All() {
			w := &world{t: t, r: leading(silent), brokerIsDown: true,
				open: map[string]text{}, checked: map[string]bool{}, shown: map[string]text{}}
			for range search.depth {
				name := search.steps[path.Pick(len(search.steps))]
				w.steps = append(w.steps, name)
				steps[name](w)
				_, open := w.open["a"]
				if w.r.IsOpen("a") != open || w.r.AnyOpen() != (len(w.open) > 0) {
					w.failf("IsOpen is %t and AnyOpen is %t, but open are %v", w.r.IsOpen("a"), w.r.AnyOpen(), w.open)
				}
			}
			w.endEvent()
			w.brokerIsDown = false
			w.end("a")
			w.endEvent()
		}
	}
}

func TestProblemThatEndsInItsOwnEventHasOneRowWithoutAKey(t *testing.T) {
	r := leading(silent)
	r.ReportWhile("a", warning, waiting("t-0", "broker 1"), func() bool { return false })
	if rows := nextEvent(r); len(rows) != 1 || rows[0].Key != "" || rows[0].Ended {
		t.Errorf("got %#v", rows)
	}
}

// A check may look at things that no longer exist.
func TestChecksEndWithTheirProblems(t *testing.T) {
	for name, end := range map[string]func(*problem.Reporter){
		"End":     func(r *problem.Reporter) { r.End("a") },
		"EndTerm": (*problem.Reporter).EndTerm,
	} {
		r := leading(silent)
		r.ReportWhile("a", warning, waiting("t-0", "broker 1"), func() bool {
			t.Errorf("the check was called after %s", name)
			return true
		})
		end(r)
		nextEvent(r)
	}
}

// A replay must give the same record.
func TestProblemsEndInTheOrderOfTheirKeys(t *testing.T) {
	r, lasts := leading(silent), true
	for _, key := range strings.Split("qwertyuiopas", "") {
		r.ReportWhile(key, warning, waiting(key, "broker 1"), func() bool { return lasts })
	}
	nextEvent(r)
	lasts = false
	keys := slicesx.Map(nextEvent(r), func(p problem.Problem) string { return p.Key })
	if len(keys) != 12 || !slices.IsSorted(keys) {
		t.Errorf("got %q", keys)
	}
}

// Readers end lasting problems with the term, so those of a standby would stay forever.
func TestRowsOfAStandbyHaveNoKeysAndNoEnds(t *testing.T) {
	r := problem.NewReporter(silent, new(logging.Repeats))
	r.BeginEvent(true)
	for _, when := range []string{"before the first term", "after a term"} {
		r.ReportWhile("a", warning, waiting("t-0", "broker 1"), nil)
		rows := nextEvent(r)
		r.End("a")
		rows = append(rows, nextEvent(r)...)
		if len(rows) != 1 || rows[0].Key != "" {
			t.Errorf("%s: got %#v", when, rows)
		}
		r.BeginTerm()
		r.EndTerm()
	}
}

func TestProblemsOutsideARecordedEventAreOnlyLogged(t *testing.T) {
	log, hook := test.NewNullLogger()
	r := leading(log)
	r.EndEvent()
	r.ReportWhile("between events", warning, waiting("t-0", "broker 1"), nil)
	r.BeginEvent(false)
	r.ReportWhile("unrecorded", warning, waiting("t-1", "broker 1"), nil)
	rows := nextEvent(r)
	r.End("between events")
	r.End("unrecorded")
	rows = append(rows, nextEvent(r)...)
	if len(rows) != 0 || len(hook.Entries) != 2 {
		t.Errorf("got the rows %v and %d lines, want no row and 2 lines", rows, len(hook.Entries))
	}
}

// Otherwise a reader would show a problem for the rest of the term.
func TestFullEventOmitsNewProblemsButNoEnds(t *testing.T) {
	r := leading(silent)
	r.ReportWhile("ends", warning, waiting("t-0", "broker 1"), nil)
	r.ReportWhile("changes", warning, waiting("t-1", "broker 1"), nil)
	r.ReportWhile("changes and ends", warning, waiting("t-2", "broker 1"), nil)
	nextEvent(r)

	r.End("ends")
	for i := range rowsPerEvent {
		r.Report(warning, waiting(strconv.Itoa(i), "broker 1"))
	}
	r.ReportWhile("omitted", warning, waiting("t-3", "broker 1"), nil)
	r.ReportWhile("omitted", warning, waiting("t-3", "broker 2"), nil)
	r.ReportWhile("changes", warning, waiting("t-1", "broker 2"), nil)
	r.ReportWhile("changes and ends", warning, waiting("t-2", "broker 2"), nil)
	r.End("changes and ends")
	rows, omitted := r.EndEvent()
	if len(rows) != rowsPerEvent+2 || omitted != 4 || !rows[0].Ended || !rows[len(rows)-1].Ended {
		t.Fatalf("got %d rows and %d omitted, want %d between two ends and 4 omitted", len(rows), omitted, rowsPerEvent)
	}

	r.BeginEvent(true)
	r.End("omitted")
	r.End("changes")
	rows, omitted = r.EndEvent()
	if len(rows) != 1 || rows[0].Key != "changes" || !rows[0].Ended || omitted != 0 {
		t.Errorf("got %#v and %d omitted, want only the end of the problem that the reader knows", rows, omitted)
	}
}

func TestLongTextsAreCutBetweenCharacters(t *testing.T) {
	x := strings.Repeat("x", 999)
	for long, want := range map[string]string{
		x + "y":  x + "y",
		x + "yz": x + "y…",
		x + "é":  x + "…",
	} {
		r := leading(silent)
		p := problem.Problem{Subject: long, Reason: long, Remedy: long}
		r.ReportWhile("a", warning, p, nil)
		rows := nextEvent(r)
		r.ReportWhile("a", warning, p, nil) // it has not changed, although it differs from its row
		r.End("a")
		rows = append(rows, nextEvent(r)...)
		if len(rows) != 2 || rows[0].Subject != want || rows[0].Reason != want || rows[0].Remedy != want || rows[1].Reason != want {
			t.Errorf("got %#v, want two rows whose texts end in %q", rows, want[998:])
		}
	}
}

func TestLogLineHasTheLevelAndTheFieldsOfItsProblem(t *testing.T) {
	partition := problem.Fields(kafka.TopicPartition{Topic: "t", Partition: 3})
	for name, c := range map[string]struct {
		report  func(*problem.Reporter)
		level   logrus.Level
		message string
		fields  logrus.Fields
		rows    []string
	}{
		"only a line": {
			func(r *problem.Reporter) { r.Log(problem.Info("m", partition)) },
			logrus.InfoLevel, "m", logrus.Fields{"topic": "t", "partition": int32(3)}, nil,
		},
		"without path and remedy": {
			func(r *problem.Reporter) {
				r.Report(problem.Warning("m", partition), problem.Problem{Subject: "s", Outcome: problem.Waits, Reason: "why"})
			},
			logrus.WarnLevel, "m", logrus.Fields{"topic": "t", "partition": int32(3), "outcome": "waits", "reason": "why"},
			[]string{"s waits: why"},
		},
		"of a znode": {
			func(r *problem.Reporter) {
				r.Report(problem.Failure("m", logrus.Fields{"n": 1}), problem.At("/a", problem.Ignored, "why", "how"))
			},
			logrus.ErrorLevel, "m", logrus.Fields{"n": 1, "outcome": "ignored", "reason": "why", "path": "/a", "remedy": "how"},
			[]string{"/a ignored: why"},
		},
		"undone write": {
			func(r *problem.Reporter) { r.ReportUndone("/a", "why", "how") },
			logrus.WarnLevel, "/a: why", logrus.Fields{"outcome": "refused", "reason": "why", "path": "/a", "remedy": "how"},
			[]string{"write to /a refused: why"},
		},
	} {
		log, hook := test.NewNullLogger()
		r := leading(log)
		c.report(r)
		if len(hook.Entries) != 1 {
			t.Fatalf("%s: got %d lines", name, len(hook.Entries))
		}
		if line := hook.LastEntry(); line.Level != c.level || line.Message != c.message || !maps.Equal(line.Data, c.fields) {
			t.Errorf("%s: got %s %q %v", name, line.Level, line.Message, line.Data)
		}
		if rows := slicesx.Map(nextEvent(r), problem.Problem.String); !slices.Equal(rows, c.rows) || r.AnyOpen() {
			t.Errorf("%s: got the rows %q, want %q and nothing open", name, rows, c.rows)
		}
	}
}

func TestRepeatedMessagesAreLimitedInTheLogButNotInTheRecord(t *testing.T) {
	log, hook := test.NewNullLogger()
	r := leading(log)
	const reports = 2 * logging.MaxRepeats
	for range reports {
		r.Log(warning)
		r.Report(warning, waiting("t-0", "broker 1"))
	}
	if rows := nextEvent(r); len(rows) != reports || len(hook.Entries) != logging.MaxRepeats {
		t.Errorf("got %d rows and %d lines, want %d and %d", len(rows), len(hook.Entries), reports, logging.MaxRepeats)
	}
}
