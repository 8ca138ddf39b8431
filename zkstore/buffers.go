package zkstore

import (
	"context"
	"sync/atomic"

	"github.com/go-zookeeper/zk"
)

const (
	smallBuffer  = 16 << 10
	largeBuffer  = 1536 << 10 // the library's default
	requestSlack = 64         // covers the length, header, flags and watchMark around a path
)

// buffers keeps the library's two buffers small until a session needs more. At
// their default they cost 3 MiB a session, and every emulated broker has one.
//
// The library's options are plain setters without a lock. Each is therefore
// applied from a call that the library makes on the goroutine that uses the field.
type buffers struct {
	conn   *zk.Conn
	wanted atomic.Bool   // a request needs the large send buffer
	large  atomic.Bool   // the library has it
	grown  chan struct{} // closed then
}

// option returns the option of zk.Connect that installs the small send buffer.
func (b *buffers) option(opt Options) func(*zk.Conn) {
	size := smallBuffer + requestSlack + len(opt.Chroot)
	b.grown = make(chan struct{})
	return func(c *zk.Conn) {
		b.conn = c
		zk.WithMaxConnBufferSize(size)(c)
	}
}

// beforeConnection sets the limit by which the next receive loop sizes its buffer.
func (b *buffers) beforeConnection() { zk.WithMaxBufferSize(smallBuffer)(b.conn) }

// onRead lifts that limit, so that the running loop grows its buffer on demand.
func (b *buffers) onRead() { zk.WithMaxBufferSize(0)(b.conn) }

// onWrite replaces the send buffer between two requests.
func (b *buffers) onWrite() {
	if b.wanted.Load() && !b.large.Load() {
		zk.WithMaxConnBufferSize(largeBuffer)(b.conn)
		b.large.Store(true)
		close(b.grown)
	}
}

// reserve makes sure that the library can encode a request of size bytes. The
// first large request of a session follows a small read, which triggers onWrite.
// It need not wait for the answer.
func (s *Session) reserve(ctx context.Context, size int) error {
	b := &s.link.buffers
	for size > smallBuffer && !b.large.Load() {
		b.wanted.Store(true)
		ended := make(chan error, 1)
		go func() {
			_, err := call(ctx, s, func() (bool, error) { ok, _, err := s.conn.Exists("/"); return ok, err })
			ended <- err
		}()
		select {
		case <-b.grown:
		case err := <-ended:
			if isFinal(ctx, err) {
				return err
			}
		}
	}
	return nil
}
