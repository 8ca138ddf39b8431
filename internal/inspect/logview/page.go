package logview

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Page is a window of all replicas' logs.
type Page struct {
	Rows         []Row // newest first; at one offset, the leader's record comes first
	Start, End   int64 // of all logs together
	Newer, Older int64 // the highest offsets of the neighboring pages, or -1
}

// Row is a record with the replicas that have it, or a range of offsets without one.
type Row struct {
	commitlog.Record
	From     int64 // Offset, unless the row stands for the offsets from here to there
	Gap      bool  // no log has a record there
	Err      error // why the batch there cannot be shown
	Epoch    int32
	Producer int64
	Marker   string // commit, abort or control; "" for a client's record
	Diverged bool   // the leader's log has, or will get, another record at this offset
	Copies   []Copy // by replica
}

// Copy is the state of a Row in one replica.
type Copy struct {
	Present       bool
	Committed     bool // it is below this replica's high watermark
	Open, Aborted bool // its transaction, as far as this replica knows
}

// Compare merges what Read has returned for one window. If a follower was read before the leader, it is never ahead of it
// by chance.
func Compare(replicas []Replica, leader kafka.BrokerID, w Window) Page {
	p := Page{Start: Newest, Newer: -1, Older: -1}
	lead := slices.IndexFunc(replicas, func(r Replica) bool { return r.Broker == leader && r.Err == nil })
	floor, next, d := int64(0), int64(Newest), decoder{Window: w}
	var rows []Row
	for i, r := range replicas {
		if r.Err != nil {
			continue
		}
		p.Start, p.End = min(p.Start, r.Start), max(p.End, r.End)
		if r.next < r.End {
			next = min(next, r.next)
		}
		own, complete := d.rows(r)
		if complete > r.Start {
			floor = max(floor, complete)
		}
		for _, row := range own {
			at := slices.IndexFunc(rows, row.same)
			if at < 0 {
				at, rows = len(rows), append(rows, row.Row)
				rows[at].Copies = make([]Copy, len(replicas))
			}
			rows[at].Copies[i] = row.Copy
		}
	}
	if p.Start = min(p.Start, p.End); lead >= 0 {
		markDiverged(rows, lead, &replicas[lead])
	}
	slices.SortStableFunc(rows, func(a, b Row) int { return cmp.Or(cmp.Compare(b.Offset, a.Offset), cmp.Compare(a.rank(), b.rank())) })
	step := max(p.fill(rows, min(w.Below, p.End), max(floor, p.Start), w.Count), 1) // large records make pages short
	if p.Older < 0 {
		step = w.Count // this page may be short only because the log begins here
	}
	if next != Newest {
		p.Newer = next + min(int64(step), p.End-next) - 1
	}
	return p
}

// fill takes the rows of up to count offsets in [floor, below), and adds the gaps. It returns how many offsets it took.
func (p *Page) fill(rows []Row, below, floor int64, count int) (offsets int) {
	gapDownTo := func(from int64) {
		if from < below {
			p.Rows, below = append(p.Rows, Row{Record: commitlog.Record{Offset: below - 1}, From: from, Gap: true}), from
		}
	}
	for i, row := range rows {
		if row.Offset < floor {
			break
		}
		if i == 0 || row.Offset != rows[i-1].Offset {
			if offsets == count {
				floor = row.Offset + 1
				break
			}
			offsets++
		}
		gapDownTo(row.Offset + 1)
		p.Rows, below = append(p.Rows, row), min(below, max(row.From, floor))
	}
	if gapDownTo(floor); floor > p.Start {
		p.Older = floor - 1
	}
	return offsets
}

func markDiverged(rows []Row, lead int, leader *Replica) {
	for i, row := range rows {
		taken := slices.ContainsFunc(rows, func(r Row) bool { return r.Offset == row.Offset && r.Copies[lead].Present })
		rows[i].Diverged = !row.Copies[lead].Present && (taken || leader.supersedes(row.Offset, row.Epoch))
	}
}

func (r Row) rank() int {
	if r.Diverged {
		return 1
	}
	return 0
}

// same compares the content too: after a disk was lost, one epoch may have written two records at an offset.
func (r Row) same(other Row) bool {
	return r.Offset == other.Offset && r.Epoch == other.Epoch && r.Timestamp == other.Timestamp && r.Producer == other.Producer &&
		bytes.Equal(r.Key, other.Key) && bytes.Equal(r.Value, other.Value) &&
		slices.EqualFunc(r.Headers, other.Headers, func(a, b commitlog.Header) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) })
}
