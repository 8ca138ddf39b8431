package zkstore_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// absence is how a server that does not serve treats a new connection.
type absence string

const (
	present    absence = ""
	refuses    absence = "refuses"
	hangsUp    absence = "hangs up" // as without a quorum
	neverReads absence = "accepts and never answers"
	unrouted   absence = "loses every packet"
)

// site leads each of several addresses to one server, or not. A connection that was not served stays so.
type site struct {
	mu    sync.Mutex
	away  map[string]absence
	conns []net.Conn
	dials int
}

func newSite(opt *zkstore.Options, servers ...string) *site {
	z, dial := &site{away: map[string]absence{}}, opt.Dialer
	opt.Servers, opt.SessionTimeout = servers, 18*time.Second
	opt.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		z.mu.Lock()
		how := z.away[addr]
		z.dials++
		z.mu.Unlock()
		switch how {
		case refuses:
			return nil, syscall.ECONNREFUSED
		case unrouted:
			<-ctx.Done()
			return nil, ctx.Err()
		case hangsUp, neverReads:
			client, server := net.Pipe()
			if how == hangsUp {
				server.Close()
			}
			go io.Copy(io.Discard, server)
			return client, nil
		}
		conn, err := dial(ctx, network, addr)
		if err == nil {
			z.mu.Lock()
			z.conns = append(z.conns, conn)
			z.mu.Unlock()
		}
		return conn, err
	}
	return z
}

// set changes what some addresses do, and closes all connections that were served.
func (z *site) set(how absence, addrs ...string) {
	z.mu.Lock()
	defer z.mu.Unlock()
	for _, addr := range addrs {
		z.away[addr] = how
	}
	for _, c := range z.conns {
		c.Close()
	}
	z.conns = nil
}

var threeServers = []string{"a:1", "b:1", "c:1"}

func newServer(t *testing.T, o zkserver.Options) *zkserver.Server {
	t.Helper()
	server, err := zkserver.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return server
}

func ephemeral(path string) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.CreateEphemeral, Path: path}
}

// A ZooKeeper that is down expires nothing. When one server is back, whatever the others do, the
// session goes on within half a second of virtual time, with its znodes and its watches.
func TestSessionOutlastsOutage(t *testing.T) {
	for _, how := range []absence{refuses, hangsUp, neverReads, unrouted} {
		for _, servers := range [][]string{{"a:1"}, threeServers} {
			for phase := range 5 {
				t.Run(fmt.Sprint(how, len(servers), phase), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { outlast(t, how, servers, time.Minute+time.Duration(phase)*1130*time.Millisecond) })
				})
			}
		}
	}
}

func outlast(t *testing.T, how absence, servers []string, outage time.Duration) {
	server := newServer(t, zkserver.Options{})
	opt := zkstore.Options{Dialer: server.Dial}
	z, box := newSite(&opt, servers...), newInbox()
	s := open(t, opt, box.notify)
	mustApply(t, s, zkpaths.Unfenced, ephemeral("/mine"))
	paths := grow(t, s, 30)
	read(t, s, gets(paths, true)...)

	server.Pause()
	z.set(how, servers...)
	synctest.Wait()
	done := make(chan error, 1)
	go func() {
		_, err := s.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{set2(paths[0])})
		done <- err
	}()
	time.Sleep(outage)
	if s.State() != zkstore.Suspended || !s.Overdue() {
		t.Errorf("during the outage the session is %s, overdue: %t", s.State(), s.Overdue())
	}
	server.Resume()
	z.set(present, "a:1")
	back := time.Now()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	notices := box.await(t, zkpaths.Notice{Type: zkpaths.NodeDataChanged, Path: paths[0]})
	if took := time.Since(back); took > 500*time.Millisecond {
		t.Errorf("back at work after %v", took)
	}
	if n := read(t, s, get("/mine"))[0]; n.Stat.EphemeralOwner != s.ID() || len(notices) != 1 || s.Overdue() {
		t.Errorf("the ephemeral znode is %+v; notices %v", n, notices)
	}
	z.mu.Lock()
	defer z.mu.Unlock()
	if most := int(outage.Seconds()) * 5 * len(servers); z.dials > most {
		t.Errorf("%d connections, want at most %d", z.dials, most)
	}
}

// A tool has nothing to lose, and must not hang.
func TestToolGivesUpOnSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opt := embedded(t, zkserver.Options{})
		z := newSite(&opt, "a:1")
		opt.Mode.GiveUp = true
		s := open(t, opt, nil)
		z.set(neverReads, "a:1")
		began := time.Now()
		if _, err := s.Read(t.Context(), []zkpaths.Read{get("/")}); !errors.Is(err, zkpaths.ErrSessionExpired) || time.Since(began) != s.Timeout() {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
		time.Sleep(time.Minute) // the library's timers run out
	})
}

// rewound is a connection to a server whose last transaction is zxid. As Apache's does, it hangs
// up on a client that has seen a later one.
type rewound struct {
	net.Conn
	zxid    int64
	greeted bool
}

