package playback

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// never is the number of an event that the record does not have.
const never = math.MaxUint64

var codeOK, codeNoNode = zkpaths.OK.String(), zkpaths.NoNode.String()

// builder makes a past from events in the order of their starts, except where a leader's line has been moved.
type builder struct {
	past     past
	began    time.Time
	epoch    int32  // of the latest controller
	complete uint64 // see Record
	lost     int    // calls whose answer never came

	from    *source                                   // the current event
	granted map[kafka.TopicPartition][]kafka.BrokerID // ISRs that a leader asked for and has yet to report
	midway  midway
}

// source is an event as a witness of what is in ZooKeeper.
type source struct {
	seq        uint64
	run        string
	start, end time.Time
	zxid       int64 // only in an imported record
	inCharge   bool  // it is of the latest controller, whose session has seen all that others did before
}

func newBuilder(began time.Time) *builder {
	return &builder{past: newPast(), began: began, complete: never, granted: map[kafka.TopicPartition][]kafka.BrokerID{},
		midway: midway{replicas: map[string][]toldReplicas{}, brokers: map[kafka.BrokerID]bool{}}}
}

func (b *builder) apply(e *event) {
	if e.IsNote() || e.IsProposal() {
		return // it says nothing about znodes
	}
	b.from = &source{seq: e.RingSeq, run: e.Run, start: e.Time, end: e.Time.Add(time.Duration(e.Micros) * time.Microsecond)}
	b.from.zxid, _ = strconv.ParseInt(e.Zxid, 0, 64)
	if e.rows == nil {
		b.lookBack(e)
		b.leaderReport(&e.Event)
	} else {
		// A won election counts even with a lower epoch: the file may go on with a new cluster.
		b.from.inCharge = e.rows.Txn != nil || e.rows.Active && (e.Epoch >= b.epoch || e.wrote(zkpaths.ControllerEpoch))
		if b.from.inCharge {
			b.epoch = e.Epoch
		}
		b.lookBack(e)
		b.applyRows(e)
		for _, d := range e.rows.Decisions {
			if d.Cause == "alter-partition" {
				b.granted[kafka.TopicPartition{Topic: d.Topic, Partition: d.Partition}] = d.After.ISR
			}
		}
	}
	b.takeStock(e)
}

func (e *event) wrote(path string) bool {
	return slices.ContainsFunc(e.Writes, func(w timeline.Write) bool { return w.Path == path })
}

// applyRows keeps the order of reads and writes. Form 1 does not have it, so there the reads come first.
func (b *builder) applyRows(e *event) {
	reads, writes := e.rows.Reads, e.rows.Writes
	for _, call := range e.rows.Calls {
		if call.Op == "read" {
			reads = applyFirst(reads, call.Rows, b.read)
			continue
		}
		writes = applyFirst(writes, call.Rows, b.write)
		if slices.Contains(call.Is, "unknown-outcome") {
			b.lost++
		}
	}
	applyFirst(reads, len(reads), b.read)
	applyFirst(writes, len(writes), b.write)
}

func applyFirst[T any](rows []T, n int, apply func(*T)) (rest []T) {
	n = max(0, min(n, len(rows)))
	for i := range n {
		apply(&rows[i])
	}
	return rows[n:]
}

func (b *builder) read(r *record.RecordedRead) {
	if !validPath(r.Path) || r.Code != codeOK && r.Code != codeNoNode {
		return
	}
	n := b.past.node(r.Path)
	switch {
	case r.Code == codeNoNode:
		b.sawAbsent(n)
	case r.Op == "getData":
		b.sawContent(n, version{b.from.seq, payload(r.Path, r.Data),
			zkpaths.Stat{Czxid: r.Czxid, Mzxid: r.Mzxid, Version: r.Version, EphemeralOwner: r.Owner, Mtime: r.Mtime}, exact})
	case r.Op == "getChildren":
		b.sawPresent(n)
		b.sawChildren(n, r.Children)
	default:
		b.sawPresent(n)
	}
}

// payload leaves out secrets once more, since files of form 1 may have them.
func payload(path string, data *string) []byte {
	if data == nil {
		return nil
	}
	clean, _ := zkmeta.Redact(path, []byte(*data))
	return clean
}

// overlaps reports whether the current event may have looked at a node before its witness, though it began later.
func (b *builder) overlaps(n *node) bool {
	return n.witness != nil && n.witness.run != b.from.run && b.from.start.Before(n.witness.end)
}

// doubtful reports whether the current event may have an outdated view of whether n exists. That is so if it is
// not from the active controller, and ran at the same time as the event that last saw n.
func (b *builder) doubtful(n *node) bool { return !b.from.inCharge && b.overlaps(n) }

