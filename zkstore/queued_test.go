package zkstore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// These tests cut the connection while callers queue for one of a session's limits, and check
// what the server receives on the next connection (spec/zookeeper.md §1.5).

// arrival is a request that reached the server. A multi has no path.
type arrival struct {
	op   int32
	path string
}

// laggingServer records the requests of each connection. After a reconnect it acts as a follower
// that is behind: until a sync arrives, it answers reads of /value with the data of /stale.
type laggingServer struct {
	*zkserver.Server

	mu      sync.Mutex
	conns   []*laggingConn
	stalled bool // the first connection takes no more bytes
}

type laggingConn struct {
	net.Conn
	server *laggingServer
	cut    chan struct{}

	// Guarded by server.mu:
	first, greeted, synced bool
	arrivals               []arrival
}

func (z *laggingServer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	time.Sleep(100 * time.Millisecond) // callers that do not wait get ahead of the resync
	inner, err := z.Dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	c := &laggingConn{Conn: inner, server: z, cut: make(chan struct{}), first: len(z.conns) == 0}
	z.conns = append(z.conns, c)
	return c, nil
}

func (c *laggingConn) Write(p []byte) (int, error) {
	frame, ok := c.admit(p)
	if !ok {
		<-c.cut
		time.Sleep(time.Millisecond) // the reader notices first
		return 0, net.ErrClosed
	}
	return c.Conn.Write(frame)
}

// admit records a frame and returns it as the server is to see it. ok is false while stalled.
func (c *laggingConn) admit(p []byte) (frame []byte, ok bool) {
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	if c.first && c.server.stalled {
		return nil, false
	}
	if !c.greeted {
		c.greeted = true
		return p, true
	}
	d := zkwire.NewDecoder(p[4:])
	var h zkwire.RequestHeader
	h.Decode(d)
	switch h.Op {
	case zkwire.OpPing:
	case zkwire.OpMulti:
		c.arrivals = append(c.arrivals, arrival{op: h.Op})
	default:
		c.arrivals = append(c.arrivals, arrival{h.Op, string(d.Buffer())})
	}
	c.synced = c.synced || h.Op == zkwire.OpSync
	if !c.first && !c.synced && h.Op == zkwire.OpGetData {
		p = bytes.Replace(p, []byte("/value"), []byte("/stale"), 1)
	}
	return p, true
}

// stall makes writes to the first connection block, as when the socket's buffer is full.
func (z *laggingServer) stall() {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.stalled = true
}

// cut breaks the first connection.
func (z *laggingServer) cut() {
	z.mu.Lock()
	defer z.mu.Unlock()
	z.conns[0].Conn.Close()
	close(z.conns[0].cut)
}

// take returns and forgets the requests that have arrived, on all connections in turn.
func (z *laggingServer) take() (all []arrival) {
	z.mu.Lock()
	defer z.mu.Unlock()
	for _, c := range z.conns {
		all = append(all, c.arrivals...)
		c.arrivals = nil
	}
	return all
}

const queuedCallers = 24

// resyncRequests is how every connection of queuedSession after the first must begin.
var resyncRequests = []arrival{{zkwire.OpSync, "/"}, {zkwire.OpExists, "/watched"}}

// queuedSession opens a session that watches /watched, and has a node /own-N for each caller.
func queuedSession(t *testing.T, inFlight int) (*zkstore.Session, *laggingServer) {
	server, err := zkserver.New(zkserver.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	z := &laggingServer{Server: server}
	s := open(t, zkstore.Options{Servers: []string{"zookeeper:2181"}, Dialer: z.dial, InFlight: inFlight, Batch: 1}, nil)
	mustApply(t, s, zkpaths.Unfenced, create("/value", "new"), create("/stale", "old"), create("/watched", ""))
	for n := range queuedCallers {
		mustApply(t, s, zkpaths.Unfenced, create(ownPath(n), ""))
	}
	read(t, s, watched(zkpaths.Exists, "/watched"))
	z.take()
	return s, z
}

func ownPath(n int) string { return fmt.Sprint("/own-", n) }

// caller is the call number n of a queue. It returns an error unless its result is right.
type caller func(ctx context.Context, s *zkstore.Session, n int) error

func readsValue(ctx context.Context, s *zkstore.Session, _ int) error {
	nodes, err := s.Read(ctx, []zkpaths.Read{get("/value")})
	if err == nil && string(nodes[0].Data) != "new" {
		return fmt.Errorf("read %q from a server that had not caught up", nodes[0].Data)
	}
	return err
}

// setsOwnNode sets without a version, so that a write that is applied twice shows.
func setsOwnNode(ctx context.Context, s *zkstore.Session, n int) error {
	outs, err := s.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{set(ownPath(n), "set", zkpaths.AnyVersion)})
	if err == nil && (outs[0].Code != zkpaths.OK || outs[0].Version != 1) {
		return fmt.Errorf("the outcome is %+v, want version 1", outs[0])
	}
	return err
}

