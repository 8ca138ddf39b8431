package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"
)

// trace.go: what the controller waited for (-trace).

var opNames = map[int32]string{opCreate: "create", opDelete: "delete", opExists: "exists", opGet: "getData", opSet: "setData",
	6: "getACL", opChildren: "getChildren", 9: "sync", 12: "getChildren2", opCheck: "check", opMulti: "multi", opCreate2: "create2",
	17: "checkWatches", 18: "removeWatches", opMultiRead: "multiRead", 104: "getAllChildrenNumber", opAddWatch: "addWatch"}

// describeRequest returns the opcode, the number of operations and the first path of a request.
// In a multi it passes over checks, since nearly all begin with the same one.
func describeRequest(frame []byte) string {
	d := &rd{b: frame}
	field := func() []byte { return d.take(max(0, int(d.i32()))) }
	d.i32()
	op := d.i32()
	name, known := opNames[op]
	if !known {
		return fmt.Sprintf("opcode %d", op)
	}
	if op != opMulti && op != opMultiRead {
		return fmt.Sprintf("%-13s %5d  %s", name, 1, field())
	}
	n, first := 0, ""
	for ; ; n++ {
		op, done := d.i32(), d.i8() != 0
		d.i32()
		if done || d.bad {
			return fmt.Sprintf("%-13s %5d  %s", name, n, first)
		}
		if path := field(); first == "" && op != opCheck {
			first = fmt.Sprintf("%s (%s)", path, opNames[op])
		}
		switch op {
		case opCreate, opCreate2:
			field()
			for acls := d.i32(); acls > 0 && !d.bad; acls-- {
				d.i32()
				field()
				field()
			}
			d.i32()
		case opSet:
			field()
			d.i32()
		case opDelete, opCheck:
			d.i32()
		default: // a read, with its watch flag
			d.i8()
		}
	}
}

// printTrace prints the ZooKeeper requests since t0, and the first and last control request of each kind.
func printTrace(out io.Writer, requests []zkRequest, p *Phase, t0 time.Time, s *Span) {
	type line struct {
		ms   float64
		text string
	}
	ms := func(t time.Time) float64 { return t.Sub(t0).Seconds() * 1000 }
	var lines []line
	trip := 0
	for _, q := range requests {
		if q.sent.Before(t0) {
			continue
		}
		if q.begins {
			trip++
		}
		answered := "-"
		if !q.answered.IsZero() {
			answered = fmt.Sprintf("%.2f", ms(q.answered))
		}
		lines = append(lines, line{ms(q.sent), fmt.Sprintf("%9s %5d %4d  %s", answered, trip, q.conn, q.what)})
	}
	mark := func(ms float64, text string) { lines = append(lines, line{ms, fmt.Sprintf("%22s-- %s", "", text)}) }
	p.mu.Lock()
	for kind, name := range kindName {
		if !p.firstOfKind[kind].IsZero() {
			mark(ms(p.firstOfKind[kind]), "first "+name)
			mark(ms(p.lastOfKind[kind]), fmt.Sprintf("last %s of %d", name, p.stat[kind].Requests))
		}
	}
	p.mu.Unlock()
	if s.APIMs > 0 {
		mark(s.APIMs, "the caller has its last answer")
	}
	mark(s.WallMs+0.001, "end of wall_ms") // which was rounded down to a microsecond
	slices.SortStableFunc(lines, func(a, b line) int { return cmp.Compare(a.ms, b.ms) })
	fmt.Fprintln(out, "  sent ms  answered  trip conn  opcode          ops  first path")
	for _, l := range lines {
		fmt.Fprintf(out, "%9.2f %s\n", l.ms, l.text)
	}
}
