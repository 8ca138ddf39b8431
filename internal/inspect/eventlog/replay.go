package eventlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Replayer replays the runs in record files, each with a controller of its own. The zero value is ready for use.
type Replayer struct {
	Only  string     // if set, the one run to replay
	Until uint64     // if set, the last event to replay of each run
	Show  func(Step) // if set, it is called for each event that went the same way
	// AnyRevision reports a difference also in a run of another Revision. Otherwise such a run only stops there.
	AnyRevision bool

	result Result
	runs   map[string]*Run
}

// Step is an event that was replayed.
type Step struct {
	Event *Event
	sent  []control.Request // as the replayed controller sent them
}

// Result is the report of a replay.
type Result struct {
	Report     string      `json:"report"`
	Schema     int         `json:"schema"`
	Exit       report.Exit `json:"exit"`
	Events     int         `json:"events"` // that went the same way
	Writes     int         `json:"writes"`
	Requests   int         `json:"requests"`
	Runs       []*Run      `json:"runs"`
	Difference *Difference `json:"difference"`
	Warnings   []string    `json:"warnings,omitempty"` // the first maxWarnings
	Skipped    int         `json:"skipped_lines"`
}

const maxWarnings = 8

// Run says how far the events of one controller were replayed.
type Run struct {
	Run        string         `json:"run"`
	Controller kafka.BrokerID `json:"controller"` // -1 without a header
	Program    string         `json:"program,omitempty"`
	Events     uint64         `json:"events"`
	Missing    string         `json:"missing,omitempty"` // why the rest cannot be replayed

	revision int
	player   *player // nil once the run has stopped
}

// Difference is the first point at which the controller did not do what was recorded.
type Difference struct {
	Run      string    `json:"run"`
	Seq      uint64    `json:"seq"`
	Event    string    `json:"event"`
	Time     time.Time `json:"time"`
	File     string    `json:"file"`
	Line     int       `json:"line"`
	At       string    `json:"at"`
	Recorded string    `json:"recorded"`
	Replayed string    `json:"replayed"`
}

// Read replays a file up to the first difference. Its runs may continue those of earlier calls.
func (r *Replayer) Read(ctx context.Context, name string, in io.Reader) error {
	for entries := NewReader(in); r.result.Difference == nil && ctx.Err() == nil; {
		e, err := entries.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("%s: %w", name, err)
		case e.Warning != "":
			if r.result.Skipped++; r.result.Skipped <= maxWarnings {
				r.result.Warnings = append(r.result.Warnings, fmt.Sprintf("%s:%d: %s", name, e.Line, e.Warning))
			}
		case r.Only != "" && e.Run != r.Only:
		case e.Header != nil:
			r.run(e)
		case e.Gap > 0 && r.runs[e.Run] != nil: // otherwise it is a gap in brokers' ISR changes
			r.runs[e.Run].stop(fmt.Sprintf("the next %s could not be written: the disk was full or too slow", humanize.Counted(e.Gap, "event")))
		case e.Event != nil:
			if d := r.play(ctx, r.run(e), e.Event); d != nil {
				d.File, d.Line, r.result.Difference = name, e.Line, d
			}
		}
	}
	return ctx.Err()
}

// run returns the run of an entry, starting it if the entry is its first.
func (r *Replayer) run(e Entry) *Run {
	if run := r.runs[e.Run]; run != nil {
		return run
	}
	run := &Run{Run: e.Run, Controller: kafka.NoController}
	switch {
	case e.Header != nil && e.Header.Imported:
		run.Missing = "an imported log has only writes, not the controller's inputs; read it with timeline show"
	case e.Header != nil:
		var err error
		run.player, err = newPlayer(e.Header)
		run.Controller, run.Program, run.Missing = e.Header.Options.ID, e.Header.Program, errorText(err)
		run.revision = e.Header.Revision
	case e.Run == "":
		run.Missing = "an event log of form 1 lacks the options, brokers' answers, the czxid of reads, the clock and random numbers; " +
			"read it with timeline show, or write a new log with this release"
	default:
		run.Missing = "its header with the controller's options is missing; give the whole file, as --event-log wrote it"
	}
	if r.runs == nil {
		r.runs = map[string]*Run{}
	}
	r.runs[e.Run], r.result.Runs = run, append(r.result.Runs, run)
	return run
}

func (run *Run) stop(missing string) {
	if run.player != nil {
		run.player, run.Missing = nil, missing
	}
}

func (r *Replayer) play(ctx context.Context, run *Run, e *Event) *Difference {
	p := run.player
	if p == nil {
		return nil
	}
	if e.Seq <= run.Events {
		run.stop(fmt.Sprintf("event %d is repeated; give each file once", e.Seq))
		return nil
	}
	if e.Seq != run.Events+1 {
		run.stop(fmt.Sprintf("event %d is missing, and the next is %d; replay needs every event since the controller started, "+
			"so give all files, oldest first (FILE.1 FILE)", run.Events+1, e.Seq))
		return nil
	}
	if err := p.play(ctx, e); err != nil {
		run.stop(fmt.Sprintf("event %d: %v", e.Seq, err))
		return nil
	}
	if p.difference != nil && run.revision != Revision && !r.AnyRevision {
		run.stop(fmt.Sprintf("the controller has changed (the log is of revision %d, this program of %d) and cannot repeat event %d, %s; "+
			"replay with the program that wrote the log, or see the change with --any-revision", run.revision, Revision, e.Seq, e.Event))
		return nil
	}
	if p.difference != nil {
		return p.difference
	}
	run.Events++
	r.result.Events++
	r.result.Writes += len(e.Writes)
	r.result.Requests += len(e.Requests)
	if r.Show != nil {
		r.Show(p.step)
	}
	if e.Seq == r.Until {
		run.stop("")
	}
	return nil
}

// Result returns the report so far. Its Exit is Usage if nothing could be replayed, and Incomplete if only a part could.
func (r *Replayer) Result() Result {
	res := r.result
	res.Report, res.Schema, res.Exit, res.Runs = "replay", 1, report.OK, append([]*Run{}, res.Runs...)
	for _, run := range res.Runs {
		if run.Missing != "" {
			res.Exit = report.Incomplete
		}
	}
	if res.Difference != nil {
		res.Exit = report.Findings
	} else if res.Events == 0 {
		res.Exit = report.Usage
	}
	return res
}
