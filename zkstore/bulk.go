package zkstore

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/logmsg"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// bulk is the second connection, which reads many znodes in few packets. It has
// a ZooKeeper session of its own, is opened by the first use, and is opened
// again while it holds watches. It is never needed: without it, or with a
// server that does not know multiRead, everything goes over the main connection.
type bulk struct {
	s *Session

	acked         atomic.Int64 // highest zxid in an answer
	covered       atomic.Int64 // every notice up to this zxid has been delivered
	shown         atomic.Int64 // highest zxid whose state a caller may have seen
	shownCovered  atomic.Int64 // the highest of those that a main sync has covered
	noZxid        atomic.Int64 // count of notices without a zxid (servers before 3.9)
	noZxidCovered atomic.Int64 // how many of those a bulk reply or a main sync has covered
	lagged        atomic.Bool  // this server was behind the main connection's once

	late map[string]*ticketFetch // by server; belongs to the attempt in progress

	mu           sync.Mutex
	cur          *pipe
	dialing      chan struct{} // closed when the attempt in progress has ended
	sid          int64
	pass         []byte
	unsupported  bool      // the server rejected multiRead
	supported    bool      // the server answered a multiRead
	notBefore    time.Time // earliest time of the next attempt
	noWaitUntil  time.Time // until then, reads do not wait for an attempt
	reconnecting bool
	closed       bool
	sizes        map[int]int // mean node size by path depth, from earlier replies
}

var errNoBulk = errors.New("no bulk connection")

const noBulkWarning = "no bulk connection to ZooKeeper: reading over the main one"

const (
	bulkPause = 5 * time.Second // after a failed attempt, if it holds no watches
	bulkClose = 500 * time.Millisecond
)

func newBulk(s *Session) *bulk {
	return &bulk{s: s, late: map[string]*ticketFetch{}, sizes: map[int]int{}}
}

