package commitlog

import (
	"encoding/binary"
	"hash/crc32"
	"math"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Byte positions of the fields of a v0 or v1 message. The CRC-32 covers everything after it.
const (
	msgOffset     = 0  // int64
	msgSize       = 8  // int32, of what follows it
	msgCRC        = 12 // uint32
	msgMagic      = 16 // int8
	msgAttributes = 17 // int8
	msgTime       = 18 // int64, v1 only

	msgOverhead = 12
	msgMinSize  = 4 + 1 + 1 + 4 + 4 // of a v0 message without key and value
	msgBody     = msgMagic          // what the checksum covers
)

// OldFormat reports whether records begin with a message of format v0 or v1.
func OldFormat(records []byte) bool {
	return len(records) > posMagic && (records[posMagic] == 0 || records[posMagic] == 1)
}

// Packed reports whether records begin with a batch or a message that is compressed.
func Packed(records []byte) bool {
	switch {
	case OldFormat(records):
		return len(records) > msgAttributes && message(records).codec() != Uncompressed
	case len(records) < HeaderSize:
		return false
	}
	return Batch(records).Compression() != Uncompressed
}

// Upconvert converts a v0 or v1 message set to one v2 batch, which the caller then passes to Check.
// The set holds either uncompressed messages or one gzip, snappy or lz4 wrapper, whose codec is
// kept. Keys, values and timestamps (-1 for v0) are preserved; offsets start at 0. Only the size
// limits of o apply. It fails with an *Error:
//
//   - CORRUPT_MESSAGE: a wrong length or checksum, or data that cannot be decompressed
//   - INVALID_RECORD: mixed formats, or a wrapper that is empty, nested or not alone
//   - INVALID_TIMESTAMP: a timestamp below -1 or of type LogAppendTime
//   - UNSUPPORTED_COMPRESSION_TYPE, MESSAGE_TOO_LARGE
func Upconvert(set []byte, o CheckOptions) (Batch, error) {
	if len(set) == 0 {
		return nil, refuse(kafka.InvalidRecord, "there is no message")
	}
	m, rest, err := nextMessage(set, 0)
	if err != nil {
		return nil, err
	}
	magic, codec := m[msgMagic], m.codec()
	if magic > 1 {
		return nil, refuse(kafka.InvalidRecord, "format v%d is not a message set", magic)
	}
	if codec == Uncompressed {
		e := newEncoder(-1, len(set))
		return e.addAll(set, magic, o.MaxMessageBytes, codec)
	}
	if err := m.check(0, magic, o.MaxMessageBytes); err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, refuse(kafka.InvalidRecord, "%d bytes after a message compressed with %s: a producer sends one for a partition", len(rest), codec)
	}
	inner, err := m.unpack(o.MaxDecompressed)
	if err != nil {
		return nil, err
	}
	return newEncoder(-1, len(inner)).addAll(inner, magic, 0, codec)
}

// addAll encodes a set of uncompressed messages as a batch.
func (e *encoder) addAll(set []byte, magic byte, maxBytes int, codec Codec) (Batch, error) {
	n := 0
	for ; len(set) > 0; n++ {
		m, rest, err := nextMessage(set, n)
		if err != nil {
			return nil, err
		}
		if err := m.check(n, magic, maxBytes); err != nil {
			return nil, err
		}
		if m.codec() != Uncompressed {
			return nil, refuseRecord(kafka.InvalidRecord, n, "it is compressed with %s beside or inside others", m.codec())
		}
		r, err := m.record(n)
		if err != nil {
			return nil, err
		}
		if n == 0 {
			e.base = r.Timestamp
		}
		e.add(int32(n), &r)
		set = rest
	}
	if len(e.buf) > math.MaxInt32 {
		return nil, refuse(kafka.MessageTooLarge, "the messages make a batch of %d bytes", len(e.buf))
	}
	b, err := e.finish(codec, int32(n-1))
	if err != nil {
		return nil, refuse(kafka.UnknownServerError, "compress with %s: %v", codec, err)
	}
	return b, nil
}

// message is one whole message of format v0 or v1, with its offset and size.
type message []byte

