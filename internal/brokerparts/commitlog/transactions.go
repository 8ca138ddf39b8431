package commitlog

import (
	"math"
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

// endingFrom returns the index of the first transaction whose marker is at or above an offset.
func endingFrom(ts []transaction, offset int64) int {
	return sort.Search(len(ts), func(i int) bool { return ts[i].last >= offset })
}

// transactions is the state of a log's transactions. Each open one has an entry in producers.
type transactions struct {
	open    map[int64]int64 // first offset by producer id
	oldest  int64           // the lowest of those, if there are any
	ended   []transaction   // with a marker at or above the high watermark, in marker order
	aborted []transaction   // in marker order
}

// firstOffset returns where a producer's open transaction begins, or -1.
func (ts *transactions) firstOffset(id int64) int64 {
	if first, open := ts.open[id]; open {
		return first
	}
	return -1
}

// openAt records that a producer has an open transaction, which begins at first or earlier.
func (ts *transactions) openAt(id, first int64) {
	if known, open := ts.open[id]; open && known <= first {
		return
	}
	if len(ts.open) == 0 || first < ts.oldest {
		ts.oldest = first
	}
	if ts.open == nil {
		ts.open = map[int64]int64{}
	}
	ts.open[id] = first
}

// forget removes a producer's open transaction, if it has one.
func (ts *transactions) forget(id int64) {
	first := ts.firstOffset(id)
	delete(ts.open, id)
	if first == ts.oldest {
		ts.oldest = math.MaxInt64
		for _, o := range ts.open {
			ts.oldest = min(ts.oldest, o)
		}
	}
}

// note updates the state for a transactional batch.
func (ts *transactions) note(b Batch) {
	id := b.ProducerID()
	if id < 0 {
		return
	}
	if !b.Control() {
		ts.openAt(id, b.BaseOffset())
		return
	}
	m, ok := b.Marker()
	first := ts.firstOffset(id)
	if !ok || first < 0 {
		return
	}
	ts.forget(id)
	t := transaction{producer: id, first: first, last: b.LastOffset(), stable: b.LastOffset() + 1}
	if len(ts.open) > 0 {
		t.stable = ts.oldest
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
		if len(ts.ended) == 0 && cap(ts.ended) > 1024 { // after Open it held all transactions of the log
			ts.ended = nil
		}
	}
}

// begin forgets the aborted transactions that lie wholly below the log's start.
func (ts *transactions) begin(start int64) {
	ts.aborted = slices.Delete(ts.aborted, 0, endingFrom(ts.aborted, start))
}

// cutEnd forgets the markers at end and above. It returns the first offsets, by producer id, of the
// transactions that it knows to have been open at end.
func (ts *transactions) cutEnd(end int64) map[int64]int64 {
	firsts := map[int64]int64{}
	for id, first := range ts.open {
		if first < end {
			firsts[id] = first
		}
	}
	for _, list := range []*[]transaction{&ts.ended, &ts.aborted} {
		n := endingFrom(*list, end)
		for _, t := range (*list)[n:] {
			if t.first < end {
				firsts[t.producer] = t.first
			}
		}
		*list = (*list)[:n]
	}
	return firsts
}

// LastStableOffset returns the offset below which all records are replicated and all transactions
// are decided. It limits read_committed consumers and compaction.
func (l *Log) LastStableOffset() int64 {
	stable := l.high
	if len(l.txns.open) > 0 {
		stable = min(stable, l.txns.oldest)
	}
	for _, t := range l.txns.ended {
		stable = min(stable, t.first)
	}
	return max(stable, min(l.start, l.high))
}

// Aborted returns the aborted transactions that overlap read, the result of a Read at offset from,
// or nil. Consumers with read_committed need them.
func (l *Log) Aborted(from int64, read [][]byte) []AbortedTransaction {
	i := endingFrom(l.txns.aborted, from)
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
	i := endingFrom(of, b.LastOffset()+1)
	return i < len(of) && of[i].first <= b.BaseOffset()
}
