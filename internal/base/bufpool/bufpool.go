// Package bufpool pools the buffers through which records pass between a connection and a file.
//
// A broker on disk has a small heap. With a new buffer for each request it would collect garbage
// hundreds of times a second, and take fresh pages from the system again and again.
package bufpool

import (
	"math/bits"
	"slices"
	"sync"
)

// Buffers come in classes within these bounds; see sizeOf. Smaller ones are cheap to allocate, and
// larger ones are too rare to keep.
const (
	smallest = 14
	largest  = 24

	// Max is the size of the largest buffer that is used again.
	Max = 1 << largest
)

var free [largest + 1]sync.Pool // of *[]byte

// Loan is the buffers of one request. The zero value is ready to use, by one goroutine at a time.
// A nil Loan allocates. One that is never returned is garbage like any other, so where it is in
// doubt whether somebody still has the bytes, do not return it.
type Loan struct{ taken []*[]byte }

// Take returns n bytes of any content, which are valid until Return.
func (l *Loan) Take(n int) []byte {
	if l == nil || n <= 1<<(smallest-1) || n > Max {
		return make([]byte, n)
	}
	class := classOf(n)
	b, ok := free[class].Get().(*[]byte)
	if !ok {
		b = new(make([]byte, sizeOf(class)))
	}
	l.taken = append(l.taken, b)
	return (*b)[:n:n]
}

// Return gives all buffers back. The Loan can then be used again.
func (l *Loan) Return() { l.ReturnSince(0) }

// Mark returns an argument for ReturnSince.
func (l *Loan) Mark() int {
	if l == nil {
		return 0
	}
	return len(l.taken)
}

// ReturnSince gives back the buffers that were taken after the call of Mark.
func (l *Loan) ReturnSince(mark int) {
	if l == nil {
		return
	}
	for _, b := range l.taken[mark:] {
		if wipe {
			clear(*b)
		}
		free[classOf(len(*b))].Put(b)
	}
	l.taken = slices.Delete(l.taken, mark, len(l.taken))
}

// sizeOf returns a sixteenth more than a power of two, because Kafka's limits are such powers, and
// a request or read at its limit has headers too.
func sizeOf(class int) int { return 1<<class + 1<<(class-4) }

// classOf returns the smallest class that holds n bytes.
func classOf(n int) int {
	class := bits.Len(uint(n - 1))
	if n <= sizeOf(class-1) {
		class--
	}
	return class
}
