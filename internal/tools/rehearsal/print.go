package rehearsal

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// maxRows is how many partitions the table lists.
const maxRows = 20

// Print writes the report for people: the answer, findings, partitions and cost.
func (r *Report) Print(w io.Writer, style report.Style) error {
	var b bytes.Buffer
	b.WriteString(report.Wrap("", "  ", r.answer) + "\n")
	if err := report.PrintFindings(&b, r.Findings, style); err != nil {
		return err
	}
	r.printMoves(&b)
	if r.Spread != nil {
		_ = r.Spread.Print(&b, r.Copy.Bytes != nil) // a buffer takes every write
		r.notEmpty.Print(&b)
		b.WriteByte('\n')
	}
	r.printSteps(&b)
	r.printWrites(&b)
	line := func(label, text string) {
		if text != "" {
			b.WriteString(report.Wrap(fmt.Sprintf("%-10s", label), strings.Repeat(" ", 10), text))
		}
	}
	var stuck, assumed []string
	for _, s := range r.Stuck {
		stuck = append(stuck, s.About+" ("+s.Why+")")
	}
	for _, a := range r.Assumed {
		if a.Topics > 0 {
			a.From += "; overridden by " + humanize.Counted(a.Topics, "topic")
		}
		assumed = append(assumed, fmt.Sprintf("%s=%s (%s)", a.Key, a.Value, a.From))
	}
	if r.Steps > 0 {
		line("cost", r.cost())
	}
	line("waiting", humanize.List(stuck))
	if n := len(r.Takeover.Moves); n > 0 {
		line("note", "starting the simulated controller already changed "+humanize.Counted(n, "partition")+", before your action")
	}
	if len(r.limits) > 0 {
		line("assumed", strings.Join(assumed, ", "))
		line("limits", strings.Join(r.limits, "; "))
	}
	_, err := b.WriteTo(w)
	return err
}

// printMoves lists the partitions that change, worst first.
func (r *Report) printMoves(b *bytes.Buffer) {
	if len(r.Moves) == 0 || r.carriedOut {
		return
	}
	notes := r.notes()
	names := slices.SortedFunc(maps.Keys(r.Moves), func(a, b string) int {
		return cmp.Or(cmp.Compare(notes[b].rank, notes[a].rank), r.Moves[a].partition.Compare(r.Moves[b].partition))
	})
	rows := [][]string{{"PARTITION", "LEADER", "REPLICAS", "ISR", "NOTE"}}
	for _, name := range names[:min(maxRows, len(names))] {
		m := r.Moves[name]
		replicas := humanize.BrokerList(m.Replicas)
		if len(m.Add) > 0 && m.PreferredBefore != kafka.NoLeader {
			replicas += " +" + humanize.BrokerList(m.Add)
		}
		if len(m.Remove) > 0 && len(m.Replicas) > 0 {
			replicas += " -" + humanize.BrokerList(m.Remove)
		}
		rows = append(rows, []string{report.Printable(name), arrow(m.LeaderBefore, m.LeaderAfter), replicas, humanize.BrokerList(m.ISRAfter), notes[name].text})
	}
	printColumns(b, rows)
	if len(names) > maxRows {
		fmt.Fprintf(b, "and %d more; -o json lists all\n", len(names)-maxRows)
	}
	b.WriteByte('\n')
}

// note is the worst that happens to a partition. A higher rank is worse.
type note struct {
	rank int
	text string
}

