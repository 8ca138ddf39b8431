package metadatalog

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
)

// errTorn means that a file's last batch was not written completely.
var errTorn = errors.New("the last batch is incomplete")

// batchPrefix is the size of a batch's base offset and length.
const batchPrefix = 12

// Records returns all records of one segment or checkpoint, including those of
// aborted transactions, but not the control records of Raft.
func Records(path string) ([]Record, error) {
	var all []Record
	for batch, err := range batches(path) {
		if err == nil {
			err = eachRecord(batch, func(r Record) error { all = append(all, r); return nil })
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return all, nil
}

// batches yields the verified batches of a file, up to its present size.
func batches(path string) iter.Seq2[commitlog.Batch, error] {
	return func(yield func(commitlog.Batch, error) bool) {
		f, err := os.Open(path)
		if err != nil {
			yield(nil, err)
			return
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			yield(nil, err)
			return
		}
		r := bufio.NewReaderSize(io.LimitReader(f, info.Size()), 64<<10)
		for at := int64(0); at < info.Size(); {
			batch, err := nextBatch(r, info.Size()-at)
			if err != nil {
				yield(nil, fmt.Errorf("byte %d: %w", at, err))
				return
			}
			if !yield(batch, nil) {
				return
			}
			at += int64(len(batch))
		}
	}
}

// nextBatch reads a batch from r, which has left bytes to go.
func nextBatch(r *bufio.Reader, left int64) (commitlog.Batch, error) {
	if left < batchPrefix {
		return nil, errTorn
	}
	prefix, err := r.Peek(batchPrefix)
	if err != nil {
		return nil, err
	}
	size := batchPrefix + int64(binary.BigEndian.Uint32(prefix[8:]))
	if size > left {
		return nil, errTorn
	}
	data := make([]byte, size)
	if _, err := io.ReadFull(r, data); err != nil {
		return nil, err
	}
	batch, _, err := commitlog.Next(data)
	if err == nil && !batch.CheckCRC() {
		err = errors.New("wrong checksum")
	}
	if err != nil && onlyZeros(r) { // a crash can leave the size written but not the data
		return nil, errTorn
	}
	return batch, err
}

func onlyZeros(r *bufio.Reader) bool {
	for {
		if b, err := r.ReadByte(); b != 0 || err != nil {
			return errors.Is(err, io.EOF)
		}
	}
}

// eachRecord calls f for the metadata records of a batch.
func eachRecord(batch commitlog.Batch, f func(Record) error) error {
	if batch.Control() {
		return nil
	}
	records, err := batch.Records()
	if err != nil {
		return fmt.Errorf("offset %d: %w", batch.BaseOffset(), err)
	}
	for _, raw := range records {
		r, err := decodeRecord(raw.Offset, raw.Value)
		if err == nil {
			err = f(r)
		}
		if err != nil {
			return fmt.Errorf("offset %d: %w", raw.Offset, err)
		}
	}
	return nil
}

// isFooter reports whether batch is the control batch that ends a checkpoint.
func isFooter(batch commitlog.Batch) bool {
	const footerKey = "\x00\x00\x00\x04" // version 0, SNAPSHOT_FOOTER
	if !batch.Control() {
		return false
	}
	records, _ := batch.Records()
	return len(records) > 0 && string(records[0].Key) == footerKey
}
