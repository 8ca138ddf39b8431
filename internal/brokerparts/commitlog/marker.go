package commitlog

import (
	"encoding/binary"
	"time"
)

// Marker ends a producer's transaction in one partition.
type Marker struct {
	ProducerID       int64
	ProducerEpoch    int16
	CoordinatorEpoch int32
	Committed        bool // otherwise aborted
}

// Types of control records, and the sizes of a marker's key and value. Both begin with a version.
const (
	abortRecord  = 0
	commitRecord = 1

	markerKeySize   = 4
	markerValueSize = 6
)

// Encode returns the marker as a control batch for AppendAsCoordinator.
func (m Marker) Encode(now time.Time) Batch {
	var key [markerKeySize]byte
	var value [markerValueSize]byte
	if m.Committed {
		binary.BigEndian.PutUint16(key[2:], commitRecord)
	}
	binary.BigEndian.PutUint32(value[2:], uint32(m.CoordinatorEpoch))
	b := Batch(Encode(Record{Timestamp: now.UnixMilli(), Key: key[:], Value: value[:]}))
	binary.BigEndian.PutUint64(b[posProducerID:], uint64(m.ProducerID))
	binary.BigEndian.PutUint16(b[posProducerEpoch:], uint16(m.ProducerEpoch))
	b.setAttributes(transactionalBit | controlBit)
	b.setCRC()
	return b
}

// Marker decodes a transaction marker. It returns false for any other batch, and for a marker that
// compaction has emptied.
func (b Batch) Marker() (m Marker, ok bool) {
	if !b.Control() {
		return Marker{}, false
	}
	_ = b.each(func(r *raw) error { // an unreadable record is no marker
		if len(r.key) >= markerKeySize && len(r.value) >= markerValueSize {
			kind := binary.BigEndian.Uint16(r.key[2:])
			m = Marker{b.ProducerID(), b.ProducerEpoch(), int32(binary.BigEndian.Uint32(r.value[2:])), kind == commitRecord}
			ok = kind == commitRecord || kind == abortRecord
		}
		return nil
	})
	return m, ok
}
