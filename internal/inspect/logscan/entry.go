package logscan

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"os"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
)

// entry describes a batch, or a message of format v0 or v1.
type entry struct {
	segment        int // an index into the log's segments
	position, size int64
	lastOffset     int64
	magic          byte
	checksum       uint32
	epoch          int32 // -1 in the old formats
	time           int64 // 0 if it has none
	producerID     int64
	baseOffset     int64 // -1 in the old formats
	rewritten      bool  // by the log cleaner
}

// isWhole reports whether the cleaner is known to have left e as it was written. The old formats do not show that.
func (e entry) isWhole() bool { return e.magic == 2 && !e.rewritten }

// Byte positions in all formats, in v0 and v1, and in v2.
const (
	lengthAt, lengthEnd, magicAt = 8, 12, 16
	oldChecksumAt, oldTimeAt     = 12, 18
	smallestMessage              = 26
	checksumAt, checksumEnd      = 17, 21
)

// deleteHorizonBit is the attribute with which the log cleaner marks tombstones and markers for removal.
const deleteHorizonBit = 0x40

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// readHeader describes the entry that begins at a position and ends by limit, without checking its records.
func readHeader(f *os.File, position, limit int64) (e entry, valid bool, err error) {
	if limit-position < smallestMessage {
		return e, false, nil
	}
	var buffer [commitlog.HeaderSize]byte
	head := buffer[:min(limit-position, commitlog.HeaderSize)]
	if _, err := f.ReadAt(head, position); err != nil {
		return e, false, err
	}
	e = entry{position: position, size: lengthEnd + int64(binary.BigEndian.Uint32(head[lengthAt:])), magic: head[magicAt], epoch: -1, producerID: commitlog.NoProducer, baseOffset: -1}
	switch {
	case e.size < smallestMessage || e.size > limit-position || e.magic > 2 || e.magic == 2 && e.size < commitlog.HeaderSize:
		return entry{}, false, nil
	case e.magic < 2: // the offset of a compressed message is that of its last record
		e.lastOffset, e.checksum = int64(binary.BigEndian.Uint64(head)), binary.BigEndian.Uint32(head[oldChecksumAt:])
		if e.magic == 1 {
			e.time = max(int64(binary.BigEndian.Uint64(head[oldTimeAt:])), 0)
		}
		return e, true, nil
	}
	b := commitlog.Batch(head)
	if b.BaseOffset() < 0 || b.LastOffsetDelta() < 0 || b.BaseOffset() >= math.MaxInt64-int64(b.LastOffsetDelta()) {
		return entry{}, false, nil
	}
	e.lastOffset, e.checksum = b.LastOffset(), binary.BigEndian.Uint32(head[checksumAt:])
	e.epoch, e.time, e.producerID = max(b.LeaderEpoch(), -1), max(b.MaxTimestamp(), 0), b.ProducerID()
	e.baseOffset, e.rewritten = b.BaseOffset(), b.Count() <= b.LastOffsetDelta() || b.Attributes()&deleteHorizonBit != 0
	return e, true, nil
}

// readEntry is readHeader, and also checks the checksum. It reads in chunks, because a damaged length
// can claim the whole segment.
func (s *scanner) readEntry(f *os.File, position, limit int64) (e entry, valid bool, err error) {
	if e, valid, err = readHeader(f, position, limit); !valid {
		return e, false, err
	}
	if s.chunk == nil {
		s.chunk = make([]byte, 256<<10)
	}
	from, sum := int64(checksumEnd), crc32.New(castagnoli)
	if e.magic < 2 {
		from, sum = magicAt, crc32.NewIEEE()
	}
	if _, err := io.CopyBuffer(sum, io.NewSectionReader(f, position+from, e.size-from), s.chunk); err != nil || sum.Sum32() != e.checksum {
		return entry{}, false, err
	}
	s.MaxProducerID = max(s.MaxProducerID, e.producerID)
	return e, true, nil
}
