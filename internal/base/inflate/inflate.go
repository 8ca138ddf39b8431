// Package inflate stops a small compressed file from unpacking into more than memory holds.
package inflate

import (
	"fmt"
	"io"
)

const (
	// allowance is how much any data may unpack to.
	allowance = 64 << 20
	// maxRatio applies beyond that. A cluster's metadata stays far below it, while
	// repeated bytes reach 1 000.
	maxRatio = 200
)

// ErrTooLarge is returned for data that unpacks to more than the limit.
var ErrTooLarge = fmt.Errorf("it unpacks to more than %d MiB and %d times its size", allowance>>20, maxRatio)

// Limit returns what unpack makes of r. Reading it fails with ErrTooLarge as soon as it is
// out of proportion to what was read from r.
func Limit(r io.Reader, unpack func(io.Reader) (io.Reader, error)) (io.Reader, error) {
	packed := &counter{Reader: r}
	plain, err := unpack(packed)
	if err != nil {
		return nil, err
	}
	return &limited{packed, &counter{Reader: plain}}, nil
}

type counter struct {
	io.Reader
	bytes int64
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.bytes += int64(n)
	return n, err
}

type limited struct{ packed, plain *counter }

func (l *limited) Read(p []byte) (int, error) {
	if l.plain.bytes > max(allowance, maxRatio*l.packed.bytes) {
		return 0, ErrTooLarge
	}
	return l.plain.Read(p)
}
