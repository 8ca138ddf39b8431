package commitlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Codec is the compression type of a batch.
type Codec int8

// Kafka's codecs.
const (
	Uncompressed Codec = iota
	Gzip
	Snappy
	LZ4
	Zstd
)

// AsProduced stands for compression.type=producer: batches keep their original codec.
const AsProduced Codec = -1

// ParseCodec parses a value of compression.type.
func ParseCodec(name string) (Codec, error) {
	switch name {
	case "producer":
		return AsProduced, nil
	case "uncompressed":
		return Uncompressed, nil
	}
	for c := Gzip; c <= Zstd; c++ {
		if c.String() == name {
			return c, nil
		}
	}
	return AsProduced, fmt.Errorf("%q is not a codec", name)
}

// Repack returns a copy of b compressed with c. The batch must have passed Check. The bound has the
// meaning of CheckOptions.MaxDecompressed.
func (b Batch) Repack(c Codec, bound int) (Batch, error) {
	body, err := b.body(nil, bound)
	if err != nil {
		return nil, err
	}
	if body, err = compress(body, c); err != nil {
		return nil, err
	}
	out := append(append(make(Batch, 0, HeaderSize+len(body)), b[:HeaderSize]...), body...)
	binary.BigEndian.PutUint32(out[posLength:], uint32(len(out)-overhead))
	out.setAttributes(out.Attributes()&^compressionBits | int16(c))
	out.setCRC()
	return out, nil
}

// String returns the name that compression.type uses.
func (c Codec) String() string {
	if c < 0 || int(c) >= len(codecNames) {
		return fmt.Sprintf("codec(%d)", int8(c))
	}
	return codecNames[c]
}

var codecNames = [...]string{"none", "gzip", "snappy", "lz4", "zstd"}

var errTooLarge = errors.New("unpacked records are larger than allowed")

// decompress decompresses src, reusing dst if it is large enough. It returns errTooLarge, without
// allocating much more than bound bytes, if the result would exceed bound.
func decompress(dst, src []byte, c Codec, bound int) ([]byte, error) {
	dst = dst[:0]
	switch c {
	case Uncompressed:
		return src, nil
	case Gzip:
		r, err := gzip.NewReader(bytes.NewReader(src))
		if err != nil {
			return nil, err
		}
		return readBounded(dst, r, bound)
	case Snappy:
		return unsnappy(dst, src, bound)
	case LZ4:
		return readBounded(dst, lz4.NewReader(bytes.NewReader(src)), bound)
	case Zstd:
		return unzstd(dst, src, bound)
	}
	return nil, fmt.Errorf("%s is unknown", c)
}

// unzstd decodes in one call, so that a frame which declares a large window allocates none.
func unzstd(dst, src []byte, bound int) ([]byte, error) {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxMemory(uint64(bound)), zstd.WithDecoderMaxWindow(128<<20)) // the largest window that Java clients use
	if err != nil {
		return nil, err
	}
	defer d.Close()
	out, err := d.DecodeAll(src, dst)
	// A window above the bound is treated like output above the bound.
	if errors.Is(err, zstd.ErrDecoderSizeExceeded) || errors.Is(err, zstd.ErrWindowSizeExceeded) || len(out) > bound {
		return nil, errTooLarge
	}
	return out, err
}

// readBounded appends all of r to dst.
func readBounded(dst []byte, r io.Reader, bound int) ([]byte, error) {
	if cap(dst) == 0 {
		dst = make([]byte, 0, 4096)
	}
	for {
		n, err := r.Read(dst[len(dst):cap(dst)])
		dst = dst[:len(dst)+n]
		switch {
		case len(dst) > bound:
			return nil, errTooLarge
		case err == io.EOF:
			return dst, nil
		case err != nil:
			return nil, err
		}
		if len(dst) == cap(dst) {
			grown := make([]byte, len(dst), min(2*cap(dst), bound+1))
			copy(grown, dst)
			dst = grown
		}
	}
}

// xerial is the magic of Java's snappy framing, in which each block has a length prefix. Other
// clients send a single raw block.
var xerial = []byte{0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0}

const xerialHeader = 16 // the magic and two int32 versions

func unsnappy(dst, src []byte, bound int) ([]byte, error) {
	if !bytes.HasPrefix(src, xerial) {
		return snappyBlock(dst, src, bound)
	}
	if len(src) < xerialHeader {
		return nil, io.ErrUnexpectedEOF
	}
	for src = src[xerialHeader:]; len(src) > 0; {
		if len(src) < 4 {
			return nil, io.ErrUnexpectedEOF
		}
		n := int64(binary.BigEndian.Uint32(src))
		if src = src[4:]; n > int64(len(src)) {
			return nil, io.ErrUnexpectedEOF
		}
		var err error
		if dst, err = snappyBlock(dst, src[:n], bound); err != nil {
			return nil, err
		}
		src = src[n:]
	}
	return dst, nil
}

// snappyBlock appends one decompressed block to dst.
func snappyBlock(dst, block []byte, bound int) ([]byte, error) {
	n, err := s2.DecodedLen(block)
	if err != nil {
		return nil, err
	}
	if n > bound-len(dst) {
		return nil, errTooLarge
	}
	// Snappy expands at most about 64 times; do not allocate for a larger declared length.
	if n > 64*len(block)+64 {
		return nil, s2.ErrCorrupt
	}
	if cap(dst)-len(dst) < n {
		grown := make([]byte, len(dst), max(len(dst)+n, 2*len(dst)))
		copy(grown, dst)
		dst = grown
	}
	out, err := s2.Decode(dst[len(dst):len(dst)+n], block)
	if err != nil {
		return nil, err
	}
	return dst[:len(dst)+len(out)], nil
}

// compress compresses src in the framing that Java clients use.
func compress(src []byte, c Codec) ([]byte, error) {
	var out bytes.Buffer
	switch c {
	case Uncompressed:
		return src, nil
	case Gzip:
		w := gzip.NewWriter(&out)
		return finish(&out, w, src)
	case Snappy:
		return snappyEncode(src), nil
	case LZ4:
		// Kafka's block size. With the default, every reader needs 4 MiB buffers per batch.
		w := lz4.NewWriter(&out)
		if err := w.Apply(lz4.BlockSizeOption(lz4.Block64Kb)); err != nil {
			return nil, err
		}
		return finish(&out, w, src)
	case Zstd:
		w, err := zstd.NewWriter(&out, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true))
		if err != nil {
			return nil, err
		}
		return finish(&out, w, src)
	}
	return nil, fmt.Errorf("%s is unknown", c)
}

func finish(out *bytes.Buffer, w io.WriteCloser, src []byte) ([]byte, error) {
	if _, err := w.Write(src); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

func snappyEncode(src []byte) []byte {
	out := append([]byte{}, xerial...)
	out = append(out, 0, 0, 0, 1, 0, 0, 0, 1)
	for len(src) > 0 {
		n := min(len(src), 32<<10)
		block := s2.EncodeSnappy(nil, src[:n])
		out = binary.BigEndian.AppendUint32(out, uint32(len(block)))
		out, src = append(out, block...), src[n:]
	}
	return out
}
