package commitlog

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// In format v0, clients compute the LZ4 header checksum incorrectly: they include the magic number.

const lz4MagicSize = 4

// lz4Header returns the position of the header checksum, or false if src is not an LZ4 frame.
func lz4Header(src []byte) (n int, ok bool) {
	if len(src) <= lz4MagicSize || binary.LittleEndian.Uint32(src) != 0x184D2204 {
		return 0, false
	}
	n = lz4MagicSize + 2
	if src[lz4MagicSize]&0x08 != 0 { // content size
		n += 8
	}
	if src[lz4MagicSize]&0x01 != 0 { // dictionary id
		n += 4
	}
	return n, n < len(src)
}

// withStandardLZ4Checksum returns a copy of the frame with the correct header checksum.
func withStandardLZ4Checksum(src []byte) []byte {
	n, ok := lz4Header(src)
	if !ok {
		return src
	}
	src = bytes.Clone(src)
	src[n] = byte(xxh32(src[lz4MagicSize:n]) >> 8)
	return src
}

// setLegacyLZ4Checksum overwrites the header checksum with the one that v0 clients expect.
func setLegacyLZ4Checksum(src []byte) {
	if n, ok := lz4Header(src); ok {
		src[n] = byte(xxh32(src[:n]) >> 8)
	}
}

// xxh32 returns the XXH32 hash of b with seed 0.
func xxh32(b []byte) uint32 {
	const p1, p2, p3, p4, p5 uint32 = 2654435761, 2246822519, 3266489917, 668265263, 374761393
	round := func(acc uint32, b []byte) uint32 {
		return bits.RotateLeft32(acc+binary.LittleEndian.Uint32(b)*p2, 13) * p1
	}
	n := uint32(len(b))
	h := p5
	if len(b) >= 16 {
		zero := uint32(0)
		acc := [4]uint32{zero + p1 + p2, p2, 0, zero - p1}
		for ; len(b) >= 16; b = b[16:] {
			for i := range acc {
				acc[i] = round(acc[i], b[4*i:])
			}
		}
		h = bits.RotateLeft32(acc[0], 1) + bits.RotateLeft32(acc[1], 7) + bits.RotateLeft32(acc[2], 12) + bits.RotateLeft32(acc[3], 18)
	}
	h += n
	for ; len(b) >= 4; b = b[4:] {
		h = bits.RotateLeft32(h+binary.LittleEndian.Uint32(b)*p3, 17) * p4
	}
	for _, c := range b {
		h = bits.RotateLeft32(h+uint32(c)*p5, 11) * p1
	}
	h = (h ^ h>>15) * p2
	h = (h ^ h>>13) * p3
	return h ^ h>>16
}