func (r *Report) notes() map[string]note {
	notes := map[string]note{}
	add := func(name string, applies bool, n note) {
		if applies && n.rank > notes[name].rank {
			notes[name] = n
		}
	}
	for name, m := range r.Moves {
		if m.onlyEpoch {
			notes[name] = note{-1, "new leader epoch only"}
		}
		add(name, m.changesLeader(), note{1, ""})
		add(name, m.PreferredBefore == kafka.NoLeader, note{2, "new"})
	}
	for name, loss := range r.Destroys {
		add(name, true, note{8, string(loss)})
	}
	for _, s := range r.Stuck {
		add(s.About, true, note{5, "stuck"})
	}
	for _, w := range r.Windows {
		steps := " for " + humanize.Counted(w.Steps, "step")
		add(w.Partition, w.What == UnderMinISR, note{3, "under min ISR" + steps})
		add(w.Partition, w.What == Leaderless, note{4, "no leader" + steps})
		add(w.Partition, w.What == UnderMinISR && w.Ends == nil, note{6, "stays under min ISR"})
		add(w.Partition, w.What == Leaderless && w.Ends == nil, note{7, "stays offline"})
	}
	return notes
}

// printColumns aligns rows. A cell that is too long, such as a topic name, does
// not widen its column but makes its row continue on the next line.
func printColumns(b *bytes.Buffer, rows [][]string) {
	widths := make([]int, len(rows[0]))
	room := report.Width
	for i := len(widths) - 1; i >= 0; i-- {
		for _, row := range rows {
			if need := len(row[i]) + 2; need <= room {
				widths[i] = max(widths[i], need)
			}
		}
		room -= widths[i]
	}
	for _, row := range rows {
		line, column := "", 0
		for i, cell := range row {
			if i > 0 && len(line) >= column {
				b.WriteString(line + "\n")
				line = ""
			}
			line, column = fmt.Sprintf("%-*s%s", column, line, cell), column+widths[i]
		}
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
}

// printSteps leaves out the steps without effect, which are mostly responses.
func (r *Report) printSteps(b *bytes.Buffer) {
	const indent = "  "
	for _, s := range r.StepList {
		if s.Writes+s.Requests == 0 {
			continue
		}
		b.WriteString(report.Wrap("", indent, fmt.Sprintf("step %d: %s (%s): %s, %s", s.Step, s.Event, s.Cause,
			humanize.Counted(s.Writes, "write"), humanize.Counted(s.Requests, "request"))))
		var leaders []string
		for _, l := range s.Leaders {
			leaders = append(leaders, l.Partition+" "+arrow(l.From, l.To))
		}
		if leaders != nil {
			b.WriteString(report.Wrap(indent, indent, "leaders: "+humanize.List(leaders)))
		}
	}
	if len(r.StepList) > 0 {
		b.WriteByte('\n')
	}
}

func (r *Report) printWrites(b *bytes.Buffer) {
	for _, w := range r.WriteList {
		fmt.Fprintf(b, "step %d: %s %s\n", w.Step, w.Op, report.Printable(w.Path))
		if w.Data != "" {
			fmt.Fprintf(b, "  %s\n", report.Printable(w.Data))
		}
	}
	if len(r.WriteList) > 0 {
		b.WriteByte('\n')
	}
}

func (r *Report) cost() string {
	writes, requests := 0, 0
	for _, n := range r.Writes {
		writes += n
	}
	for _, q := range r.Requests {
		requests += q.LeaderAndISR + q.UpdateMetadata + q.StopReplica
	}
	text := humanize.Counted(writes, "znode write") + r.route + "; " + humanize.Counted(requests, "request") + "; " + humanize.Counted(r.Steps, "step")
	c := r.Copy
	if c.Replicas == 0 {
		return text
	}
	copies := "copies " + humanize.Counted(c.Replicas, "replica")
	if c.Bytes != nil {
		copies += ", " + humanize.Bytes(*c.Bytes)
	}
	if c.Seconds != nil {
		copies += fmt.Sprintf(", %s at %s/s", humanize.Seconds(*c.Seconds), humanize.Bytes(c.throttle))
	}
	return copies + "; " + text
}

func arrow(from, to kafka.BrokerID) string {
	name := func(id kafka.BrokerID) string {
		if id < 0 {
			return "none"
		}
		return strconv.Itoa(int(id))
	}
	if from == to {
		return name(to)
	}
	return name(from) + " -> " + name(to)
}
