package commitlog

import (
	"bytes"
	"encoding/binary"
	"os"
)

// A segment's .txnindex lists the aborted transactions whose markers it holds. Kafka relies on the
// file, which has no checksum. Open reads every batch's header anyway, so here the batches count, and
// a file that disagrees with them is replaced.

// appendTo appends t as an entry of the index.
func (t transaction) appendTo(b []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, 0) // version
	for _, v := range []int64{t.producer, t.first, t.last, t.stable} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return b
}

// txnIndex returns the entries for the markers from one offset to below another.
func txnIndex(aborted []transaction, from, to int64) (entries []byte) {
	for _, t := range aborted[endingFrom(aborted, from):endingFrom(aborted, to)] {
		entries = t.appendTo(entries)
	}
	return entries
}

func (s *segment) txnIndexPath() string { return s.beside(txnIndexSuffix) }

// mendTxnIndex makes the index of a segment that was found complete agree with aborted.
func (s *segment) mendTxnIndex(aborted []transaction) error {
	want := txnIndex(aborted, s.base, s.next)
	got, err := os.ReadFile(s.txnIndexPath())
	if (err == nil || os.IsNotExist(err)) && bytes.Equal(got, want) {
		return nil
	}
	return writeFile(s.txnIndexPath(), want, true)
}