// get returns the connection, opening it if necessary. It fails with errNoBulk or ctx's error.
func (b *bulk) get(ctx context.Context) (*pipe, error) {
	for {
		b.mu.Lock()
		switch {
		case b.cur != nil && !b.unsupported:
			defer b.mu.Unlock()
			return b.cur, nil
		case b.closed, b.unsupported, time.Now().Before(b.notBefore):
			defer b.mu.Unlock()
			return nil, errNoBulk
		}
		wait := b.dialing
		if wait == nil {
			b.dialing = make(chan struct{})
			b.mu.Unlock()
			return b.attempt(ctx)
		}
		b.mu.Unlock()
		select {
		case <-wait:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// getSoon is get for a read, which may be on the controller's event loop. It waits only as long as one
// server has for a handshake, and after waiting in vain not at all for a while.
func (b *bulk) getSoon(ctx context.Context) (*pipe, error) {
	b.mu.Lock()
	hopeless := b.cur == nil && time.Now().Before(b.noWaitUntil)
	b.mu.Unlock()
	if hopeless {
		return nil, errNoBulk
	}
	soon, cancel := context.WithTimeout(ctx, b.s.link.connectTimeout())
	defer cancel()
	p, err := b.get(soon)
	if err != nil && soon.Err() != nil && ctx.Err() == nil {
		b.s.log.WithField("error", "no answer in time").Warn(noBulkWarning)
		b.mu.Lock()
		b.noWaitUntil = time.Now().Add(bulkPause)
		b.mu.Unlock()
	}
	return p, err
}

// attempt connects; the caller has set dialing.
func (b *bulk) attempt(ctx context.Context) (*pipe, error) {
	p, err := b.connect(ctx)
	b.mu.Lock()
	defer b.mu.Unlock()
	close(b.dialing)
	b.dialing = nil
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil:
		b.notBefore = time.Now().Add(bulkPause)
		if !b.reconnecting {
			b.s.log.WithField("error", err).Warn(noBulkWarning)
		}
		return nil, fmt.Errorf("%w: %w", errNoBulk, err)
	case b.closed || p.broken():
		p.conn.Close()
		return nil, errNoBulk
	}
	b.cur = p
	return p, nil
}

func (p *pipe) broken() bool {
	select {
	case <-p.down:
		return true
	default:
		return false
	}
}

// connect opens or resumes the session, on the main connection's server first,
// authenticates, catches up and restores the watches.
func (b *bulk) connect(ctx context.Context) (*pipe, error) {
	var errs []error
	servers := slices.Clone(b.s.opt.Servers)
	if at := slices.Index(servers, b.s.link.server()); at > 0 {
		servers[0], servers[at] = servers[at], servers[0]
	}
	for _, addr := range servers {
		for range 2 { // a refused resume is followed by a new session
			p, br, err := b.handshake(ctx, addr)
			if errors.Is(err, errBulkExpired) {
				continue
			}
			if errors.Is(err, sasl.ErrNoTicketYet) { // the other servers have the same KDC
				return nil, err
			}
			if err != nil {
				errs = append(errs, err)
				break
			}
			if err = b.begin(ctx, p, br); err == nil {
				return p, nil
			}
			p.conn.Close()
			errs = append(errs, err)
			break
		}
	}
	return nil, errors.Join(errs...)
}

var errBulkExpired = errors.New("the bulk session is over")

func (b *bulk) handshake(ctx context.Context, addr string) (*pipe, *bufio.Reader, error) {
	t, err := b.ticket(ctx, addr)
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, b.s.link.connectTimeout())
	defer cancel()
	conn, err := b.s.opt.dial(ctx, addr)
	if err != nil {
		return nil, nil, fmt.Errorf("connect to %s: %w", addr, err)
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	until, _ := ctx.Deadline()
	conn.SetDeadline(until)
	b.mu.Lock()
	req := zkwire.ConnectRequest{LastZxid: max(b.shown.Load(), b.acked.Load()), Timeout: int32(b.s.opt.SessionTimeout.Milliseconds()),
		SessionID: b.sid, Password: b.pass, HasReadOnly: true}
	b.mu.Unlock()
	if req.SessionID == 0 {
		req.Password = make([]byte, 16)
	}
	buf, mark := zkwire.BeginFrame(nil)
	br := bufio.NewReaderSize(conn, 64<<10)
	var resp zkwire.ConnectResponse
	if _, err = conn.Write(zkwire.EndFrame(req.Append(buf), mark)); err == nil {
		b.s.stats.bulkPackets.Add(1)
		var frame []byte
		if frame, err = zkwire.ReadFrame(br, nil, 4096); err == nil {
			d := zkwire.NewDecoder(frame)
			resp.Decode(d)
			err = d.Err()
		}
	}
	if err == nil && resp.Timeout > 0 {
		err = exchange{conn, br}.login(&b.s.opt, t)
	}
	if err != nil {
		conn.Close()
		return nil, nil, fmt.Errorf("open a session with %s: %w", addr, err)
	}
	conn.SetDeadline(time.Time{})
	b.mu.Lock()
	defer b.mu.Unlock()
	if resp.SessionID == 0 || resp.Timeout <= 0 {
		conn.Close()
		if req.SessionID == 0 {
			return nil, nil, fmt.Errorf("%s refused a new session", addr)
		}
		b.sid, b.pass = 0, nil
		return nil, nil, errBulkExpired
	}
	b.sid, b.pass = resp.SessionID, slices.Clone(resp.Password)
	return &pipe{conn: conn, addr: addr, b: b, timeout: time.Duration(resp.Timeout) * time.Millisecond, down: make(chan struct{})}, br, nil
}

// begin starts the connection's goroutines, syncs and restores the
// watches. The server reports changes since the last covered zxid, even in a new session.
func (b *bulk) begin(ctx context.Context, p *pipe, br *bufio.Reader) error {
	rel := b.covered.Load()
	if !b.s.track(2) {
		return errPipeClosed
	}
	go p.receive(br)
	go p.ping()
	if err := p.sync(b.s.serverPath("/")).succeed(ctx, b.s.over); err != nil {
		return fmt.Errorf("sync with %s: %w", p.addr, err)
	}
	b.lagged.Store(false)
	var lists watchLists
	for _, a := range b.s.watches.bulk() {
		lists.add(a.key, a.lastSeen.exists)
	}
	for _, r := range lists.send(p, rel) {
		if err := r.succeed(ctx, b.s.over); err != nil {
			return fmt.Errorf("set watches at %s: %w", p.addr, err)
		}
	}
	p.rearmed.Store(true)
	return nil
}

func (p *pipe) sync(path string) *reply {
	return p.send(zkwire.OpSync, func(b []byte) []byte { return zkwire.AppendString(b, path) })
}

// onNotice is called by the receiver before it delivers any later reply.
func (b *bulk) onNotice(zxid int64, e zkwire.WatcherEvent) {
	t := zkpaths.NoticeType(e.Type)
	if t < zkpaths.NodeCreated || t > zkpaths.NodeChildrenChanged {
		return
	}
	if zxid > 0 {
		raise(&b.shown, zxid)
	} else {
		b.noZxid.Add(1)
	}
	b.s.onNotice(t, e.Path, onBulk)
}

// onDown records the end of a connection, and reconnects if it held watches.
func (b *bulk) onDown(p *pipe, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cur == p {
		b.cur = nil
	}
	if b.closed || b.reconnecting || !b.s.watches.anyBulk() {
		return
	}
	b.s.log.WithField("error", err).Warn(logmsg.BulkConnectionLost)
	if b.s.track(1) {
		b.reconnecting = true
		go func() { defer b.s.wg.Done(); b.reconnect() }()
	}
}

// onResumed is called when the main connection is back. If that has left a server because it did not
// answer, this connection leaves it too, without waiting for its own timeout.
func (b *bulk) onResumed(deserted string) {
	b.mu.Lock()
	b.notBefore, b.noWaitUntil = time.Time{}, time.Time{}
	p := b.cur
	b.mu.Unlock()
	if p != nil && p.addr == deserted {
		p.fail(fmt.Errorf("%s does not answer", p.addr))
	}
}

// reconnect tries to restore the connection and its watches, whenever the main connection is up. After
// trying for a whole session timeout it drops the watches. An outage of ZooKeeper does not count,
// or the caller would have to read every watched node again afterwards.
func (b *bulk) reconnect() {
	var tried time.Duration
	for {
		ctx, cancel, err := b.s.whileConnected(b.s.link.ctx)
		if err != nil {
			return // the session is over
		}
		for pause := 10 * time.Millisecond; ctx.Err() == nil; pause = min(2*pause, time.Second) {
			began := time.Now()
			if b.tryReconnect(ctx) {
				cancel()
				return
			}
			if tried > b.s.Timeout() {
				b.dropWatches()
				tried = 0
			}
			ctxtime.Sleep(ctx, pause)
			tried += time.Since(began)
		}
		cancel()
		if b.s.link.ctx.Err() != nil {
			return
		}
	}
}

// tryReconnect makes one attempt, and reports whether reconnect is done.
func (b *bulk) tryReconnect(ctx context.Context) bool {
	b.mu.Lock()
	b.notBefore = time.Time{}
	b.mu.Unlock()
	_, _ = b.get(ctx) // cur decides: the new connection may have broken already
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reconnecting = b.cur == nil && !b.closed && b.s.watches.anyBulk()
	return !b.reconnecting
}

// dropWatches fires every bulk watch, so that the caller reads and watches the node again.
func (b *bulk) dropWatches() {
	all := b.s.watches.bulk()
	b.s.log.WithField("watches", len(all)).Warn(logmsg.BulkWatchesDropped)
	for _, a := range all {
		t := zkpaths.NodeDataChanged
		if a.key.table == childTable {
			t = zkpaths.NodeChildrenChanged
		} else if !a.lastSeen.exists {
			t = zkpaths.NodeCreated
		}
		b.s.watches.forget(a.key)
		b.s.queue.put(zkpaths.Notice{Type: t, Path: b.s.clientPath(a.key.path)})
	}
}

// markUnsupported records that the server does not support multiRead.
func (b *bulk) markUnsupported(p *pipe) {
	b.mu.Lock()
	first := !b.unsupported
	b.unsupported = true
	b.mu.Unlock()
	if first {
		b.s.log.Info("ZooKeeper does not support multiRead (it is older than 3.6): reading over the main connection")
	}
	p.fail(errNoBulk)
}

// close ends the bulk connection permanently. If graceful, it briefly tries to close its session.
func (b *bulk) close(ctx context.Context, graceful bool) {
	b.mu.Lock()
	b.closed = true
	p := b.cur
	b.cur = nil
	b.mu.Unlock()
	if p == nil {
		return
	}
	if graceful {
		ctx, cancel := context.WithTimeout(ctx, bulkClose)
		stop := context.AfterFunc(ctx, func() { p.conn.Close() })
		<-p.send(zkwire.OpCloseSession, nil).done
		stop()
		cancel()
	}
	p.fail(net.ErrClosed)
}
