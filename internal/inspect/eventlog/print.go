package eventlog

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	nothing    = "(nothing)"
	timeLayout = "2006-01-02 15:04:05.000Z"
)

// Print writes the result for people.
func (r Result) Print(w io.Writer) error {
	var b strings.Builder
	line := func(format string, args ...any) {
		b.WriteString(strings.TrimRight(report.Wrap("", "  ", fmt.Sprintf(format, args...)), "\n") + "\n")
	}
	for _, warning := range r.Warnings {
		line("warning: %s", warning)
	}
	if more := r.Skipped - len(r.Warnings); more > 0 {
		line("warning: and %d more", more)
	}
	for _, run := range r.Runs {
		name := "run " + cmp.Or(run.Run, "without a name")
		if run.Controller != kafka.NoController {
			name += fmt.Sprint(" of controller ", run.Controller)
		}
		switch done := humanize.Counted(int(run.Events), "event"); {
		case run.Missing == "":
			line("%s: %s", name, done)
		case run.Events == 0:
			line("%s cannot be replayed: %s", name, run.Missing)
		default:
			line("%s stops after %s: %s", name, done, run.Missing)
		}
	}
	events := humanize.Counted(r.Events, "event")
	totals := fmt.Sprintf("%s, %s, %s", events, humanize.Counted(r.Writes, "write"), humanize.Counted(r.Requests, "request"))
	switch d := r.Difference; {
	case d != nil:
		b.WriteByte('\n')
		line("event %s:%d, %s at %s, goes another way", d.Run, d.Seq, d.Event, d.Time.UTC().Format(timeLayout))
		line("%s:%d: %s", d.File, d.Line, d.At)
		sideBySide(&b, d.Recorded, d.Replayed)
		line("different: after %s that went the same way", events)
	case r.Exit == report.OK:
		line("same: %s", totals)
	case r.Exit != report.Usage:
		line("%s: the same as far as replayed: %s", r.Exit, totals)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// sideBySide writes two texts in columns, and marks the lines that differ. Of long texts it shows the beginning and
// the lines around the first difference.
func sideBySide(b *strings.Builder, left, right string) {
	const width, context = (report.Width - 6) / 2, 6
	l, r := fold(left, width), fold(right, width)
	n := max(len(l), len(r))
	l, r = append(l, make([]string, n-len(l))...), append(r, make([]string, n-len(r))...)
	first := 0
	for first < n && l[first] == r[first] {
		first++
	}
	fmt.Fprintf(b, "\n  %-*s   REPLAYED\n", width, "LOGGED")
	shown := func(i int) bool { return i < context || i > first-context && i < first+context }
	for i := range n {
		mark := ' '
		if l[i] != r[i] {
			mark = '|'
		}
		if shown(i) {
			b.WriteString(strings.TrimRight(fmt.Sprintf("  %-*s %c %s", width, l[i], mark, r[i]), " ") + "\n")
		} else if shown(i - 1) {
			b.WriteString("  ...\n")
		}
	}
	b.WriteByte('\n')
}

// fold cuts text into printable lines of at most width characters.
func fold(text string, width int) (lines []string) {
	for line := range strings.SplitSeq(text, "\n") {
		for chunk := range slices.Chunk([]rune(report.Printable(line)), width) {
			lines = append(lines, string(chunk))
		}
	}
	return lines
}

// Print writes the event with all its writes and requests, one row per line.
func (s Step) Print(w io.Writer) {
	line := func(format string, args ...any) { fmt.Fprintln(w, report.Printable(fmt.Sprintf(format, args...))) }
	states := func(ps []*control.PartitionState) {
		for _, p := range ps {
			line("    %s leader=%d leader_epoch=%d isr=%s replicas=%s", p.TopicPartition, p.Leader, p.LeaderEpoch, humanize.BrokerList(p.ISR), humanize.BrokerList(p.Replicas))
		}
	}
	e := s.Event
	line("%s:%d %s %s", e.Run, e.Seq, e.Time.UTC().Format(timeLayout), e.Event)
	for _, write := range e.Writes {
		line("  %s %s: %s", write.Op, write.Path, write.Code)
		if write.Data != nil {
			line("    %s", *write.Data)
		}
	}
	for i, r := range s.sent {
		line("  %s to broker %d", r.Kind(), e.Requests[i].To)
		switch r := r.(type) {
		case *control.LeaderAndISRRequest:
			states(r.Partitions)
		case *control.UpdateMetadataRequest:
			states(r.Partitions)
		case *control.StopReplicaRequest:
			for _, p := range r.Partitions {
				line("    %s leader_epoch=%d delete=%t", p.TopicPartition, p.LeaderEpoch, p.Delete)
			}
		}
	}
}

func rowText[Row any](rows []Row, i int, describe func(Row) string) string {
	if i >= len(rows) {
		return nothing
	}
	return describe(rows[i])
}

func readText(r record.RecordedRead) string {
	if r.Watch {
		return r.Op + " and watch\n" + r.Path
	}
	return r.Op + "\n" + r.Path
}

func writeText(w record.RecordedWrite) string {
	s := w.Op
	if !strings.HasPrefix(w.Op, "create") {
		s += fmt.Sprint(" if version ", w.Expect)
	}
	if s += "\n" + w.Path; w.Data != nil {
		s += "\n" + cmp.Or(*w.Data, "(empty)")
	}
	return s
}

func requestText(r record.RecordedRequest) string {
	return fmt.Sprintf("%s to broker %d\n%s, hash %s\n%v", r.Kind, r.To, humanize.Counted(len(r.Partitions)+r.Omitted, "partition"), r.Hash, humanize.List(r.Partitions))
}

func callText(c Call) string { return fmt.Sprintf("%s with fence %d", c.Op, c.Fence) }

func roleText(r record.Record) string {
	return fmt.Sprintf("active: %t\ncontroller epoch: %d", r.Active, r.Epoch)
}
