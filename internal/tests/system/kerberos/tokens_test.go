package kerberos

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
)

// recordFrames calls use with the address of a relay to target, and returns the frames that the
// client sent on each connection. ZooKeeper and Kafka both put a frame's length before it.
func recordFrames(t *testing.T, target string, use func(address string)) (connections [][][]byte) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	var relays sync.WaitGroup
	var mu sync.Mutex
	relay := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", target)
		if err != nil {
			t.Error(err)
			return
		}
		defer server.Close()
		relays.Go(func() {
			_, _ = io.Copy(client, server) // until either side closes
			client.Close()
		})
		var frames [][]byte
		for sent, size := io.TeeReader(client, server), uint32(0); binary.Read(sent, binary.BigEndian, &size) == nil; {
			frame, _ := io.ReadAll(io.LimitReader(sent, int64(size))) // the next length fails too
			frames = append(frames, frame)
		}
		mu.Lock()
		defer mu.Unlock()
		connections = append(connections, frames)
	}
	relays.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			relays.Go(func() { relay(client) })
		}
	})
	defer relays.Wait()
	defer l.Close()
	use(l.Addr().String())
	return
}

// checkTokens checks that each login is token 1 without mutual authentication, then at once token 3
// without an authorization id. length is how the protocol encodes the 32 bytes of token 3.
func checkTokens(t *testing.T, connections [][][]byte, length string) {
	t.Helper()
	const (
		apRequest = "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01\x00"
		noOptions = "\xa2\x07\x03\x05\x00\x00\x00\x00\x00"
		wrapToken = "\x05\x04\x00\xff\x00\x0c\x00\x00"
	)
	used := 0
	for _, frames := range connections {
		i := slices.IndexFunc(frames, func(frame []byte) bool { return bytes.Contains(frame, []byte(apRequest)) })
		if i < 0 || i+2 >= len(frames) {
			continue // the program ended before it used this connection
		}
		used++
		if !bytes.Contains(frames[i], []byte(noOptions)) {
			t.Errorf("token 1 has options: %x", frames[i])
		}
		if _, rest, _ := bytes.Cut(frames[i+1], []byte(length+wrapToken)); len(rest) < 24 || string(rest[8:12]) != "\x01\x00\x00\x00" {
			t.Errorf("token 1 is followed by %x", frames[i+1])
		}
	}
	if used == 0 {
		t.Error("no request followed a login")
	}
}
