package zkstore

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// pipe is one connection of the bulk reader: requests are written without
// waiting for the answers to earlier ones, which come back in order.
type pipe struct {
	conn    net.Conn
	addr    string
	b       *bulk
	timeout time.Duration // granted by the server
	rearmed atomic.Bool   // the previous connection's watches are restored

	// A write blocks while the server waits for its replies to be taken, so receive must not need this lock.
	writing sync.Mutex // taken before mu
	xid     int32
	buf     []byte // reused for the next request

	mu   sync.Mutex // guards the fields below
	pend []*reply
	err  error
	down chan struct{} // closed with err
}

// reply is the future result of a request.
type reply struct {
	xid  int32
	hdr  zkwire.ReplyHeader
	body []byte // owned by the receiver
	err  error  // the connection's
	done chan struct{}
}

// keptBuffer is enough for a multiRead of states.
const keptBuffer = 64 << 10

var errPipeClosed = errors.New("the bulk connection was closed")

// send writes one request and returns without waiting for the reply.
func (p *pipe) send(op int32, body func([]byte) []byte) *reply {
	r := &reply{done: make(chan struct{})}
	p.writing.Lock()
	defer p.writing.Unlock()
	p.xid = p.xid%0x7fffffff + 1
	r.xid = p.xid
	if p.expect(r) {
		p.write(zkwire.RequestHeader{Xid: r.xid, Op: op}, body)
	}
	return r
}

// expect adds r to the pending replies. If the connection has ended, it fails r and returns false.
func (p *pipe) expect(r *reply) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		r.err = p.err
		close(r.done)
		return false
	}
	p.pend = append(p.pend, r)
	return true
}

// write sends a request; p.writing must be held. On failure it closes the connection, so that
// receive fails all pending requests.
func (p *pipe) write(h zkwire.RequestHeader, body func([]byte) []byte) {
	b, mark := zkwire.BeginFrame(p.buf[:0])
	b = h.Append(b)
	if body != nil {
		b = body(b)
	}
	b = zkwire.EndFrame(b, mark)
	if cap(b) <= keptBuffer {
		p.buf = b
	}
	p.b.s.stats.bulkPackets.Add(1)
	p.b.s.stats.bulkBytes.Add(int64(len(b)))
	p.conn.SetWriteDeadline(time.Now().Add(p.timeout * 2 / 3))
	if _, err := p.conn.Write(b); err != nil {
		p.conn.Close()
	}
}

func (r *reply) wait(ctx context.Context, over <-chan struct{}) error {
	select {
	case <-r.done:
		return r.err
	case <-over:
		return errPipeClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// succeed is wait for a request that must not be refused, as it is when the server throttles it.
func (r *reply) succeed(ctx context.Context, over <-chan struct{}) error {
	if err := r.wait(ctx, over); err != nil || r.hdr.Err == zkwire.OK {
		return err
	}
	return r.hdr.Err
}

// receive delivers replies and notices until the connection ends.
func (p *pipe) receive(br *bufio.Reader) {
	defer p.b.s.wg.Done()
	for {
		p.conn.SetReadDeadline(time.Now().Add(p.timeout * 2 / 3))
		frame, err := zkwire.ReadFrame(br, nil, maxReply)
		if err != nil {
			p.fail(fmt.Errorf("read from %s: %w", p.addr, err))
			return
		}
		d := zkwire.NewDecoder(frame)
		var h zkwire.ReplyHeader
		if h.Decode(d); d.Err() != nil {
			p.fail(fmt.Errorf("answer of %s: %w", p.addr, d.Err()))
			return
		}
		if h.Xid == zkwire.XidNotice {
			var e zkwire.WatcherEvent
			if e.Decode(d); d.Err() == nil {
				p.b.onNotice(h.Zxid, e)
			}
			continue
		}
		raise(&p.b.acked, h.Zxid)
		if p.rearmed.Load() {
			raise(&p.b.covered, h.Zxid)
		}
		if h.Xid != zkwire.XidPing && h.Zxid > 0 {
			// A reply covers all earlier notices, including those without a zxid.
			raise(&p.b.shown, h.Zxid)
			p.b.noZxidCovered.Store(p.b.noZxid.Load())
		}
		switch {
		case h.Xid == zkwire.XidPing:
		default:
			if !p.deliver(h, d.Rest()) {
				p.fail(fmt.Errorf("%s answered request %d, which was not the next", p.addr, h.Xid))
				return
			}
		}
	}
}

func (p *pipe) deliver(h zkwire.ReplyHeader, body []byte) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.pend) == 0 || p.pend[0].xid != h.Xid {
		return false
	}
	r := p.pend[0]
	p.pend = p.pend[1:]
	r.hdr, r.body = h, body
	close(r.done)
	return true
}

// commit records a watch that this connection has armed. It fails once the
// connection has ended, since the next one may have missed that watch.
func (p *pipe) commit(mark *watch, exists bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil && mark != nil {
		p.b.s.queueNotices(mark.key.path, p.b.s.watches.commit(mark, nodeState{exists: exists}))
	}
	return p.err
}

// fail ends the connection and everything that waits for it.
func (p *pipe) fail(err error) {
	p.conn.Close()
	p.mu.Lock()
	if p.err != nil {
		p.mu.Unlock()
		return
	}
	p.err = err
	for _, r := range p.pend {
		r.err = err
		close(r.done)
	}
	p.pend = nil
	close(p.down)
	p.mu.Unlock()
	p.b.onDown(p, err)
}

// oldest returns the request that is to be answered next, or nil.
func (p *pipe) oldest() *reply {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.pend) == 0 {
		return nil
	}
	return p.pend[0]
}

// ping keeps the session alive. It ends a connection on which other frames arrive, but not the answer that is due.
func (p *pipe) ping() {
	defer p.b.s.wg.Done()
	t := time.NewTicker(p.timeout / 3)
	defer t.Stop()
	var before [2]*reply // the oldest request at the last two ticks
	for {
		select {
		case <-t.C:
			r := p.oldest()
			if r != nil && r == before[0] {
				p.fail(fmt.Errorf("%s does not answer request %d", p.addr, r.xid))
				return
			}
			before = [2]*reply{before[1], r}
			p.writing.Lock()
			p.write(zkwire.RequestHeader{Xid: zkwire.XidPing, Op: zkwire.OpPing}, nil)
			p.writing.Unlock()
		case <-p.down:
			return
		}
	}
}
