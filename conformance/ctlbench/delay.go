package main

import (
	"net"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"
)

// delay.go: the latency of a network (-delay). One direction of a connection bears all of it.

// delayedConn hands on what it receives a fixed time later. It keeps receiving meanwhile,
// so pipelined data is delayed once and not once per message.
type delayedConn struct {
	net.Conn
	chunks    chan *chunk
	err       error  // why chunks was closed
	head      *chunk // partly read
	notBefore time.Time
	timer     *timer
	closed    chan struct{}
	once      sync.Once
}

type chunk struct {
	due  time.Time
	rest []byte
	buf  [64 << 10]byte
}

var chunkPool = sync.Pool{New: func() any { return new(chunk) }}

// delayReads returns c with a latency of d. It closes c if it fails.
func delayReads(c net.Conn, d time.Duration) (net.Conn, error) {
	if d == 0 {
		return c, nil
	}
	t, err := newTimer()
	if err != nil {
		c.Close()
		return nil, err
	}
	dc := &delayedConn{Conn: c, chunks: make(chan *chunk, 1024), timer: t, closed: make(chan struct{})}
	go dc.receive(d)
	return dc, nil
}

func (c *delayedConn) receive(d time.Duration) {
	defer close(c.chunks)
	for c.err == nil {
		k := chunkPool.Get().(*chunk)
		var n int
		if n, c.err = c.Conn.Read(k.buf[:]); n == 0 {
			continue
		}
		k.due, k.rest = time.Now().Add(d), k.buf[:n]
		select {
		case c.chunks <- k:
		case <-c.closed:
			c.err = net.ErrClosed
		}
	}
}

func (c *delayedConn) Read(p []byte) (int, error) {
	if c.head == nil {
		if c.head = <-c.chunks; c.head == nil {
			return 0, c.err
		}
	}
	if err := c.timer.sleep(max(time.Until(c.head.due), time.Until(c.notBefore))); err != nil {
		return 0, err
	}
	n := copy(p, c.head.rest)
	if c.head.rest = c.head.rest[n:]; len(c.head.rest) == 0 {
		chunkPool.Put(c.head)
		c.head = nil
	}
	return n, nil
}

func (c *delayedConn) Close() error {
	c.once.Do(func() {
		close(c.closed)
		c.timer.file.Close()
	})
	return c.Conn.Close()
}

// delayedListener delays the reads of every connection that it accepts.
type delayedListener struct {
	net.Listener
	delay time.Duration
}

func (l delayedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if c, err = delayReads(c, l.delay); err == nil && l.delay > 0 {
		c.(*delayedConn).notBefore = time.Now().Add(2 * l.delay) // TCP's handshake takes a round trip too
	}
	return c, err
}

// timer is a timerfd, because time.Sleep is up to a millisecond late, which is as much as the delay.
type timer struct{ file *os.File }

func newTimer() (*timer, error) {
	const clockMonotonic = 1
	fd, _, errno := syscall.RawSyscall(syscall.SYS_TIMERFD_CREATE, clockMonotonic, syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if errno != 0 {
		return nil, os.NewSyscallError("timerfd_create", errno)
	}
	return &timer{os.NewFile(fd, "timer")}, nil
}

func (t *timer) sleep(d time.Duration) error {
	if d <= 0 {
		return nil
	}
	raw, err := t.file.SyscallConn()
	if err != nil {
		return err
	}
	var errno syscall.Errno
	err = raw.Control(func(fd uintptr) {
		spec := struct{ interval, value syscall.Timespec }{value: syscall.NsecToTimespec(int64(d))}
		_, _, errno = syscall.RawSyscall6(syscall.SYS_TIMERFD_SETTIME, fd, 0, uintptr(unsafe.Pointer(&spec)), 0, 0, 0)
	})
	if err != nil {
		return err
	}
	if errno != 0 {
		return os.NewSyscallError("timerfd_settime", errno)
	}
	var expiries [8]byte
	_, err = t.file.Read(expiries[:])
	return err
}
