package cluster

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

const pipeBuffer = 64 << 10 // bytes in each direction

// bufferedPipe is like net.Pipe, but has buffers as a socket does. TLS needs them: both ends write
// at once when one sends an alert or a session ticket.
func bufferedPipe() (net.Conn, net.Conn) {
	changed := sync.NewCond(new(sync.Mutex))
	a, b := &pipeEnd{changed: changed}, &pipeEnd{changed: changed}
	a.peer, b.peer = b, a
	return a, b
}

// pipeEnd is one end of a bufferedPipe.
type pipeEnd struct {
	changed *sync.Cond // its lock guards both ends
	peer    *pipeEnd

	received        bytes.Buffer
	closed          bool
	readBy, writeBy time.Time
}

// change runs f under the lock and wakes all waiters.
func (p *pipeEnd) change(f func()) error {
	p.changed.L.Lock()
	defer p.changed.L.Unlock()
	f()
	p.changed.Broadcast()
	return nil
}

// await waits until ready returns true or the peer has closed. The caller holds the lock.
func (p *pipeEnd) await(deadline *time.Time, ready func() bool) error {
	for {
		switch {
		case p.closed:
			return io.ErrClosedPipe
		case !deadline.IsZero() && time.Until(*deadline) <= 0:
			return os.ErrDeadlineExceeded
		case ready() || p.peer.closed:
			return nil
		case deadline.IsZero():
			p.changed.Wait()
		default:
			timer := time.AfterFunc(time.Until(*deadline), func() { _ = p.change(func() {}) })
			p.changed.Wait()
			timer.Stop()
		}
	}
}

func (p *pipeEnd) Read(b []byte) (int, error) {
	p.changed.L.Lock()
	defer p.changed.L.Unlock()
	if err := p.await(&p.readBy, func() bool { return p.received.Len() > 0 }); err != nil {
		return 0, err
	}
	p.changed.Broadcast()
	return p.received.Read(b) // io.EOF if it is empty
}

// Write succeeds after the peer has closed while the buffer has room, so that the writer goes on
// to read the peer's alert.
func (p *pipeEnd) Write(b []byte) (written int, err error) {
	p.changed.L.Lock()
	defer p.changed.L.Unlock()
	room := func() int { return pipeBuffer - p.peer.received.Len() }
	for written < len(b) {
		if err := p.await(&p.writeBy, func() bool { return room() > 0 }); err != nil {
			return written, err
		}
		if room() == 0 {
			return written, io.ErrClosedPipe
		}
		n, _ := p.peer.received.Write(b[written:min(len(b), written+room())])
		written += n
		p.changed.Broadcast()
	}
	return written, nil
}

func (p *pipeEnd) Close() error { return p.change(func() { p.closed = true }) }

func (p *pipeEnd) SetDeadline(t time.Time) error {
	return p.change(func() { p.readBy, p.writeBy = t, t })
}
func (p *pipeEnd) SetReadDeadline(t time.Time) error  { return p.change(func() { p.readBy = t }) }
func (p *pipeEnd) SetWriteDeadline(t time.Time) error { return p.change(func() { p.writeBy = t }) }

func (*pipeEnd) LocalAddr() net.Addr  { return memoryAddr("pipe") }
func (*pipeEnd) RemoteAddr() net.Addr { return memoryAddr("pipe") }