func (b *builder) sawAbsent(n *node) {
	if !b.doubtful(n) {
		n.remove(b.from.seq)
		n.witness = b.from
	}
}

func (b *builder) sawPresent(n *node) {
	if !n.now().exists() && !b.doubtful(n) {
		n.put(version{seq: b.from.seq, kind: blank})
		n.witness = b.from
	}
}

func (b *builder) sawChildren(n *node, names []string) {
	listed := make(map[*node]bool, len(names))
	for _, name := range names {
		if p := n.path + "/" + name; validPath(p) {
			child := b.past.node(p)
			listed[child] = true
			b.sawPresent(child)
		}
	}
	for _, child := range n.present() {
		if !listed[child] {
			b.sawAbsent(child)
		}
	}
	if b.from.inCharge { // others read no further than the names
		n.listed = cmp.Or(n.listed, b.from.seq)
	}
}

func (b *builder) sawContent(n *node, v version) {
	switch {
	case n.untold() && v.stat.Mtime != 0 && v.stat.Mtime < b.began.UnixMilli():
		n.backdate(v)
	case b.stale(n, v.stat):
		return
	default:
		n.put(v)
	}
	if b.from.inCharge || !b.overlaps(n) {
		n.witness = b.from
	}
}

// stale reports whether a read shows something older than what is known.
func (b *builder) stale(n *node, read zkpaths.Stat) bool {
	now := n.now()
	known := now.stat
	switch {
	case now.kind == absent && len(n.versions) > 1:
		ended := n.versions[len(n.versions)-2].stat.Czxid
		return !b.from.inCharge && (read.Czxid == ended && ended != 0 || read.Czxid == 0 && b.overlaps(n))
	case now.kind <= blank, now.kind == inferred && b.from.inCharge:
		return false
	case read.Czxid != 0 && read.Czxid == known.Czxid:
		return read.Version < known.Version
	case read.Czxid != 0 && known.Czxid != 0:
		return read.Czxid < known.Czxid && !b.from.inCharge
	case read.Version == known.Version:
		return b.doubtful(n) // it may be of an earlier node with this name
	}
	// For the controller in charge, a lower version means that the node was made anew.
	return read.Version < known.Version && (!b.from.inCharge || b.overlaps(n))
}

func (b *builder) write(w *record.RecordedWrite) {
	path := w.Path
	if w.Op == "create-sequential" {
		path = w.Created
	}
	if w.Code != codeOK || w.Op == "check" || !validPath(path) {
		return
	}
	n := b.past.node(path)
	now := n.now()
	v := version{b.from.seq, payload(path, w.Data), zkpaths.Stat{Czxid: b.from.zxid, Mzxid: b.from.zxid, Mtime: b.from.start.UnixMilli()}, exact}
	switch {
	case w.Op == "delete":
		n.remove(b.from.seq)
	case w.Op != "set":
		if n.listed == 0 && b.from.zxid != 0 { // a log has all that happens below a new node
			n.listed = b.from.seq
		}
		n.put(v)
	case now.kind == exact && w.Version < now.stat.Version && (n.witness == b.from || b.overlaps(n)):
		return // what came of this write has been read already
	default:
		v.stat.Version, v.stat.Czxid, v.stat.EphemeralOwner = w.Version, now.stat.Czxid, now.stat.EphemeralOwner
		n.put(v)
	}
	n.witness = b.from
}

// leaderReport shows a change that a leader wrote itself, seconds before the controller hears of it. It counts only if
// it fits the state, since the reports in old logs have no version.
func (b *builder) leaderReport(e *timeline.Event) {
	c := &e.Changes[0]
	tp := kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}
	if isr, ok := b.granted[tp]; ok && sameSet(isr, c.To.ISR) {
		delete(b.granted, tp)
		return // the controller wrote it, and may have undone it since
	}
	n := b.past[zkpaths.PartitionStatePath(tp)]
	now := n.at(never)
	l, err := zkpaths.DecodePartitionState(tp, now.data, now.stat.Version)
	if err != nil || e.OlderThan(now.stat.Version) || l.Leader != c.To.Leader || !sameSet(l.ISR, c.From.ISR) {
		return
	}
	l.ISR = c.To.ISR
	stat := zkpaths.Stat{Czxid: now.stat.Czxid, Version: now.stat.Version, Mtime: b.from.start.UnixMilli()}
	if stat.Version >= 0 {
		stat.Version++
	}
	n.put(version{b.from.seq, zkpaths.EncodePartitionState(l), stat, inferred})
	n.witness = b.from
}
