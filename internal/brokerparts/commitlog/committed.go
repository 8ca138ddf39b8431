package commitlog

import (
	"bytes"
	"errors"
	"maps"
)

// OpenTransactions returns the first offset of each transaction without a marker, by producer id.
func (l *Log) OpenTransactions() map[int64]int64 { return maps.Clone(l.txns.open) }

// ReadOn returns the batches from an offset on, as Read does with minOne, each with the state of its transaction.
func (l *Log) ReadOn(offset int64, maxBytes int, limit int64) (batches []storedBatch, err error) {
	pieces, err := l.Read(offset, maxBytes, limit, true)
	if err != nil {
		return nil, err
	}
	for _, piece := range pieces {
		for b, err := range Batches(piece) {
			if err != nil {
				return nil, err
			}
			batches = append(batches, l.withTransaction(b))
		}
	}
	return batches, nil
}

// headerCost is about what a decoded Header takes, beyond its bytes.
const headerCost = 40

// Copy decodes the records from an offset on, which share no memory with the log. It returns their size, in
// which each header counts headerCost more. Once that exceeds maxBytes or they are more than maxRecords, it stops.
func (b storedBatch) Copy(from int64, maxRecords, maxBytes int) (records []Record, size int, err error) {
	enough := errors.New("enough")
	err = b.each(func(r *raw) error {
		record := Record{Offset: b.BaseOffset() + int64(r.offsetDelta), Timestamp: b.timestamp(r)}
		if record.Offset < from {
			return nil
		}
		record.Key, record.Value = bytes.Clone(r.key), bytes.Clone(r.value)
		size += len(r.key) + len(r.value)
		_ = r.eachHeader(func(key, value []byte) { // each has validated them
			if size += len(key) + len(value) + headerCost; size <= maxBytes {
				record.Headers = append(record.Headers, Header{string(key), bytes.Clone(value)})
			}
		})
		records = append(records, record)
		if len(records) > maxRecords || size > maxBytes {
			return enough
		}
		return nil
	})
	if err == enough {
		err = nil
	}
	return records, size, err
}
