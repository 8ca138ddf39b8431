package zkserver

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

const (
	handshakeTime = 10 * time.Second // for a connection to get a session
	lingerTime    = time.Second      // for a client to notice the close before its packets cause a reset
	batchFrames   = 64               // most requests handled per lock acquisition
	batchBytes    = 256 << 10        // most bytes of such requests
	watchPiece    = 1024             // most watches removed or listed per lock acquisition
	readSmall     = 4 << 10          // an idle connection's read buffer
	readLarge     = 64 << 10         // a busy one's; only a single longer frame needs more
	sendKeep      = 256 << 10        // larger send buffers are not reused
	sendHigh      = 1 << 20          // unsent bytes above which no more requests are read
	sendTotal     = 256 << 20        // unsent bytes of all clients above which the largest backlogs are disconnected
	sendMax       = 64 << 20         // unsent bytes above which a client is disconnected
)

// conn is one client's connection. Its reader goroutine handles requests and writes the
// replies. Notices, and replies that wait for the disk, are written by a temporary
// goroutine.
type conn struct {
	s    *Server
	nc   net.Conn
	id   Watcher
	host string // its address without the port, as the ip scheme has it
	in   frames

	// Guarded by Server.mu:
	who      Who
	nonce    string // of the SASL challenge that awaits its response
	sess     *session
	out      []byte    // answers and notices not yet being written
	unsent   int64     // bytes of out, and of what is being written
	marks    []mark    // which parts of out wait for which zxid; unused without a DataDir
	writing  bool      // a goroutine is writing to nc, or about to
	dirty    bool      // it is in Server.dirty
	waiting  bool      // it is in durability.waiting
	closing  bool      // nothing more is read; it is closed when out is sent
	dead     bool      // nothing more is sent: nc is closed or half-closed
	drained  bool      // the reader has ended and reads no more
	counted  bool      // it counts for maxClientCnxns
	room     sync.Cond // out has become shorter, or the connection has ended
	readOnly bool      // the client sent the read-only flag, so the response has it too
	info     connStats
}

// mark says that the bytes of out before end wait for zxid to be durable.
type mark struct {
	zxid int64
	end  int
}

func newConn(s *Server, nc net.Conn) *conn {
	c := &conn{s: s, nc: nc}
	c.host = nc.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(c.host); err == nil {
		c.host = host
	}
	c.who.Identities = []Identity{{Scheme: "ip", ID: c.host}}
	c.room.L = &s.mu
	c.info.since = s.o.Clock.Now()
	c.in.limit = s.o.MaxBuffer
	return c
}

// serve reads and handles requests until the connection ends.
func (c *conn) serve() {
	defer c.s.wg.Done()
	defer c.drain()
	defer c.dropWatches()
	defer c.end()
	c.nc.SetReadDeadline(time.Now().Add(handshakeTime)) // an error surfaces at the next read
	if !c.open() {
		return
	}
	c.nc.SetReadDeadline(time.Time{})
	for {
		frame, err := c.in.peek()
		if err != nil {
			c.logClientError("a request has an impossible length", err)
			return
		}
		if frame == nil {
			if err := c.in.fill(c.nc); err != nil {
				c.logIOError(err)
				return
			}
			continue
		}
		if !c.batch() {
			return
		}
	}
}

// logIOError logs a connection's error, unless it is an ordinary close.
func (c *conn) logIOError(err error) {
	if errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) {
		return
	}
	if t, ok := c.nc.(*tls.Conn); ok && !t.ConnectionState().HandshakeComplete {
		c.logClientError("the TLS handshake with a client failed", err)
		return
	}
	c.s.log.WithError(err).WithField("client", c.nc.RemoteAddr().String()).Debug("a connection broke")
}

// logClientError logs the client's mistake for which its connection is closed.
func (c *conn) logClientError(what string, err error) {
	c.s.log.WithError(err).WithField("client", c.nc.RemoteAddr().String()).Warn(what + "; the connection is closed")
}

