package wire

import (
	"errors"
	"os"
	"time"
)

// A sender counts as stalled after stallChecks reads in a row that got nothing for
// stallCheck. A single one may time out because this process was held up.
const (
	stallCheck  = time.Second
	stallChecks = 2
)

var errStalled = errors.New("the client stopped sending while others wait for the memory that its request holds")

// bodyReader reads the body of a peer's request. It gives up on a stalled sender
// as soon as others need the room that its request holds.
type bodyReader struct{ *peer }

// Read implements io.Reader.
func (p bodyReader) Read(b []byte) (int, error) {
	if p.reserved == 0 || p.br.Buffered() > 0 {
		return p.br.Read(b)
	}
	for silent := 1; ; silent++ {
		left := time.Until(p.readBy)
		p.nc.SetReadDeadline(time.Now().Add(min(left, stallCheck)))
		n, err := p.br.Read(b)
		if n > 0 || left <= stallCheck || !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		if silent >= stallChecks && p.taken.wanted() {
			return 0, errStalled
		}
	}
}

// startReadTimeout sets the deadline for the rest of the current request.
func (p *peer) startReadTimeout() {
	p.readBy = time.Now().Add(p.s.o.ReadTimeout)
	p.nc.SetReadDeadline(p.readBy)
}