// nextMessage splits the first message off set; n is its index, for errors.
func nextMessage(set []byte, n int) (m message, rest []byte, err error) {
	if len(set) < msgOverhead {
		return nil, nil, refuseRecord(kafka.CorruptMessage, n, "it ends after %d bytes", len(set))
	}
	size := int64(int32(binary.BigEndian.Uint32(set[msgSize:])))
	if size < msgMinSize {
		return nil, nil, refuseRecord(kafka.CorruptMessage, n, "it declares %d bytes, the shortest have %d", size, msgMinSize)
	}
	if size > int64(len(set)-msgOverhead) {
		return nil, nil, refuseRecord(kafka.CorruptMessage, n, "it declares %d bytes, %d are left", size, len(set)-msgOverhead)
	}
	end := msgOverhead + size
	return message(set[:end:end]), set[end:], nil
}

func (m message) codec() Codec { return Codec(m[msgAttributes] & compressionBits) }

// check validates the size, checksum and header of a message.
func (m message) check(n int, magic byte, maxBytes int) error {
	switch {
	case maxBytes > 0 && len(m) > maxBytes:
		return refuseRecord(kafka.MessageTooLarge, n, "%d bytes, max.message.bytes is %d", len(m), maxBytes)
	case binary.BigEndian.Uint32(m[msgCRC:]) != crc32.ChecksumIEEE(m[msgBody:]):
		return refuseRecord(kafka.CorruptMessage, n, "the checksum does not match")
	case m[msgMagic] != magic:
		return refuseRecord(kafka.InvalidRecord, n, "it is of format v%d, the first one of v%d", m[msgMagic], magic)
	case m.codec() > LZ4:
		return refuseRecord(kafka.UnsupportedCompressionType, n, "compression %s in a message of format v%d", m.codec(), magic)
	case magic == 1 && m[msgAttributes]&logAppendTimeBit != 0:
		return refuseRecord(kafka.InvalidTimestamp, n, "timestamp type LogAppendTime, which only the broker may set")
	}
	return nil
}

// record decodes the message. The key and value alias m.
func (m message) record(n int) (Record, error) {
	r := Record{Timestamp: -1}
	b := m[msgAttributes+1:]
	if m[msgMagic] == 1 {
		if len(b) < 8 {
			return r, refuseRecord(kafka.CorruptMessage, n, "its timestamp is cut off")
		}
		r.Timestamp, b = int64(binary.BigEndian.Uint64(b)), b[8:]
		if r.Timestamp < -1 {
			return r, refuseRecord(kafka.InvalidTimestamp, n, "its timestamp is %d", r.Timestamp)
		}
	}
	var ok bool
	if r.Key, b, ok = sized(b); !ok {
		return r, refuseRecord(kafka.CorruptMessage, n, "its key is cut off")
	}
	if r.Value, b, ok = sized(b); !ok {
		return r, refuseRecord(kafka.CorruptMessage, n, "its value is cut off")
	}
	if len(b) > 0 {
		return r, refuseRecord(kafka.CorruptMessage, n, "%d bytes are left after its value", len(b))
	}
	return r, nil
}

// sized reads a length of 32 bits and as many bytes; -1 is null.
func sized(b message) (v []byte, rest message, ok bool) {
	if len(b) < 4 {
		return nil, nil, false
	}
	n, b := int32(binary.BigEndian.Uint32(b)), b[4:]
	switch {
	case n == -1:
		return nil, b, true
	case n < 0 || int(n) > len(b):
		return nil, nil, false
	}
	return b[:n:n], b[n:], true
}

// unpack returns the decompressed message set inside a wrapper message.
func (m message) unpack(bound int) ([]byte, error) {
	wrapper, err := m.record(0)
	if err != nil {
		return nil, err
	}
	packed := wrapper.Value
	if m[msgMagic] == 0 && m.codec() == LZ4 {
		packed = withStandardLZ4Checksum(packed)
	}
	inner, err := decompressRecords(nil, packed, m.codec(), bound, "messages")
	if err == nil && len(inner) == 0 {
		return nil, refuse(kafka.InvalidRecord, "a message compressed with %s holds none", m.codec())
	}
	return inner, err
}
