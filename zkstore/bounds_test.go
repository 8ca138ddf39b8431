package zkstore_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// tampered runs f in virtual time, on a session with 30 znodes whose connections go through a tamper.
func tampered(t *testing.T, change func(*zkstore.Options), f func(t *testing.T, p *tamper, s *zkstore.Session, box *inbox, paths []string)) {
	synctest.Test(t, func(t *testing.T) {
		p, box := tamperInMemory(t, newServer(t, zkserver.Options{}).Dial), newInbox()
		opt := zkstore.Options{Servers: []string{"a:1"}, Dialer: p.dial, SessionTimeout: 18 * time.Second}
		if change != nil {
			change(&opt)
		}
		s := open(t, opt, box.notify)
		f(t, p, s, box, grow(t, s, 30))
	})
}

// newEpoch is the zxid of a leader that was just elected. It belongs to no transaction.
const newEpoch = 9 << 32

// idleLeader lets the bulk or the main connection's server report newEpoch.
func idleLeader(bulk bool) func(*relay, int32, zkwire.ReplyHeader, []byte) (zkwire.ReplyHeader, []byte) {
	return func(c *relay, _ int32, h zkwire.ReplyHeader, body []byte) (zkwire.ReplyHeader, []byte) {
		if c.bulk == bulk {
			h.Zxid = newEpoch
		}
		return h, body
	}
}

func wantValues(t *testing.T, nodes []zkpaths.Node) {
	t.Helper()
	for i, n := range nodes {
		if string(n.Data) != fmt.Sprint("value of ", i) {
			t.Fatalf("node %d: %+v", i, n)
		}
	}
}

// stopSpinning fails the test and cuts the bulk connection when that has sent too many requests.
func stopSpinning(t *testing.T, p *tamper) {
	var requests atomic.Int32
	p.onRequest(func(c *relay, _ int32, _ []byte) action {
		if c.bulk && requests.Add(1) > 100 {
			t.Error("the bulk reader spins")
			return cut
		}
		return pass
	})
}

// After an election in an idle ensemble no follower reaches the leader's zxid, so the main connection reads.
func TestBulkOnFollowerOfIdleLeader(t *testing.T) {
	tampered(t, nil, func(t *testing.T, p *tamper, s *zkstore.Session, _ *inbox, paths []string) {
		read(t, s, gets(paths, true)...)
		p.onReply(idleLeader(false))
		read(t, s, get("/"))
		stopSpinning(t, p)
		wantValues(t, read(t, s, gets(paths, false)...))
		asked := p.count(true, zkwire.OpMultiRead)
		wantValues(t, read(t, s, gets(paths, false)...))
		wantValues(t, read(t, s, gets(paths[:2], true)...))
		if n := p.count(true, zkwire.OpMultiRead) - asked; n != 1 || s.Stats().Fallbacks != 3 {
			t.Errorf("%d multiReads for one read, %d fallbacks", n, s.Stats().Fallbacks)
		}
	})
}

func TestMainOnFollowerOfIdleLeader(t *testing.T) {
	tampered(t, nil, func(t *testing.T, p *tamper, s *zkstore.Session, _ *inbox, paths []string) {
		p.onReply(idleLeader(true))
		read(t, s, gets(paths, false)...)
		for range 5 {
			read(t, s, get("/"))
		}
		if n := p.count(false, zkwire.OpSync); n != 1 {
			t.Errorf("%d syncs", n)
		}
	})
}

// A deposed leader answers a sync without asking anyone, and stays behind.
func TestBulkThatStaysBehindIsNotUsed(t *testing.T) {
	for _, mainIsIdleLeader := range []bool{false, true} {
		tampered(t, nil, func(t *testing.T, p *tamper, s *zkstore.Session, _ *inbox, paths []string) {
			read(t, s, gets(paths, true)...)
			p.onReply(func(c *relay, _ int32, h zkwire.ReplyHeader, body []byte) (zkwire.ReplyHeader, []byte) {
				if c.bulk {
					h.Zxid, body = 1, []byte(strings.ReplaceAll(string(body), "value", "stale"))
				} else if mainIsIdleLeader {
					h.Zxid = newEpoch
				}
				return h, body
			})
			read(t, s, get("/"))
			stopSpinning(t, p)
			wantValues(t, read(t, s, gets(paths, false)...))
			wantValues(t, read(t, s, gets(paths[:2], true)...))
		})
	}
}

// A read waits for the second connection only as long as for one server, and the next read not at all.
func TestBulkThatCannotConnectCostsOneWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opt := embedded(t, zkserver.Options{})
		opt.Servers, opt.SessionTimeout = threeServers, 18*time.Second
		var dials atomic.Int32
		s := open(t, silentIf(opt, func(string) bool { return dials.Add(1) > 1 }), nil)
		paths, began := grow(t, s, 30), time.Now()
		for range 2 {
			wantValues(t, read(t, s, gets(paths, false)...))
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("two reads took %v", took)
		}
	})
}

