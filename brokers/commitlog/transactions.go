package commitlog

import (
	"encoding/binary"
	"slices"
	"sort"
)

// AbortedTransaction says that what a producer wrote from an offset on, up to the
// end of its transaction, is void.
type AbortedTransaction struct{ ProducerID, FirstOffset int64 }

// transaction is one that has ended.
type transaction struct {
	producer int64
	first    int64 // offset of its first batch
	last     int64 // of the marker that ended it
	stable   int64 // the last stable offset once it had ended, as if all were committed
}

// appendTo writes a row of Kafka's .txnindex.
func (t transaction) appendTo(b []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, 0) // version
	for _, v := range []int64{t.producer, t.first, t.last, t.stable} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return b
}

// transactions are what a log's batches say of them. Nobody but the log itself
// says more: Kafka's .txnindex is made of the same batches.
type transactions struct {
	open    map[int64]int64 // offset of the first batch, by producer id; nil: the log has had none
	ended   []transaction   // whose end is not committed yet, by their ends
	aborted []transaction   // by their ends
}

// note keeps what a whole batch says.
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
	committed, ok := b.endsTransaction()
	if !ok || !open {
		return
	}
	delete(ts.open, id)
	t := transaction{producer: id, first: first, last: b.LastOffset(), stable: b.LastOffset() + 1}
	for _, o := range ts.open {
		t.stable = min(t.stable, o)
	}
	ts.ended = append(ts.ended, t)
	if !committed {
		ts.aborted = append(ts.aborted, t)
	}
}

// endsTransaction reads the marker in a control batch; not ok: it has none.
func (b Batch) endsTransaction() (committed, ok bool) {
	_ = b.each(nil, DefaultMaxDecompressed, func(r *raw) error {
		if len(r.key) >= 4 { // version, kind
			kind := binary.BigEndian.Uint16(r.key[2:])
			committed, ok = kind == 1, kind <= 1
		}
		return nil
	})
	return committed, ok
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

// LastStableOffset is the offset below which all is committed and no transaction
// is undecided: consumers with read_committed, and compaction, go no further.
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

// Aborted gives the aborted transactions that concern what Read gave from an offset
// on, for consumers with read_committed.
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

// reckonTransactions finds out anew what the batches say, once some of them went.
func (l *Log) reckonTransactions() error {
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

// abortedBatches tells which batches are void.
type abortedBatches map[int64][]transaction // by producer, by their ends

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
