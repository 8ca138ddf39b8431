package clusteradmin

import (
	"fmt"
	"io"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// moveProgress shows how far a plan has come: on a terminal in one line that is
// rewritten, otherwise in a line every ten seconds and one after each batch.
type moveProgress struct {
	w        io.Writer
	terminal bool
	prefix   string

	left          map[string]int64 // bytes, by unfinished partition
	moves         int
	bytes, copied int64
	estimate      *float64 // seconds for the whole plan

	began, printed time.Time
	unfinished     string // the latest line, unless it was printed with its line break
}

func newMoveProgress(w io.Writer, moves []zkpaths.Reassignment, cost reassignplan.Cost) *moveProgress {
	p := &moveProgress{w: w, left: map[string]int64{}, moves: len(moves), estimate: cost.Seconds}
	for _, m := range moves {
		p.left[m.Partition.String()] = cost.ByPartition[m.Partition]
		p.bytes += cost.ByPartition[m.Partition]
	}
	return p
}

// update counts the moves that are complete. A remark replaces the time left.
func (p *moveProgress) update(results []Result, remark string) {
	if p.began.IsZero() {
		p.began = time.Now()
	}
	for _, r := range results {
		if r.Result == resultComplete {
			p.copied += p.left[r.Item]
			delete(p.left, r.Item)
		}
	}
	line := fmt.Sprintf("%s%d of %s moved", p.prefix, p.moves-len(p.left), humanize.Counted(p.moves, "partition"))
	if p.bytes > 0 {
		line += ", " + humanize.Bytes(p.copied) + " of " + humanize.Bytes(p.bytes)
	}
	if remark != "" {
		line += "; " + report.Printable(remark)
	} else if s := p.secondsLeft(); s >= 1 {
		line += ", about " + humanize.Seconds(s) + " left"
	}
	if p.unfinished = line; p.terminal {
		fmt.Fprintf(p.w, "\r%.79s\x1b[K", line)
	} else if time.Since(p.printed) >= 10*time.Second {
		p.endLine()
	}
}

// secondsLeft extrapolates from what is done or, before that, relies on the throttle.
func (p *moveProgress) secondsLeft() float64 {
	elapsed, done := time.Since(p.began).Seconds(), 1-float64(len(p.left))/float64(p.moves)
	if p.bytes > 0 {
		done = float64(p.copied) / float64(p.bytes)
	}
	switch {
	case done > 0:
		return elapsed/done - elapsed
	case p.estimate != nil:
		return *p.estimate - elapsed
	}
	return 0
}

func (p *moveProgress) endLine() {
	switch {
	case p.unfinished == "":
	case p.terminal:
		fmt.Fprintln(p.w)
	default:
		fmt.Fprintln(p.w, p.unfinished)
	}
	p.unfinished, p.printed = "", time.Now()
}
