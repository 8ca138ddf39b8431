package treetest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// Tap is a proxy that counts the requests to a ZooKeeper.
type Tap struct {
	Addr string

	mu     sync.Mutex
	counts map[int32]int
	before func(op int32)
}

// NewTap starts a proxy for the server at addr.
func NewTap(t testing.TB, addr string) *Tap {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	tap := &Tap{Addr: l.Addr().String(), counts: map[int32]int{}}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(t.Context(), func() { client.Close() })
			server, err := net.Dial("tcp", addr)
			if err != nil {
				t.Error(err)
				return
			}
			wg.Go(func() { tap.forward(server, client); server.Close() })
			wg.Go(func() { _, _ = io.Copy(client, server); client.Close() })
		}
	})
	t.Cleanup(func() {
		l.Close()
		wg.Wait()
	})
	return tap
}

func (tap *Tap) forward(server io.Writer, client io.Reader) {
	for handshake := true; ; handshake = false {
		body, err := zkwire.ReadFrame(client, nil, zkwire.MaxFrame)
		if err != nil {
			return
		}
		op := zkwire.OpCreateSession
		if !handshake {
			op = int32(binary.BigEndian.Uint32(body[4:]))
		}
		tap.mu.Lock()
		tap.counts[op]++
		before := tap.before
		tap.mu.Unlock()
		if before != nil {
			before(op)
		}
		frame, mark := zkwire.BeginFrame(nil)
		if _, err := server.Write(zkwire.EndFrame(append(frame, body...), mark)); err != nil {
			return
		}
	}
}

// Before makes each request wait for a call of f with its opcode.
func (tap *Tap) Before(f func(op int32)) {
	tap.mu.Lock()
	defer tap.mu.Unlock()
	tap.before = f
}

// Take returns the number of requests by opcode since the last call, without pings.
func (tap *Tap) Take() map[int32]int {
	tap.mu.Lock()
	defer tap.mu.Unlock()
	counts := tap.counts
	tap.counts = map[int32]int{}
	delete(counts, zkwire.OpPing)
	return counts
}