func (c *rewound) Write(p []byte) (int, error) {
	if !c.greeted {
		c.greeted = true
		var hello zkwire.ConnectRequest
		if hello.Decode(zkwire.NewDecoder(p[4:])); hello.LastZxid > c.zxid {
			c.Close()
		}
	}
	return c.Conn.Write(p)
}

// A server that has lost data never lets the session's zxid in. The session must end all the same,
// whether the server is empty or has a backup that knows the session.
func TestServerHasLostData(t *testing.T) {
	for _, knowsSession := range []bool{false, true} {
		t.Run(fmt.Sprint(knowsSession), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, zkserver.Options{})
				p := tamperInMemory(t, server.Dial)
				var lost atomic.Bool
				opt := zkstore.Options{Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
					conn, err := p.dial(ctx, network, addr)
					if lost.Load() {
						return &rewound{Conn: conn, zxid: 1}, err
					}
					return conn, err
				}}
				z := newSite(&opt, "a:1")
				s := open(t, opt, nil)
				mustApply(t, s, zkpaths.Unfenced, ephemeral("/mine"))
				server.Pause()
				z.set(refuses, "a:1")
				time.Sleep(10 * time.Second)
				server.Resume()
				if !knowsSession {
					server.Expire(s.ID())
				}
				lost.Store(true)
				p.onReply(func(_ *relay, _ int32, h zkwire.ReplyHeader, body []byte) (zkwire.ReplyHeader, []byte) {
					h.Zxid = 1
					return h, body
				})
				z.set(present, "a:1")
				if time.Sleep(9 * time.Second); s.State() != zkstore.Expired {
					t.Fatalf("the session is %s", s.State())
				}
				other := open(t, zkstore.Options{Servers: opt.Servers, Dialer: server.Dial}, nil)
				if n := read(t, other, get("/mine"))[0]; n.Code != zkpaths.NoNode {
					t.Error("the ephemeral znode has outlived the session")
				}
				time.Sleep(time.Minute) // the library's timers run out
			})
		})
	}
}

// A follower is behind the zxid that a new leader starts with, but has lost nothing.
func TestResumeOnFollowerOfIdleLeader(t *testing.T) {
	for _, outage := range []time.Duration{0, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			server := newServer(t, zkserver.Options{})
			p := tamperInMemory(t, server.Dial)
			opt := zkstore.Options{Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := p.dial(ctx, network, addr)
				return &rewound{Conn: conn, zxid: newEpoch - 1}, err
			}}
			z := newSite(&opt, "a:1")
			s := open(t, opt, nil)
			p.onReply(idleLeader(false))
			read(t, s, get("/"))
			p.onReply(nil)
			server.Pause()
			z.set(refuses, "a:1")
			time.Sleep(outage)
			server.Resume()
			z.set(present, "a:1")
			if time.Sleep(time.Second); s.State() != zkstore.Connected {
				t.Errorf("after an outage of %v the session is %s", outage, s.State())
			}
		})
	}
}

// Every attempt to resume renews the session. One that can no longer log in must let go of its znodes.
func TestFailedLoginsEndTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, zkserver.Options{})
		p := tamperInMemory(t, server.Dial)
		opt := zkstore.Options{Servers: []string{"a:1"}, Dialer: p.dial, SessionTimeout: 18 * time.Second, Auth: []zkstore.Auth{{Scheme: "digest", Data: []byte("a:b")}}}
		s := open(t, opt, nil)
		mustApply(t, s, zkpaths.Unfenced, ephemeral("/mine"))
		p.onReply(func(_ *relay, _ int32, h zkwire.ReplyHeader, body []byte) (zkwire.ReplyHeader, []byte) {
			h.Err = zkwire.ErrAuthFailed
			return h, body
		})
		p.drop()
		if time.Sleep(17 * time.Second); s.State() != zkstore.Suspended {
			t.Errorf("within its timeout the session is %s", s.State())
		}
		time.Sleep(time.Minute)
		opt.Dialer = server.Dial
		if n := read(t, open(t, opt, nil), get("/mine"))[0]; n.Code != zkpaths.NoNode || s.State() != zkstore.Expired {
			t.Errorf("the session is %s, and its znode %+v", s.State(), n)
		}
	})
}

// The same with Apache's server, which is replaced by an empty one.
func TestApacheHasLostData(t *testing.T) {
	testenv.Require(t, testenv.Java)
	full, empty := testenv.ZooKeeper(t, testenv.On(testenv.Apache)), testenv.ZooKeeper(t, testenv.On(testenv.Apache))
	var server atomic.Pointer[testenv.ZKServer]
	server.Store(full)
	s := open(t, zkstore.Options{Servers: []string{full.Addr()}, SessionTimeout: 5 * time.Second, Batch: 1,
		Dialer: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, server.Load().Addr())
		}}, nil)
	grow(t, s, 20)
	server.Store(empty)
	full.Kill()
	awaitState(t, s, zkstore.Expired)
}
