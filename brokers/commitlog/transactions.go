package commitlog

import (
	"encoding/binary"
	"slices"
	"sort"
)

// AbortedTransaction identifies an aborted transaction by its producer and first offset.
type AbortedTransaction struct{ ProducerID, FirstOffset int64 }

// transaction is a completed transaction.
type transaction struct {
	producer int64
	first    int64 // offset of its first batch
	last     int64 // of the marker that ended it
	stable   int64 // last stable offset after it ended, ignoring the high watermark
}

// appendTo appends t as an entry of Kafka's .txnindex.
func (t transaction) appendTo(b []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, 0) // version
	for _, v := range []int64{t.producer, t.first, t.last, t.stable} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return b
}

// transactions is the transaction state, derived from the batches alone; .txnindex is never read.
type transactions struct {
	open    map[int64]int64 // first offset by producer id; nil if the log never had a transaction
	ended   []transaction   // with a marker at or above the high watermark, in marker order
	aborted []transaction   // in marker order
}

// note updates the state for a complete batch.
func (ts *transactions) note(b Batch) {
	if !b.Transactional() {
		return
	}
	id := b.ProducerID()
	first, open := ts.open[id]
	if !b.Control() {
		if ts.open == nil {
			ts.open = map[int64]int64{}
		}
		if !open {
			ts.open[id] = b.BaseOffset()
		}
		return
	}
	m, ok := b.Marker()
	if !ok || !open {
		return
	}
	delete(ts.open, id)
	t := transaction{producer: id, first: first, last: b.LastOffset(), stable: b.LastOffset() + 1}
	for _, o := range ts.open {
		t.stable = min(t.stable, o)
	}
	ts.ended = append(ts.ended, t)
	if !m.Committed {
		ts.aborted = append(ts.aborted, t)
	}
}

// commit forgets the ended transactions whose markers lie below the high watermark.
func (ts *transactions) commit(high int64) {
	n := 0
	for n < len(ts.ended) && ts.ended[n].last < high {
		n++
	}
	if n > 0 {
		ts.ended = slices.Delete(ts.ended, 0, n)
	}
}

// begin forgets the aborted transactions that lie wholly below the log's start.
func (ts *transactions) begin(start int64) {
	if n := sort.Search(len(ts.aborted), func(i int) bool { return ts.aborted[i].last >= start }); n > 0 {
		ts.aborted = slices.Delete(ts.aborted, 0, n)
	}
}

// LastStableOffset returns the offset below which all records are replicated and all transactions
// are decided. It limits read_committed consumers and compaction.
func (l *Log) LastStableOffset() int64 {
	stable := l.high
	for _, first := range l.txns.open {
		stable = min(stable, first)
	}
	for _, t := range l.txns.ended {
		stable = min(stable, t.first)
	}
	return max(stable, min(l.start, l.high))
}

// Aborted returns the aborted transactions that overlap read, the result of a Read at offset from,
// or nil. Consumers with read_committed need them.
func (l *Log) Aborted(from int64, read [][]byte) []AbortedTransaction {
	i := sort.Search(len(l.txns.aborted), func(i int) bool { return l.txns.aborted[i].last >= from })
	if i == len(l.txns.aborted) || len(read) == 0 {
		return nil
	}
	to := from
	for b := range Batches(read[len(read)-1]) {
		to = b.LastOffset() + 1
	}
	var out []AbortedTransaction
	for _, t := range l.txns.aborted[i:] {
		if t.first < to {
			out = append(out, AbortedTransaction{t.producer, t.first})
		}
		if t.stable >= to { // all later ones began after what was read
			break
		}
	}
	return out
}

// rebuildTransactions recomputes the transaction state after batches were removed.
func (l *Log) rebuildTransactions() error {
	if l.txns.open == nil { // even a committed one counts: a truncation may open it again
		return nil
	}
	l.txns = transactions{}
	for _, s := range l.segments {
		if err := s.walk(0, true, func(_ int64, b Batch) bool {
			l.txns.note(b)
			return true
		}); err != nil {
			return err
		}
	}
	l.txns.commit(l.high)
	l.txns.begin(l.start)
	return nil
}

// abortedBatches identifies the batches of aborted transactions.
type abortedBatches map[int64][]transaction // by producer id, in marker order

func (ts *transactions) batches() abortedBatches {
	out := abortedBatches{}
	for _, t := range ts.aborted {
		out[t.producer] = append(out[t.producer], t)
	}
	return out
}

func (a abortedBatches) has(b Batch) bool {
	if !b.Transactional() || len(a) == 0 {
		return false
	}
	of := a[b.ProducerID()]
	i := sort.Search(len(of), func(i int) bool { return of[i].last > b.LastOffset() })
	return i < len(of) && of[i].first <= b.BaseOffset()
}
