package wire

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// producing starts a server that answers every Produce at once. It returns a
// function that sends bytes on a new connection.
func producing(t *testing.T, room *Room) (send func([]byte) net.Conn) {
	ln := newPipes()
	s := Serve(ln, HandlerFunc(func(_ context.Context, r *Request) {
		if used := room.Used(); used > room.limit {
			t.Errorf("%d bytes used of %d", used, room.limit)
		}
		r.Reply(r.Kafka.ResponseKind())
	}), ServerOptions{Table: []APIVersion{offer(0, 3, 9)}, Room: room})
	t.Cleanup(s.Close)
	return func(b []byte) net.Conn {
		nc := ln.dial()
		t.Cleanup(func() { nc.Close() })
		go func() { _, _ = nc.Write(b) }()
		synctest.Wait()
		return nc
	}
}

// answeredAfter returns the virtual time until a connection is answered.
func answeredAfter(t *testing.T, nc net.Conn) time.Duration {
	t.Helper()
	begin := time.Now()
	if _, err := nc.Read(make([]byte, 100)); err != nil {
		t.Errorf("no answer: %v", err)
	}
	return time.Since(begin)
}

func TestStalledProducersHoldUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		send, whole := producing(t, NewRoom(16<<20)), produceFrame(3<<20)
		for range 25 {
			send(whole[:len(whole)-1])
		}
		if took := answeredAfter(t, send(produceFrame(500<<10))); took != 0 {
			t.Errorf("a request of the usual size waited %v", took)
		}
		if took := answeredAfter(t, send(whole)); took > 15*time.Second {
			t.Errorf("a large request waited %v", took)
		}
	})
}

func TestAPauseIsAllowedWhileNobodyWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		send, whole := producing(t, NewRoom(16<<20)), produceFrame(1000)
		nc, silent := send(whole[:100]), send(whole[:100])
		time.Sleep(20 * time.Second)
		_, _ = nc.Write(whole[100:])
		answeredAfter(t, nc)
		if _, err := silent.Read(make([]byte, 1)); err == nil {
			t.Error("half a request was answered")
		}
	})
}

func TestHalfReadRequestsDoNotDeadlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		send, whole := producing(t, NewRoom(8<<20)), produceFrame(3<<20)
		var conns []net.Conn
		for range 10 {
			conns = append(conns, send(whole[:100]))
		}
		var wg sync.WaitGroup
		for _, nc := range conns {
			wg.Go(func() {
				go func() { _, _ = nc.Write(whole[100:]) }()
				if took := answeredAfter(t, nc); took != 0 {
					t.Errorf("waited %v", took)
				}
			})
		}
		wg.Wait()
	})
}

func TestALargeRequestIsNotOvertakenForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		room := NewRoom(100)
		want := func(used int64) {
			t.Helper()
			if synctest.Wait(); room.Used() != used {
				t.Fatalf("%d bytes used, want %d", room.Used(), used)
			}
		}
		take := func(n int64) { go func() { _, _ = room.take(t.Context(), n) }() }
		take(10)
		want(10)
		take(100)
		want(10)
		take(10)
		want(20)
		time.Sleep(overtakenFor + time.Second)
		take(10)
		want(20)
		room.release(10)
		want(10)
		room.release(10)
		want(100)
		room.release(100)
		want(10)
	})
}
