package brokerport

import (
	"context"
	"errors"

	"golang.org/x/sync/semaphore"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
)

// Unpacking limits the memory for decompressing records across the ports that share it. A
// kilobyte may expand to 64 MiB, on every connection at once. Callers wait for memory, but only
// for others that do not block.
type Unpacking struct{ room *semaphore.Weighted }

const (
	unpackingRoom = 256 << 20
	unpackedLeast = 8 << 20 // minimum first allowance: zstd's window at usual levels
	unpackedRatio = 16      // first allowance per compressed byte
	unpackedCosts = 2       // bytes held per decompressed byte while the buffer grows
)

// NewUnpacking returns an Unpacking with a limit of 256 MiB.
func NewUnpacking() *Unpacking { return &Unpacking{semaphore.NewWeighted(unpackingRoom)} }

// check runs f with a typical allowance of decompressed bytes and, if that is too small, again
// with most (0 means the default).
func (u *Unpacking) check(records []byte, most int, f func(most int) error) error {
	if most <= 0 {
		most = commitlog.DefaultMaxDecompressed
	}
	if !commitlog.Packed(records) {
		return f(most)
	}
	usual := min(most, max(unpackedLeast, unpackedRatio*len(records)))
	err := u.hold(usual, func() error { return f(usual) })
	if usual < most && errors.Is(err, commitlog.ErrUnpacksTooLarge) {
		err = u.hold(most, func() error { return f(most) })
	}
	return err
}

// hold runs f with memory reserved for that many decompressed bytes.
func (u *Unpacking) hold(bytes int, f func() error) error {
	room := min(unpackedCosts*int64(bytes), unpackingRoom)
	if err := u.room.Acquire(context.Background(), room); err != nil {
		return err
	}
	defer u.room.Release(room)
	return f()
}
