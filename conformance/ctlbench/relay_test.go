package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// framed returns a frame that consists of integers.
func framed(values ...int32) []byte {
	var b zkbuf
	b.i32(int32(4 * len(values)))
	for _, v := range values {
		b.i32(v)
	}
	return b.b
}

// link is one connection through a relay, with both ends in the test's hands.
type link struct{ client, server net.Conn }

func (l link) ask(xid int32)    { carry(l.client, l.server, xid) }
func (l link) answer(xid int32) { carry(l.server, l.client, xid) }

func carry(from, to net.Conn, xid int32) {
	must(from.Write(framed(xid, opGet)))
	if got := xidOf(must(readFrame(bufio.NewReader(to)))); got != xid {
		panic("the relay changed a frame")
	}
}

func testRelay(t *testing.T) (*relay, func() link) {
	zk := must(net.Listen("tcp", "127.0.0.1:0"))
	r := must(startRelay("127.0.0.1:0", zk.Addr().String(), time.Millisecond, true))
	t.Cleanup(func() { r.close(); zk.Close() })
	return r, func() link {
		l := link{must(net.Dial("tcp", r.ln.Addr().String())), must(zk.Accept())}
		t.Cleanup(func() { l.client.Close(); l.server.Close() })
		l.ask(0)
		l.answer(0)
		return l
	}
}

func TestRelayCountsSequentialRoundTrips(t *testing.T) {
	for name, c := range map[string]struct {
		play   func(a, b link)
		begins []bool
	}{
		"one after the other":  {func(a, _ link) { a.ask(1); a.answer(1); a.ask(2) }, []bool{true, true}},
		"pipelined":            {func(a, _ link) { a.ask(1); a.ask(2); a.answer(1); a.ask(3) }, []bool{true, false, false}},
		"two connections":      {func(a, b link) { a.ask(1); b.ask(1); a.answer(1); b.answer(1); b.ask(2) }, []bool{true, false, true}},
		"a ping is no request": {func(a, _ link) { a.ask(xidPing); a.ask(1) }, []bool{true}},
		"a pong or notification is no answer": {func(a, _ link) {
			a.ask(1)
			a.answer(xidPing)
			a.answer(xidNotification)
			a.ask(2)
		}, []bool{true, false}},
		"a closed connection waits for nothing": {func(a, b link) {
			a.ask(1)
			a.server.Close()
			must(io.ReadAll(a.client))
			b.ask(1)
		}, []bool{true, true}},
	} {
		t.Run(name, func(t *testing.T) {
			r, dial := testRelay(t)
			a, b := dial(), dial()
			if handshakes := r.takeRequests(); len(handshakes) != 2 {
				t.Fatalf("handshakes: %+v", handshakes)
			}
			c.play(a, b)
			var begins []bool
			for _, q := range r.takeRequests() {
				begins = append(begins, q.begins)
			}
			if !slices.Equal(begins, c.begins) {
				t.Errorf("requests that begin a round trip: %v, want %v", begins, c.begins)
			}
		})
	}
}

func TestCountTripsSplitsAtTheEnd(t *testing.T) {
	var requests []zkRequest
	for second, begins := range []bool{true, true, false, true, true, false} {
		requests = append(requests, zkRequest{sent: time.Unix(int64(second), 0), begins: begins})
	}
	if within, later := countTrips(requests, time.Unix(1, 0), time.Unix(3, 0)); within != 2 || later != 1 {
		t.Errorf("%d within and %d later, want 2 and 1", within, later)
	}
}

func TestFrameTapFindsFramesAcrossReads(t *testing.T) {
	stream := slices.Concat(framed(1, 2, 3), framed(), framed(4))
	for size := 1; size <= len(stream); size++ {
		near, far := net.Pipe()
		go func() { far.Write(stream); far.Close() }()
		var heads []string
		var largest atomic.Int64
		tap := &frameTap{Conn: near, keep: 8, largest: &largest, seen: func(head []byte) { heads = append(heads, string(head)) }}
		for err := error(nil); err == nil; {
			_, err = tap.Read(make([]byte, size))
		}
		if want := []string{string(framed(1, 2)[4:]), "", string(framed(4)[4:])}; !slices.Equal(heads, want) || largest.Load() != 12 {
			t.Errorf("reads of %d bytes: heads %q, largest %d", size, heads, largest.Load())
		}
	}
}

func TestDelayKeepsDataAndItsEnd(t *testing.T) {
	data := make([]byte, 1<<20)
	rand.NewChaCha8([32]byte{}).Read(data)
	near, far := net.Pipe()
	c := must(delayReads(near, time.Millisecond))
	defer c.Close()
	go func() { far.Write(data); far.Close() }()
	if !bytes.Equal(must(io.ReadAll(c)), data) {
		t.Error("the data changed")
	}
}

func TestDelayHoldsDataButNotTheSender(t *testing.T) {
	near, far := net.Pipe() // a write returns only when it has been received
	c := must(delayReads(near, time.Hour))
	read := make(chan []byte)
	go func() { data, _ := io.ReadAll(c); read <- data }()
	for range 100 {
		must(far.Write([]byte("early")))
	}
	c.Close()
	if data := <-read; len(data) > 0 {
		t.Errorf("%d bytes arrived before they were due", len(data))
	}
	if _, err := far.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the peer of a closed connection reads %v, want EOF", err)
	}
}

func TestDescribeRequest(t *testing.T) {
	m := &Multi{}
	m.Check("/controller_epoch", 1)
	m.Create("/a", "", 0)
	m.Set("/b", "x", 0)
	m.Delete("/c", 0)
	for _, c := range []struct {
		op   int32
		body []byte
		want string
	}{
		{opMulti, m.Body(), "multi 4 /a (create)"},
		{opMultiRead, multiReadBody(3, func(int) string { return "/r" }, false), "multiRead 3 /r (getData)"},
		{opExists, append(binary.BigEndian.AppendUint32(nil, 2), "/e\x00"...), "exists 1 /e"},
		{opCloseSession, nil, "opcode -11"},
	} {
		got := describeRequest(append(framed(1, c.op)[4:], c.body...))
		if got = strings.Join(strings.Fields(got), " "); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