// batch handles the requests that have arrived under one lock acquisition, and sends the
// replies. It reports whether the connection stays open.
func (c *conn) batch() bool {
	s := c.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if !c.admit() {
		return false
	}
	now := s.o.Clock.Now()
	if c.sess != nil {
		s.touch(c.sess, now.Sub(s.began).Milliseconds())
	}
	ms := now.UnixMilli()
	n := 0
	for start := c.in.r; n < batchFrames && c.in.r-start < batchBytes && len(c.out) <= sendHigh && !c.closing; n++ {
		frame, err := c.in.peek()
		if frame == nil || err != nil {
			break
		}
		c.in.skip(frame)
		c.request(frame, ms)
	}
	s.stats.received += int64(n)
	c.info.received += int64(n)
	c.latency(now)
	s.trim()
	s.flush(c)
	return !c.closing && !c.dead
}

// admit waits while the server is paused, the disk lags or the client does not read its
// replies. It returns false if the connection has ended. Apache instead stops reading when
// more than 1000 requests are in process.
func (c *conn) admit() bool {
	s := c.s
	for !c.dead && !s.closed {
		switch {
		case s.blocked() || s.behind():
			s.resumed.Wait()
		case len(c.out) > sendHigh:
			c.room.Wait()
		default:
			return !c.closing
		}
	}
	return false
}

// beginFrame starts a frame in out, which finish completes.
func (c *conn) beginFrame() (mark int) {
	if c.out == nil {
		c.out = c.s.buffer()
	}
	c.out, mark = zkwire.BeginFrame(c.out)
	return mark
}

func (c *conn) finish(mark int) {
	c.out = zkwire.EndFrame(c.out, mark)
	c.s.stats.sent++
	c.info.sent++
	if c.dead {
		return // disconnected earlier in the same request
	}
	c.unsent += int64(len(c.out) - mark)
	c.s.unsent += int64(len(c.out) - mark)
	if !c.dirty {
		c.dirty = true
		c.s.dirty = append(c.s.dirty, c)
	}
	if c.s.unsent > c.s.sendTotal {
		c.s.shedBacklog()
	}
}

// shedBacklog disconnects the clients with the most unsent bytes until the total is well
// below the limit, so that many stalled clients cannot exhaust the memory.
func (s *Server) shedBacklog() {
	for s.unsent > s.sendTotal-s.sendTotal/8 {
		var most *conn
		for _, c := range s.conns {
			if most == nil || c.unsent > most.unsent {
				most = c
			}
		}
		if most == nil {
			return
		}
		most.overrun("too much output is queued for all clients together; the connection with the largest backlog is closed")
	}
}

// notice queues a watch notice, or disconnects the client if its backlog is too large.
func (c *conn) notice(f *Fired) {
	if c.dead || c.closing {
		return
	}
	if len(c.out) > c.s.sendMax {
		c.overrun("a client does not read its watch events; the connection is closed")
		return
	}
	m := c.beginFrame()
	c.out = zkwire.ReplyHeader{Xid: zkwire.XidNotice, Zxid: f.Zxid}.Append(c.out)
	c.out = (&zkwire.WatcherEvent{Type: int32(f.Type), State: zkwire.StateSyncConnected, Path: f.Path}).Append(c.out)
	c.finish(m)
}

// overrun ends a connection for which too much is queued.
func (c *conn) overrun(why string) {
	c.s.log.WithFields(logrus.Fields{"client": c.nc.RemoteAddr().String(), "unsent_bytes": len(c.out)}).Warn(why)
	c.s.drop(c)
	c.out, c.marks = nil, nil
}

// flush starts sending everything that was queued under the lock. It writes the output of
// own, if not nil, itself and releases the lock meanwhile; other connections get a
// goroutine.
func (s *Server) flush(own *conn) {
	zxid := s.tree.Zxid()
	for i, c := range s.dirty {
		s.dirty[i] = nil
		c.dirty = false
		if s.durable() && zxid > s.disk.durable {
			c.mark(zxid)
			if !c.waiting {
				c.waiting = true
				s.disk.waiting = append(s.disk.waiting, c)
			}
		}
		if c != own {
			s.wake(c)
		}
	}
	s.dirty = s.dirty[:0]
	if s.durable() {
		s.commit(own)
		s.maybeSnapshot()
	}
	if own != nil && own.mayWrite() {
		own.writing = true
		own.write()
	}
}

