package zkfiles

import "encoding/binary"

// Adler-32, the checksum of logs and snapshots.
const (
	adlerStart = 1 // the checksum of no bytes
	adlerMod   = 65521
	adlerRun   = 1 << 20 // so many bytes cannot overflow sums of 64 bits
)

// adler continues a checksum over b. hash/adler32 takes one byte at a time, which costs
// as much as writing the log; this takes 32.
func adler(sum uint32, b []byte) uint32 {
	low, high := uint64(sum&0xffff), uint64(sum>>16)
	for len(b) > 0 {
		run := b[:min(len(b), adlerRun)]
		b = b[len(run):]
		for ; len(run) >= 32; run = run[32:] {
			// A word holds four sums of 16 bits. A multiplication adds them up in its top 16
			// bits, each times a weight; high counts a byte once for every byte from it on.
			const ones, evenWeights, oddWeights = 0x0001_0001_0001_0001, 0x0008_0006_0004_0002, 0x0007_0005_0003_0001
			even, odd := spread(run)
			before := even + odd // the sums so far, once for each word that follows
			e, o := spread(run[8:])
			even, odd = even+e, odd+o
			before += even + odd
			e, o = spread(run[16:])
			even, odd = even+e, odd+o
			before += even + odd
			e, o = spread(run[24:])
			even, odd = even+e, odd+o
			high += 32*low + 8*(before*ones>>48) + (even*evenWeights+odd*oddWeights)>>48
			low += (even + odd) * ones >> 48
		}
		for _, c := range run {
			low += uint64(c)
			high += low
		}
		low, high = low%adlerMod, high%adlerMod
	}
	return uint32(high<<16 | low)
}

// spread returns the even and the odd ones of eight bytes, each in 16 bits.
func spread(b []byte) (even, odd uint64) {
	const mask = 0x00ff_00ff_00ff_00ff
	w := binary.LittleEndian.Uint64(b)
	return w & mask, w >> 8 & mask
}

// combine returns the Adler-32 of two concatenated pieces, from that of each and the
// second one's length.
func combine(a, b uint32, size int64) uint32 {
	const mod = adlerMod
	n := uint32(size % mod)
	a1, a2, b1, b2 := a&0xffff, a>>16, b&0xffff, b>>16
	low := (a1 + b1 + mod - 1) % mod
	// Each byte of the second piece added what the first had summed up, less the 1 that a sum begins with.
	high := (uint64(a2) + uint64(b2) + uint64(n)*uint64(a1+mod-1)) % mod
	return uint32(high)<<16 | low
}
