package cli

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// rivalZooKeeper is a server on which a second client can write between a client's
// read of a znode and their write to it. It works on the wire, so it reaches
// every such loop of tools, brokers and controller alike.
type rivalZooKeeper struct {
	net.Listener
	t      *testing.T
	server *zkserver.Server
	rival  *zkstore.Session
	plan   atomic.Pointer[rivalPlan]
}

type rivalPlan struct {
	path   string
	turns  atomic.Int32
	change func(turn int32, old zkpaths.Node) []byte
}

// rivalTurns is two, so that the retry is overtaken as well.
const rivalTurns = 2

func newRivalZooKeeper(t *testing.T) *rivalZooKeeper {
	t.Helper()
	z := &rivalZooKeeper{t: t}
	var err error
	if z.server, err = zkserver.New(zkserver.Options{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { z.server.Close() })
	if z.Listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		t.Fatal(err)
	}
	go z.server.Serve(z)
	z.rival = z.session(zkstore.Options{})
	return z
}

func (z *rivalZooKeeper) session(opt zkstore.Options) *zkstore.Session {
	opt.Servers, opt.Dialer = []string{"zookeeper:2181"}, z.server.Dial
	s, err := zkstore.Dial(z.t.Context(), opt, func(zkpaths.Notice) {})
	if err != nil {
		z.t.Fatal(err)
	}
	z.t.Cleanup(func() { s.Close(context.Background()) })
	return s
}

// command runs the program against this server.
func (z *rivalZooKeeper) command(ctx context.Context, words string) error {
	return run(ctx, append(strings.Fields(words), "--zookeeper", z.Addr().String()), io.Discard)
}

func (z *rivalZooKeeper) get(path string) zkpaths.Node {
	nodes, err := z.rival.Read(z.t.Context(), []zkpaths.Read{{Op: zkpaths.GetData, Path: path}})
	if err != nil {
		z.t.Error(err)
		return zkpaths.Node{}
	}
	return nodes[0]
}

// overtake runs act, and changes the znode just before each of the first writes to it.
func (z *rivalZooKeeper) overtake(path string, change func(turn int32, old zkpaths.Node) []byte, act func() error) {
	z.t.Helper()
	p := &rivalPlan{path: path, change: change}
	z.plan.Store(p)
	defer z.plan.Store(nil)
	if err := act(); err != nil {
		z.t.Errorf("%s: %v", path, err)
	}
	if n := p.turns.Load(); n <= rivalTurns {
		z.t.Errorf("%s was written %d times: an overtaken write was not tried again", path, n)
	}
}

func (z *rivalZooKeeper) before(frame []byte) {
	p := z.plan.Load()
	if p == nil || int32(binary.BigEndian.Uint32(frame[8:])) != zkwire.OpMulti || !bytes.Contains(frame, zkwire.AppendString(nil, p.path)) {
		return
	}
	turn := p.turns.Add(1)
	if turn > rivalTurns {
		return
	}
	old := z.get(p.path)
	w := zkpaths.Write{Op: zkpaths.Set, Path: p.path, Data: p.change(turn, old), Version: old.Stat.Version}
	if old.Code == zkpaths.NoNode {
		w.Op = zkpaths.Create
	}
	if out, err := z.rival.Write(z.t.Context(), zkpaths.Unfenced, []zkpaths.Write{w}); err != nil || !out[0].OK() {
		z.t.Errorf("the rival's write to %s: %v, %v", p.path, out, err)
	}
}

func (z *rivalZooKeeper) Accept() (net.Conn, error) {
	c, err := z.Listener.Accept()
	return &rivalConn{Conn: c, z: z}, err
}

type rivalConn struct {
	net.Conn
	z     *rivalZooKeeper
	frame []byte
}

func (c *rivalConn) Read(p []byte) (n int, err error) {
	if len(c.frame) == 0 {
		if c.frame, err = zkwire.ReadWholeFrame(c.Conn, nil, zkwire.MaxFrame); err != nil {
			return 0, err
		}
		c.z.before(c.frame)
	}
	n = copy(p, c.frame)
	c.frame = c.frame[n:]
	return n, nil
}