// wake starts a goroutine that sends a connection's output, if there is any.
func (s *Server) wake(c *conn) {
	if c.mayWrite() && !s.closed {
		c.writing = true
		s.wg.Go(func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			c.write()
		})
	}
}

// mark records that everything in out waits for zxid to be durable.
func (c *conn) mark(zxid int64) {
	if n := len(c.marks); n > 0 && c.marks[n-1].zxid == zxid {
		c.marks[n-1].end = len(c.out)
		return
	}
	c.marks = append(c.marks, mark{zxid, len(c.out)})
}

// sendable returns how many bytes of out may be sent now.
func (c *conn) sendable() int {
	n := len(c.out)
	for i := range c.marks {
		if c.marks[i].zxid > c.s.disk.durable {
			n = 0
			if i > 0 {
				n = c.marks[i-1].end
			}
			break
		}
	}
	return n
}

func (c *conn) mayWrite() bool {
	return !c.writing && !c.dead && (c.closing || c.sendable() > 0)
}

// write sends what may be sent until nothing is left, releasing the lock for each write.
// The caller holds the lock and has set writing.
func (c *conn) write() {
	s := c.s
	for !c.dead {
		n := c.sendable()
		if n == 0 {
			break
		}
		buf := c.take(n)
		s.mu.Unlock()
		_, err := c.nc.Write(buf)
		// Recycle first, so that goroutines waiting for the lock do not pin their buffers.
		sent := int64(len(buf))
		s.recycle(buf)
		s.mu.Lock()
		if !c.dead {
			c.unsent -= sent
			s.unsent -= sent
		}
		if c.sess != nil && sent > readLarge { // a client that reads this much is alive, even if its pings are waiting
			s.touch(c.sess, s.uptime())
		}
		if err != nil {
			s.drop(c)
		}
		c.room.Broadcast()
	}
	c.writing = false
	if c.closing && len(c.out) == 0 {
		s.drop(c)
	}
}

// take removes the first n bytes of out.
func (c *conn) take(n int) []byte {
	buf := c.out[:n]
	if n == len(c.out) {
		c.out, c.marks = nil, c.marks[:0]
		return buf
	}
	c.out = append(c.s.buffer(), c.out[n:]...)
	left := c.marks[:0]
	for _, m := range c.marks {
		if m.end > n {
			left = append(left, mark{m.zxid, m.end - n})
		}
	}
	c.marks = left
	return buf
}

// buffer returns an empty send buffer from the pool.
func (s *Server) buffer() []byte {
	if p, ok := s.bufs.Get().(*[]byte); ok {
		return (*p)[:0]
	}
	return make([]byte, 0, 4<<10)
}

func (s *Server) recycle(b []byte) {
	if cap(b) <= sendKeep {
		s.bufs.Put(&b)
	}
}

// drop ends a connection and discards its unsent output; the session survives. s.mu must
// be held.
func (s *Server) drop(c *conn) {
	if c.dead {
		return
	}
	c.dead, c.closing = true, true
	s.unsent -= c.unsent
	c.unsent = 0
	s.detach(c)
	delete(s.conns, c.id)
	if c.counted {
		if s.perAddr[c.host]--; s.perAddr[c.host] <= 0 {
			delete(s.perAddr, c.host)
		}
	}
	c.room.Broadcast()
	s.resumed.Broadcast()
	tcp, ok := c.socket()
	if !ok || c.drained || s.closed {
		c.close()
		return
	}
	// Errors show at the next read. A write that is in progress ends.
	s.ending[c] = struct{}{}
	tcp.SetReadDeadline(time.Now().Add(s.linger))
	tcp.SetWriteDeadline(time.Now())
	secured, ok := c.nc.(*tls.Conn)
	if !ok || c.writing { // the closing alert cannot follow half a record
		tcp.CloseWrite()
		return
	}
	s.wg.Go(func() {
		secured.CloseWrite() // sets its own deadline
		tcp.CloseWrite()
	})
}

// socket returns the TCP connection, which may be below TLS.
func (c *conn) socket() (*net.TCPConn, bool) {
	nc := c.nc
	if secured, ok := nc.(*tls.Conn); ok {
		nc = secured.NetConn()
	}
	tcp, ok := nc.(*net.TCPConn)
	return tcp, ok
}

