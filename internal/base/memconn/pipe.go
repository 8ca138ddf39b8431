// Package memconn provides in-memory connections that are buffered like sockets, unlike those of
// net.Pipe. They support deadlines and work inside a testing/synctest bubble.
package memconn

import (
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// Options configures both directions of a Pipe.
type Options struct {
	// Buffer is how many bytes may be unread before a Write waits. It must be positive.
	Buffer int
	// WriteAfterPeerClose lets a Write to a closed peer succeed while the buffer has room, as on a
	// socket. A TLS client can then finish its handshake and read the alert that explains the close.
	WriteAfterPeerClose bool
}

// Pipe returns both ends of an in-memory connection. Data written before Close can still be read.
func Pipe(o Options) (client, server net.Conn) {
	a, b := newStream(o), newStream(o)
	return &Conn{in: a, out: b}, &Conn{in: b, out: a}
}

// Conn is one end of a Pipe. It implements net.Conn.
type Conn struct{ in, out *stream }

func (c *Conn) Read(b []byte) (int, error)  { return c.in.read(b) }
func (c *Conn) Write(b []byte) (int, error) { return c.out.write(b) }
func (c *Conn) LocalAddr() net.Addr         { return pipeAddr{} }
func (c *Conn) RemoteAddr() net.Addr        { return pipeAddr{} }

// CloseWrite closes only the writing side: the peer reads io.EOF, and can still answer.
func (c *Conn) CloseWrite() { c.out.closeWriter() }

func (c *Conn) Close() error {
	c.in.closeReader()
	c.out.closeWriter()
	return nil
}

func (c *Conn) SetDeadline(t time.Time) error {
	c.in.readBy.set(c.in, t)
	c.out.writeBy.set(c.out, t)
	return nil
}

func (c *Conn) SetReadDeadline(t time.Time) error {
	c.in.readBy.set(c.in, t)
	return nil
}

func (c *Conn) SetWriteDeadline(t time.Time) error {
	c.out.writeBy.set(c.out, t)
	return nil
}

// pipeAddr is the address of both ends.
type pipeAddr struct{}

func (pipeAddr) Network() string { return "memory" }
func (pipeAddr) String() string  { return "127.0.0.1:0" }

// stream is one direction of a pipe.
type stream struct {
	Options
	mu              sync.Mutex
	changed         sync.Cond
	buf             []byte // what is to be read, from r on
	r               int
	noWriter        bool // the writing end is closed: EOF after the buffered bytes
	noReader        bool // the reading end is closed
	readBy, writeBy deadline
}

func newStream(o Options) *stream {
	s := &stream{Options: o}
	s.changed.L = &s.mu
	return s
}

// deadline is a time after which an operation fails. Setting it cancels the earlier one.
type deadline struct {
	timer      *time.Timer
	passed     bool
	generation int
}

func (d *deadline) set(s *stream, t time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
	d.generation++
	generation, left := d.generation, time.Until(t)
	d.passed = !t.IsZero() && left <= 0
	if !t.IsZero() && !d.passed {
		d.timer = time.AfterFunc(left, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			if d.generation == generation {
				d.passed = true
				s.changed.Broadcast()
			}
		})
	}
	s.changed.Broadcast()
}

func (s *stream) read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.noReader:
			return 0, net.ErrClosed
		case s.readBy.passed:
			return 0, os.ErrDeadlineExceeded
		case len(b) == 0:
			return 0, nil
		case s.r < len(s.buf):
			n := copy(b, s.buf[s.r:])
			if s.r += n; s.r == len(s.buf) {
				s.r = 0
				if s.buf = s.buf[:0]; cap(s.buf) > 16<<10 {
					s.buf = nil
				}
			}
			s.changed.Broadcast()
			return n, nil
		case s.noWriter:
			return 0, io.EOF
		}
		s.changed.Wait()
	}
}

func (s *stream) write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	done := 0
	for {
		room := s.Buffer - (len(s.buf) - s.r)
		switch {
		case s.noWriter:
			return done, net.ErrClosed
		case s.noReader && (!s.WriteAfterPeerClose || room == 0 && done < len(b)):
			return done, io.ErrClosedPipe
		case s.writeBy.passed:
			return done, os.ErrDeadlineExceeded
		case len(b) == done:
			return done, nil
		}
		if room > 0 {
			if s.r > 0 && len(s.buf)+room > cap(s.buf) {
				s.buf = s.buf[:copy(s.buf, s.buf[s.r:])]
				s.r = 0
			}
			n := min(room, len(b)-done)
			s.buf = append(s.buf, b[done:done+n]...)
			done += n
			s.changed.Broadcast()
			continue
		}
		s.changed.Wait()
	}
}

func (s *stream) closeReader() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noReader = true
	s.buf, s.r = nil, 0
	s.end()
}

func (s *stream) closeWriter() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noWriter = true
	s.end()
}

// end stops the timer of each closed side and wakes all waiters.
func (s *stream) end() {
	if s.noReader && s.readBy.timer != nil {
		s.readBy.timer.Stop()
	}
	if s.noWriter && s.writeBy.timer != nil {
		s.writeBy.timer.Stop()
	}
	s.changed.Broadcast()
}
