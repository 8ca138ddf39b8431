package roundtrips

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/base/memconn"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// relay holds the frames between one zkstore session and ZooKeeper until the test passes them on.
type relay struct {
	server *zkserver.Server

	mu    sync.Mutex
	links []*link
}

// link is one connection through the relay.
type link struct {
	name              string
	requests, replies lane
	greeted           bool // the handshake, which has no opcode, has passed
}

// lane is one direction of a link.
type lane struct {
	to net.Conn

	mu   sync.Mutex
	held [][]byte
}

func (r *relay) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	far, err := r.server.Dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	client, near := memconn.Pipe(memconn.Options{Buffer: 256 << 10})
	l := &link{name: "main", requests: lane{to: far}, replies: lane{to: near}}
	go l.requests.collect(near)
	go l.replies.collect(far)
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.links) > 0 {
		l.name = "bulk"
	}
	r.links = append(r.links, l)
	return client, nil
}

func (r *relay) connections() []*link {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.links)
}

// forward lets ZooKeeper execute the held requests, and returns them in short. The connections take turns, so
// that the zxids in the replies are the same in every run.
func (r *relay) forward() (requests []request) {
	for _, l := range r.connections() {
		for _, frame := range l.requests.take() {
			requests = append(requests, l.describe(frame))
			l.requests.pass(frame)
		}
		synctest.Wait()
	}
	return requests
}

// deliver passes on the held replies and notices, and reports whether there were any. The client reacts to each
// before it gets the next; otherwise a notice would race with the handler that the next reply wakes.
func (r *relay) deliver() (delivered bool) {
	for _, l := range r.connections() {
		for _, frame := range l.replies.take() {
			l.replies.pass(frame)
			synctest.Wait()
			delivered = true
		}
	}
	return delivered
}

func (l *lane) collect(from net.Conn) {
	defer l.to.Close()
	for {
		frame, err := zkwire.ReadFrame(from, nil, 64<<20)
		if err != nil {
			return
		}
		l.mu.Lock()
		l.held = append(l.held, frame)
		l.mu.Unlock()
	}
}

func (l *lane) take() [][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	frames := l.held
	l.held = nil
	return frames
}

func (l *lane) pass(frame []byte) {
	// If the connection is closed, both sides find out by reading.
	_, _ = l.to.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
}

// request is a ZooKeeper request in short.
type request struct {
	connection, opcode string
	operations         int
	path               string // of the first operation
}

var opcodes = map[int32]string{
	zkwire.OpCreate: "create", zkwire.OpDelete: "delete", zkwire.OpExists: "exists", zkwire.OpGetData: "getData",
	zkwire.OpSetData: "setData", zkwire.OpGetACL: "getACL", zkwire.OpGetChildren: "getChildren",
	zkwire.OpGetChildren2: "getChildren", zkwire.OpSync: "sync", zkwire.OpCheck: "check", zkwire.OpMulti: "multi",
	zkwire.OpMultiRead: "multiRead", zkwire.OpSetWatches: "setWatches",
}

func opcode(op int32) string {
	if name, ok := opcodes[op]; ok {
		return name
	}
	return fmt.Sprint("opcode ", op)
}

func (l *link) describe(frame []byte) request {
	if !l.greeted {
		l.greeted = true
		return request{l.name, "connect", 1, ""}
	}
	d := zkwire.NewDecoder(frame)
	var h zkwire.RequestHeader
	h.Decode(d)
	r := request{l.name, opcode(h.Op), 1, ""}
	switch h.Op {
	case zkwire.OpMulti, zkwire.OpMultiRead:
		ops := zkwire.DecodeOps(d)
		r.operations = len(ops)
		// Nearly every multi begins with the same check of the controller epoch.
		if i := slices.IndexFunc(ops, func(o zkwire.Op) bool { return o.Type != zkwire.OpCheck }); i >= 0 {
			r.path = opcode(ops[i].Type) + " " + ops[i].Path
		}
	case zkwire.OpSetWatches:
		var w zkwire.SetWatches
		w.Decode(d)
		paths := slices.Concat(w.Data, w.Exist, w.Child)
		r.operations, r.path = len(paths), paths[0]
	default:
		var p zkwire.PathWatch // all other requests begin with their path too
		p.Decode(d)
		r.path = p.Path
	}
	return r
}

// summarize returns one line for a round trip, with an entry for each connection and opcode.
func summarize(requests []request) string {
	// Concurrent reads go out in any order.
	slices.SortStableFunc(requests, func(a, b request) int { return strings.Compare(a.path, b.path) })
	var entries []string
	for len(requests) > 0 {
		first, before, operations := requests[0], len(requests), 0
		requests = slices.DeleteFunc(requests, func(r request) bool {
			same := r.connection == first.connection && r.opcode == first.opcode
			if same {
				operations += r.operations
			}
			return same
		})
		entry, n := first.connection+" "+first.opcode, before-len(requests)
		if n > 1 {
			entry += fmt.Sprintf(" ×%d", n)
		}
		if operations > n {
			entry += fmt.Sprintf(" (%d operations)", operations)
		}
		entries = append(entries, strings.TrimSpace(entry+" "+first.path))
	}
	return strings.Join(entries, "; ")
}
