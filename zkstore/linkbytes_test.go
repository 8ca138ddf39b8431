package zkstore

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// tap records the bytes that pass through a connection.
type tap struct {
	net.Conn
	mu             sync.Mutex
	sent, received []byte
}

func (c *tap) Write(p []byte) (int, error) {
	c.mu.Lock()
	c.sent = append(c.sent, p...)
	c.mu.Unlock()
	return c.Conn.Write(p)
}

func (c *tap) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.received = append(c.received, p[:n]...)
	return n, err
}

// take returns what has passed since the last call.
func (c *tap) take() (sent, received []byte) {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	sent, received = c.sent, c.received
	c.sent, c.received = nil, nil
	return sent, received
}

// tappedConn returns a logged-in client of the library, with a tap on either side of its link.
func tappedConn(t *testing.T) (conn *zk.Conn, library, socket *tap) {
	server, err := zkserver.New(zkserver.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	library, socket = new(tap), new(tap)
	log, _ := test.NewNullLogger()
	opt := Options{Servers: []string{"zookeeper:2181"}, Log: log, Auth: []Auth{{Scheme: "digest", Data: []byte("user:secret")}}}
	opt.Dialer = func(ctx context.Context, network, addr string) (_ net.Conn, err error) {
		socket.Conn, err = server.Dial(ctx, network, addr)
		return socket, err
	}
	opt, err = opt.withDefaults()
	if err != nil {
		t.Fatal(err)
	}
	l := newLink(t.Context(), opt, func(error) {})
	dial := func(network, addr string, timeout time.Duration) (_ net.Conn, err error) {
		library.Conn, err = l.dial(network, addr, timeout)
		return library, err
	}
	conn, _, err = zk.Connect(opt.Servers, opt.SessionTimeout, zk.WithHostProvider(l), zk.WithDialer(dial), zk.WithLogger(log))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	library.take() // the handshake and the login
	socket.take()
	return conn, library, socket
}

// The rule of DESIGN.md#zookeeper-sessions, with each call that a session makes.
func TestLinkChangesNoByte(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, library, socket := tappedConn(t)
		create := &zk.CreateRequest{Path: "/a", Data: make([]byte, 500_000), Acl: zk.AuthACL(zk.PermAll)}
		set := &zk.SetDataRequest{Path: "/a", Data: []byte("new"), Version: -1}
		for _, step := range []struct {
			name    string
			call    func() error
			refusal error
			watches bool // the exception
		}{
			{name: "large multi", call: func() error { _, err := conn.Multi(create); return err }},
			{name: "refused multi", call: func() error { _, err := conn.Multi(set, create); return err }, refusal: zk.ErrNodeExists},
			{name: "get", call: func() error { _, _, err := conn.Get("/a"); return err }},
			{name: "children", call: func() error { _, _, err := conn.Children("/a"); return err }},
			{name: "exists", call: func() error { _, _, err := conn.Exists("/a"); return err }},
			{name: "ACL", call: func() error { _, _, err := conn.GetACL("/a"); return err }},
			{name: "sync", call: func() error { _, err := conn.Sync("/"); return err }},
			{name: "watch", call: func() error { _, _, err := conn.Get("/a" + watchMark); return err }, watches: true},
			{name: "multi that fires the watch", call: func() error { _, err := conn.Multi(set); return err }},
			{name: "pings", call: func() error { time.Sleep(time.Minute); return nil }},
		} {
			if err := step.call(); !errors.Is(err, step.refusal) {
				t.Fatalf("%s: %v", step.name, err)
			}
			written, read := library.take()
			sent, received := socket.take()
			if step.watches {
				written = withWatch(written, "/a")
			}
			if len(sent) == 0 || !bytes.Equal(sent, written) {
				t.Errorf("%s: the library wrote %.80x, and the link sent %.80x", step.name, written, sent)
			}
			if len(received) == 0 || !bytes.Equal(received, read) {
				t.Errorf("%s: the link received %.80x, and the library read %.80x", step.name, received, read)
			}
		}
	})
}

// withWatch returns a request with the header of frame, which reads path and watches it.
func withWatch(frame []byte, path string) []byte {
	var h zkwire.RequestHeader
	h.Decode(zkwire.NewDecoder(frame[4:]))
	b, mark := zkwire.BeginFrame(nil)
	return zkwire.EndFrame(zkwire.PathWatch{Path: path, Watch: true}.Append(h.Append(b)), mark)
}