// close closes the connection. With TLS that may block, so a goroutine does it.
func (c *conn) close() {
	if tcp, ok := c.nc.(*net.TCPConn); ok {
		tcp.Close()
		return
	}
	c.s.wg.Go(func() { c.nc.Close() })
}

// detach removes a connection's watches and separates it from its session. If it has
// very many, the rest is left to dropWatches; a closing connection gets no notices.
func (s *Server) detach(c *conn) {
	s.tree.watches.drop(c.id, watchPiece)
	if c.sess != nil && c.sess.conn == c {
		c.sess.conn = nil
	}
	c.sess = nil
}

// end runs when the reader stops. The connection closes once its output is sent or times out.
func (c *conn) end() {
	s := c.s
	s.mu.Lock()
	defer s.mu.Unlock()
	c.closing = true
	s.detach(c)
	if c.dead {
		return
	}
	if len(c.out) == 0 && !c.writing {
		s.drop(c)
		return
	}
	c.nc.SetWriteDeadline(time.Now().Add(handshakeTime)) // an error surfaces at the write
	s.wake(c)
}

// dropWatches removes the watches that detach has left, and lets others work in between.
func (c *conn) dropWatches() {
	s := c.s
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.tree.watches.drop(c.id, watchPiece) {
		s.yield()
	}
}

// drain discards the client's input for a while. Packets to a closed socket are answered
// with a reset, and that may reach the client before the last answer does.
func (c *conn) drain() {
	s := c.s
	if tcp, ok := c.socket(); ok {
		tcp.SetReadDeadline(time.Now().Add(s.linger)) // an error surfaces at the read
		io.Copy(io.Discard, struct{ io.Reader }{tcp}) // any error ends it
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c.drained = true
	delete(s.ending, c)
	if c.dead {
		c.close()
	}
}

// frames splits a connection's input into frames. Its buffer grows with the bytes that
// arrive, never with a declared length, and shrinks when traffic is low.
type frames struct {
	buf   []byte
	r, w  int // buf[r:w] is not consumed yet
	limit int
	quiet int // consecutive reads that would have fit a small buffer
}

// peek returns the next frame without its length prefix, or nil if it is incomplete.
func (f *frames) peek() ([]byte, error) {
	if f.w-f.r < 4 {
		return nil, nil
	}
	n := int(int32(binary.BigEndian.Uint32(f.buf[f.r:])))
	switch {
	case n < 0 || n > f.limit:
		return nil, fmt.Errorf("%w: %d bytes, at most %d", zkwire.ErrFrameSize, n, f.limit)
	case f.w-f.r-4 < n:
		return nil, nil
	}
	return f.buf[f.r+4 : f.r+4+n : f.r+4+n], nil
}

// skip consumes the frame that peek returned. The bytes stay valid until fill.
func (f *frames) skip(frame []byte) {
	if f.r += 4 + len(frame); f.r == f.w {
		f.r, f.w = 0, 0
	}
}

// fill reads once from r, resizing the buffer as needed.
func (f *frames) fill(r io.Reader) error {
	if f.buf == nil {
		f.buf = make([]byte, readSmall)
	}
	if f.r > 0 {
		f.w = copy(f.buf, f.buf[f.r:f.w])
		f.r = 0
	}
	switch {
	case f.w == len(f.buf):
		f.resize(2 * len(f.buf))
	case f.w == 0 && len(f.buf) > readLarge:
		f.resize(readLarge)
	case f.w == 0 && f.quiet > 32 && len(f.buf) > readSmall:
		f.resize(readSmall)
	}
	n, err := r.Read(f.buf[f.w:])
	f.w += n
	switch {
	case n > 0 && f.w == len(f.buf) && len(f.buf) < readLarge:
		f.resize(min(4*len(f.buf), readLarge))
		f.quiet = 0
	case n < readSmall/2:
		f.quiet++
	default:
		f.quiet = 0
	}
	if n > 0 {
		return nil
	}
	return err
}

func (f *frames) resize(size int) {
	buf := make([]byte, size)
	f.w = copy(buf, f.buf[f.r:f.w])
	f.r, f.buf, f.quiet = 0, buf, 0
}
