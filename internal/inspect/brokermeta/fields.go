package brokermeta

import (
	"encoding/binary"
	"io"
	"math"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// fields reads a response of either encoding. It moves an index, because to move a slice, as the library's
// reader does, costs a write barrier for each field.
type fields struct {
	src      []byte
	at       int
	short    bool // a field went beyond the end
	version  int16
	flexible bool
}

func (r *fields) take(n int) []byte {
	if n > len(r.src)-r.at {
		r.at, r.short = len(r.src), true
		return nil
	}
	r.at += n
	return r.src[r.at-n : r.at]
}

func (r *fields) err() error {
	if r.short {
		return io.ErrUnexpectedEOF
	}
	return nil
}

func (r *fields) int16() int16 {
	if b := r.take(2); b != nil {
		return int16(binary.BigEndian.Uint16(b))
	}
	return 0
}

func (r *fields) int32() int32 {
	if b := r.take(4); b != nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (r *fields) int64() int64 {
	if b := r.take(8); b != nil {
		return int64(binary.BigEndian.Uint64(b))
	}
	return 0
}

// uvarint reads a tag, length or count. The limit keeps it an int.
func (r *fields) uvarint() int {
	n, size := binary.Uvarint(r.src[r.at:])
	if size <= 0 || n > math.MaxInt32 {
		r.at, r.short = len(r.src), true
		return 0
	}
	r.at += size
	return int(n)
}

// count reads the length of an array. A null one is empty.
func (r *fields) count() (n int) {
	if r.flexible {
		n = r.uvarint() - 1
	} else {
		n = int(r.int32())
	}
	if n > len(r.src)-r.at {
		r.take(n)
		return 0
	}
	return max(0, n)
}

func (r *fields) text() []byte {
	if r.flexible {
		return r.take(r.count())
	}
	return r.take(max(0, int(r.int16())))
}

// brokers appends a list of ids.
func (r *fields) brokers(ids []kafka.BrokerID) []kafka.BrokerID {
	for b := r.take(4 * r.count()); len(b) >= 4; b = b[4:] {
		ids = append(ids, kafka.BrokerID(binary.BigEndian.Uint32(b)))
	}
	return ids
}

func (r *fields) skipSince(version int16, size int) {
	if r.version >= version {
		r.take(size)
	}
}

func (r *fields) tags() {
	if !r.flexible {
		return
	}
	for n := r.uvarint(); n > 0 && !r.short; n-- {
		r.uvarint()
		r.take(r.uvarint())
	}
}