func readsOrSets(ctx context.Context, s *zkstore.Session, n int) error {
	return []caller{readsValue, setsOwnNode}[n%2](ctx, s, n)
}

// enqueue starts the callers one by one, and returns a function that waits for their results.
func enqueue(t *testing.T, s *zkstore.Session, call caller) (results func() []error) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	errs := make([]error, queuedCallers)
	var wg sync.WaitGroup
	for n := range errs {
		wg.Go(func() { errs[n] = call(ctx, s, n) })
		synctest.Wait()
	}
	return func() []error {
		defer cancel()
		wg.Wait()
		return errs
	}
}

func TestCutWhileCallersWaitForASlot(t *testing.T) {
	for name, call := range map[string]caller{"reads": readsValue, "writes": setsOwnNode, "both": readsOrSets} {
		for _, inFlight := range []int{1, 4} {
			t.Run(fmt.Sprint(name, "/", inFlight), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, z := queuedSession(t, inFlight)
					z.Pause()
					results := enqueue(t, s, call)
					if got := z.take(); len(got) != inFlight {
						t.Errorf("%d requests are in flight, want %d", len(got), inFlight)
					}
					z.cut()
					z.Resume()
					if err := errors.Join(results()...); err != nil {
						t.Error(err)
					}
					if got := z.take(); len(got) < 2 || !slices.Equal(got[:2], resyncRequests) {
						t.Errorf("the next connection has %v, want %v first", got, resyncRequests)
					}
				})
			})
		}
	}
}

// The library keeps the requests that it has not written yet, and sends them ahead of the resync.
func TestCutWhileReadsWaitForTheSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, z := queuedSession(t, queuedCallers)
		z.stall()
		results := enqueue(t, s, readsValue)
		z.cut()
		if err := errors.Join(results()...); err != nil {
			t.Error(err)
		}
	})
}

// Multis take turns at the socket. Only the one that the library already has may precede the resync.
func TestCutWhileWritesWaitForTheSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, z := queuedSession(t, queuedCallers)
		z.stall()
		results := enqueue(t, s, setsOwnNode)
		z.cut()
		if err := errors.Join(results()...); err != nil {
			t.Error(err)
		}
		got := z.take()
		end := slices.Index(got, resyncRequests[1])
		multis := 0
		for _, a := range got[:max(0, end)] { // there may also be a read, which is repeated
			if a.op == zkwire.OpMulti {
				multis++
			}
		}
		if end < 0 || multis > 1 {
			t.Errorf("the next connection has %v, want at most one multi before the end of %v", got, resyncRequests)
		}
	})
}

// Writes that depend on each other keep their order. With two nodes the batches wait for each
// other, and with six for the limit.
func TestCutWhileBatchesWaitKeepsTheirOrder(t *testing.T) {
	for _, nodes := range []int{2, 6} {
		synctest.Test(t, func(t *testing.T) {
			s, z := queuedSession(t, 4)
			var writes []zkpaths.Write
			for version := range int32(3) {
				for n := range nodes {
					writes = append(writes, set(ownPath(n), fmt.Sprint(version), version))
				}
			}
			z.stall()
			time.AfterFunc(time.Second, z.cut)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			outs, err := s.Write(ctx, zkpaths.Unfenced, writes)
			if err != nil {
				t.Fatal(err)
			}
			for i, out := range outs {
				if out.Code != zkpaths.OK || out.Version != writes[i].Version+1 {
					t.Errorf("%d nodes: write %d has the outcome %+v", nodes, i, out)
				}
			}
		})
	}
}

func TestExpiryWhileCallersWaitSendsNothing(t *testing.T) {
	for _, inFlight := range []int{4, queuedCallers} {
		synctest.Test(t, func(t *testing.T) {
			s, z := queuedSession(t, inFlight)
			z.stall()
			results := enqueue(t, s, readsOrSets)
			z.Expire(s.ID())
			z.cut()
			for n, err := range results() {
				if !errors.Is(err, zkpaths.ErrSessionExpired) {
					t.Errorf("%d in flight: caller %d got %v", inFlight, n, err)
				}
			}
			time.Sleep(time.Minute)
			if got, sessions := z.take(), z.Sessions(); len(got) > 0 || len(sessions) > 0 {
				t.Errorf("%d in flight: the server got %v, and has the sessions %v", inFlight, got, sessions)
			}
		})
	}
}