func TestBulkThatAnswersOnlyPingsIsLeft(t *testing.T) {
	tampered(t, nil, func(t *testing.T, p *tamper, s *zkstore.Session, _ *inbox, paths []string) {
		p.onReply(func(_ *relay, op int32, h zkwire.ReplyHeader, body []byte) (zkwire.ReplyHeader, []byte) {
			if op == zkwire.OpMultiRead {
				h.Xid, body = zkwire.XidPing, nil
			}
			return h, body
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		nodes, err := s.Read(ctx, gets(paths, false))
		if err != nil {
			t.Fatal(err)
		}
		wantValues(t, nodes)
	})
}

// throttleFor makes the server throttle one kind of request, or with op 0 every kind that it can.
func throttleFor(p *tamper, d time.Duration, op int32) (throttled *atomic.Int32) {
	until, throttled := time.Now().Add(d), new(atomic.Int32)
	p.onRequest(func(_ *relay, asked int32, _ []byte) action {
		if time.Now().After(until) || op != 0 && asked != op || asked == zkwire.OpPing || asked == zkwire.OpCloseSession {
			return pass
		}
		throttled.Add(1)
		return throttle
	})
	return throttled
}

// Whichever request is throttled, also right after a reconnect, callers get what they would have got without.
func TestThrottledRequestsAreRepeated(t *testing.T) {
	for _, op := range []int32{0, zkwire.OpMulti, zkwire.OpGetData, zkwire.OpExists, zkwire.OpSync, zkwire.OpMultiRead, zkwire.OpSetWatches} {
		t.Run(fmt.Sprint(op), func(t *testing.T) {
			tampered(t, nil, func(t *testing.T, p *tamper, s *zkstore.Session, box *inbox, paths []string) {
				total := int32(0)
				step := func(f func()) {
					throttled := throttleFor(p, time.Second, op)
					f()
					time.Sleep(6 * time.Second)
					total += throttled.Load()
				}
				read(t, s, gets(paths, true)...)
				step(func() { mustApply(t, s, zkpaths.Unfenced, create("/a", "1"), set("/a", "2", 0)) })
				step(func() {
					if out, err := s.Transact(t.Context(), []zkpaths.Write{set("/a", "3", 1)}); err != nil || out[0].Version != 2 {
						t.Errorf("transaction: %+v, %v", out, err)
					}
				})
				step(func() { diff(t, "/a", "3", string(read(t, s, watched(zkpaths.GetData, "/a"))[0].Data)) })
				step(func() { wantValues(t, read(t, s, gets(paths, true)...)) })
				step(func() { wantValues(t, read(t, s, gets(paths[:2], true)...)) })
				step(p.drop)
				mustApply(t, s, zkpaths.Unfenced, set2("/a"), set2(paths[7]))
				box.await(t, zkpaths.Notice{Type: zkpaths.NodeDataChanged, Path: "/a"})
				if all := box.await(t, zkpaths.Notice{Type: zkpaths.NodeDataChanged, Path: paths[7]}); len(all) != 2 {
					t.Errorf("notices %v", all)
				}
				if total == 0 || total > 1000 {
					t.Errorf("%d requests were throttled", total)
				}
			})
		})
	}
}

func TestThrottlingServerIsLeftForAnother(t *testing.T) {
	var first atomic.Pointer[string]
	var p atomic.Pointer[tamper]
	tampered(t, func(opt *zkstore.Options) {
		dial := opt.Dialer
		opt.Servers = threeServers
		opt.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if !first.CompareAndSwap(nil, &addr) && addr != *first.Load() {
				p.Load().onRequest(nil)
			}
			return dial(ctx, network, addr)
		}
	}, func(t *testing.T, tamper *tamper, s *zkstore.Session, _ *inbox, _ []string) {
		p.Store(tamper)
		throttleFor(tamper, time.Hour, 0)
		began := time.Now()
		if mustApply(t, s, zkpaths.Unfenced, create("/a", "")); time.Since(began) > 7*time.Second {
			t.Errorf("the write took %v", time.Since(began))
		}
	})
}

func TestToolGivesUpOnThrottling(t *testing.T) {
	tampered(t, func(opt *zkstore.Options) { opt.Mode.GiveUp, opt.InFlight = true, 2 },
		func(t *testing.T, p *tamper, s *zkstore.Session, _ *inbox, paths []string) {
			throttleFor(p, time.Minute, 0)
			last := read(t, s, gets(paths[:20], false)...)[19]
			_, err := s.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{create("/a", "")})
			out, _ := s.Transact(t.Context(), []zkpaths.Write{create("/a", "")})
			for _, err := range []error{last.Err, err, out[0].Err} {
				if !errors.Is(err, zkwire.ErrThrottled) || !strings.Contains(err.Error(), "try again later") {
					t.Errorf("got %v", err)
				}
			}
		})
}

// A server with a low jute.maxbuffer hangs up on a large request, however often it is sent.
func TestRequestThatAlwaysCostsTheConnection(t *testing.T) {
	tampered(t, nil, func(t *testing.T, p *tamper, s *zkstore.Session, _ *inbox, paths []string) {
		var cuts atomic.Int32
		p.onRequest(func(_ *relay, _ int32, body []byte) action {
			if len(body) > 32<<10 && cuts.Add(1) < 100 {
				return cut
			}
			return pass
		})
		var writes []zkpaths.Write
		var want []zkpaths.Code
		for _, path := range paths {
			writes, want = append(writes, set(path, strings.Repeat("x", 4<<10), 0)), append(want, zkpaths.OK)
		}
		writes[20].Data, want[20] = make([]byte, 40<<10), zkpaths.TooLarge
		outs, err := s.Write(t.Context(), zkpaths.Unfenced, writes)
		if err != nil {
			t.Fatal(err)
		}
		diff(t, "outcomes", want, codes(outs))
	})
}
