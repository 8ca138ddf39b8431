package commitlog

import (
	"slices"
	"sort"
)

// storedBatch is a batch with the state of its transaction in the log that it was read from.
type storedBatch struct {
	Batch
	Open    bool // no marker has ended its transaction yet
	Aborted bool
}

// ReadBack returns the batches that have the last count records below an offset, newest first. It stops early once
// it has maxBytes. floor is the offset from which on no record is left out. Batches stay valid as those of Read do.
//
// It follows the index backwards, so its cost depends neither on the log's length nor on the gaps of compaction.
func (l *Log) ReadBack(below int64, count, maxBytes int) (batches []storedBatch, floor int64, err error) {
	if below = min(below, l.end); below <= l.start {
		return nil, l.start, nil
	}
	for i := min(l.segmentOf(below-1), len(l.segments)-1); i >= 0; i-- {
		s := l.segments[i]
		for end := s.after(below - 1); end > 0; {
			pos := s.markBefore(end)
			stretch, err := s.batchesBetween(pos, end)
			if err != nil {
				return nil, below, err
			}
			for _, b := range slices.Backward(stretch) {
				if b.LastOffset() < l.start {
					return batches, l.start, nil
				}
				if b.BaseOffset() >= below {
					continue
				}
				batches = append(batches, l.withTransaction(b))
				count -= int(max(int64(b.Count())-max(b.LastOffset()+1-below, 0), 0))
				if maxBytes -= len(b); count <= 0 || maxBytes <= 0 {
					return batches, max(b.BaseOffset(), l.start), nil
				}
			}
			end = pos
		}
	}
	return batches, l.start, nil
}

// after returns a position from which on all batches lie above offset o.
func (s *segment) after(o int64) int64 {
	if i := sort.Search(len(s.marks), func(i int) bool { return s.marks[i].from > o }); i < len(s.marks) {
		return s.marks[i].pos
	}
	return s.size
}

// markBefore returns the last position below pos that the index has, or 0.
func (s *segment) markBefore(pos int64) int64 {
	if i := sort.Search(len(s.marks), func(i int) bool { return s.marks[i].pos >= pos }); i > 0 {
		return s.marks[i-1].pos
	}
	return 0
}

func (s *segment) batchesBetween(pos, end int64) (batches []Batch, err error) {
	data, err := s.read(nil, pos, end-pos)
	if err != nil {
		return nil, err
	}
	for b, err := range Batches(data) {
		if err != nil {
			return nil, err
		}
		batches = append(batches, b)
	}
	return batches, nil
}

func (l *Log) withTransaction(b Batch) storedBatch {
	if !b.Transactional() || b.Control() {
		return storedBatch{Batch: b}
	}
	first := l.txns.firstOffset(b.ProducerID())
	own := func(t AbortedTransaction) bool { return t.ProducerID == b.ProducerID() }
	return storedBatch{Batch: b, Open: first >= 0 && first <= b.BaseOffset(), Aborted: slices.ContainsFunc(l.Aborted(b.BaseOffset(), [][]byte{b}), own)}
}

// Excerpt is like Records, with limits on its work and memory. It returns the last count records below an offset, each
// with its first headers, and the size of all records after decompression, which bound limits.
func (b storedBatch) Excerpt(below int64, count, headers, bound int) (records []Record, size int, err error) {
	body, err := b.body(nil, bound)
	if err != nil {
		return nil, 0, err
	}
	var last []raw
	err = eachRecord(body, int(b.Count()), func(r *raw) error {
		if b.BaseOffset()+int64(r.offsetDelta) < below {
			if len(last) >= 2*count {
				last = slices.Delete(last, 0, count)
			}
			last = append(last, *r)
		}
		return nil
	})
	if err != nil {
		return nil, len(body), err
	}
	for _, r := range last[max(len(last)-count, 0):] {
		record := Record{Offset: b.BaseOffset() + int64(r.offsetDelta), Timestamp: b.timestamp(&r), Key: r.key, Value: r.value}
		_ = r.eachHeader(func(key, value []byte) { // eachRecord has validated them
			if len(record.Headers) < headers {
				record.Headers = append(record.Headers, Header{string(key), value})
			}
		})
		records = append(records, record)
	}
	return records, len(body), nil
}
