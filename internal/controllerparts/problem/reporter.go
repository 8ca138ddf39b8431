package problem

import (
	"maps"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
)

const (
	maxRows = 1000 // of one event, besides the problems that end
	maxText = 1000 // bytes; a reason may quote a znode
)

// Reporter writes problems to the log, and collects them as rows for the record of the event. The timeline, the
// dashboard and dev's terminal take them from that record. A lasting problem has a row when it begins or changes, and
// another when it ends.
type Reporter struct {
	log     logrus.FieldLogger
	repeats *logging.Repeats

	inTerm bool
	open   map[string]*lasting
	checks map[string]func() bool // whether an open problem still lasts

	events uint64 // that have begun
	event  eventRows
}

// lasting is a problem that may outlast its event.
type lasting struct {
	Problem
	since    uint64 // the event that reported it
	recorded bool   // some event has a row with its key
	replaces bool   // an earlier problem with its key was recorded
}

// eventRows has the problems of the present event.
type eventRows struct {
	wanted  bool
	rows    []Problem
	begun   int // rows that are not the end of a problem
	omitted int
}

// NewReporter returns a Reporter for a controller on standby. Its owner flushes repeats after each event.
func NewReporter(log logrus.FieldLogger, repeats *logging.Repeats) *Reporter {
	return &Reporter{log: log, repeats: repeats, open: map[string]*lasting{}, checks: map[string]func() bool{}}
}

// BeginTerm makes the rows of lasting problems carry their keys. Readers end such problems with the term, and a standby
// has none.
func (r *Reporter) BeginTerm() { r.inTerm = true }

// EndTerm forgets the lasting problems, without rows for their ends.
func (r *Reporter) EndTerm() {
	r.inTerm = false
	clear(r.open)
	clear(r.checks)
}

// BeginEvent starts an event. Unless it is recorded, its problems are only logged.
func (r *Reporter) BeginEvent(recorded bool) {
	r.events++
	r.event = eventRows{wanted: recorded}
}

// EndEvent ends the problems that no longer last. It returns the event's rows, and how many more did not fit.
func (r *Reporter) EndEvent() (rows []Problem, omitted int) {
	var past []string
	for key, lasts := range r.checks {
		if !lasts() {
			past = append(past, key)
		}
	}
	slices.Sort(past)
	for _, key := range past {
		r.End(key)
	}
	rows, omitted = r.event.rows, r.event.omitted
	r.event = eventRows{}
	return rows, omitted
}

// Log writes a line that goes only to the log, and that one event may have many of.
func (r *Reporter) Log(line Line) {
	r.repeats.Log(r.log.WithFields(line.Fields), line.Level, line.Message)
}

// Report reports a problem that ends with its event.
func (r *Reporter) Report(line Line, p Problem) { r.report(line, p) }

// Record is Report for a problem that the log has already. It only adds the row.
func (r *Reporter) Record(p Problem) { r.event.add(p) }

// AnyRecorded reports whether the present event has a row other than the end of a problem.
func (r *Reporter) AnyRecorded() bool { return r.event.begun > 0 }

// ReportUndone reports a client's write to a znode that the controller undoes at once.
func (r *Reporter) ReportUndone(path, reason, remedy string) {
	p := At(path, Refused, reason, remedy)
	p.Subject = "write to " + path
	r.Report(Warning(path+": "+reason, nil), p)
}

// ReportFailedWrite reports a write of the controller that ZooKeeper has refused with err.
func (r *Reporter) ReportFailedWrite(line Line, path string, err error, remedy string) {
	p := At(path, Refused, err.Error(), remedy)
	p.Subject = "the controller's write to " + path
	line.Fields = maps.Collect(maps.All(line.Fields)) // a copy that is not nil
	line.Fields[logrus.ErrorKey] = err
	r.Report(line, p)
}

// ReportWhile reports a problem that stays visible while lasts returns true. It is reported again only if its subject
// or reason changes. key identifies it among all problems. lasts is called after every event, so it must be quick;
// if it is nil, the problem lasts until End.
func (r *Reporter) ReportWhile(key string, line Line, p Problem, lasts func() bool) {
	old := r.open[key]
	if old == nil || old.Subject != p.Subject || old.Reason != p.Reason {
		if r.inTerm {
			p.Key = key
		}
		replaces := old != nil && old.recorded
		recorded := r.report(line, p)
		r.open[key] = &lasting{Problem: p, since: r.events, recorded: recorded || replaces, replaces: replaces}
	}
	if lasts == nil {
		delete(r.checks, key)
	} else {
		r.checks[key] = lasts
	}
}

// AnyOpen reports whether some problem of ReportWhile has not ended. Loops ask this to save building keys.
func (r *Reporter) AnyOpen() bool { return len(r.open) > 0 }

// IsOpen reports whether a problem of ReportWhile has not ended.
func (r *Reporter) IsOpen(key string) bool { return r.open[key] != nil }

// End ends a problem of ReportWhile, if there is one.
func (r *Reporter) End(key string) {
	p := r.open[key]
	if p == nil {
		return
	}
	delete(r.open, key)
	delete(r.checks, key)
	switch {
	case !p.recorded || p.Key == "":
	case p.since == r.events && !p.replaces: // it has not lasted after all
		r.event.dropKey(key)
	default:
		r.event.addEnd(p.Problem)
	}
}

func (r *Reporter) report(line Line, p Problem) (recorded bool) {
	entry := r.log.WithFields(line.Fields).WithFields(logrus.Fields{logging.OutcomeField: string(p.Outcome), "reason": p.Reason})
	if p.Path != "" {
		entry = entry.WithField("path", p.Path)
	}
	if p.Remedy != "" {
		entry = entry.WithField("remedy", p.Remedy)
	}
	r.repeats.Log(entry, line.Level, line.Message)
	return r.event.add(p)
}

// add adds a row, and reports whether there was room.
func (e *eventRows) add(p Problem) bool {
	if !e.wanted {
		return false
	}
	if e.begun == maxRows {
		e.omitted++
		return false
	}
	e.begun++
	e.rows = append(e.rows, shortened(p))
	return true
}

func (e *eventRows) addEnd(p Problem) {
	p.Ended, p.Remedy = true, ""
	e.rows = append(e.rows, shortened(p))
}

func (e *eventRows) dropKey(key string) {
	for i := range e.rows {
		if row := &e.rows[i]; row.Key == key && !row.Ended {
			row.Key = ""
		}
	}
}

func shortened(p Problem) Problem {
	for _, text := range []*string{&p.Subject, &p.Reason, &p.Remedy} {
		if len(*text) > maxText {
			*text = strings.ToValidUTF8((*text)[:maxText], "") + "…"
		}
	}
	return p
}
