package zkstore

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	bulkFrom    = 21        // fewest reads in one call that use the bulk connection
	bulkOps     = 500       // operations in one multiRead; from 3.9.7 on, ZooKeeper allows 1,000 and 64 MB
	bulkFirst   = 100       // the same, while the size of the nodes is unknown
	bulkReply   = 512 << 10 // target size of one reply
	bulkWindow  = 4         // requests in flight, while the size of the nodes is unknown
	bulkRequest = 512 << 10 // bytes in one request
)

// bulkRead is one call of Read over the bulk connection.
type bulkRead struct {
	b     *bulk
	p     *pipe
	ctx   context.Context
	floor int64  // highest zxid that the main connection has seen
	sync  *reply // nil until one is sent; one is enough for a call
	reads []zkpaths.Read
	nodes []zkpaths.Node
	zxids []int64 // of the answer that each read came with
	depth int     // of the first path: nodes of one depth are about the same size

	bytes, count int             // of the answers so far
	results      []zkwire.Result // reused for each answer
}

// readBulk fills in nodes, retrying once if the connection breaks. It returns errNoBulk
// if the caller must use the main connection instead.
func (s *Session) readBulk(ctx context.Context, reads []zkpaths.Read, nodes []zkpaths.Node) error {
	var err error
	for range 2 {
		if err = s.wait(ctx); err != nil {
			return err
		}
		var p *pipe
		if p, err = s.bulk.getSoon(ctx); err != nil {
			break
		}
		r := &bulkRead{b: s.bulk, p: p, ctx: ctx, floor: s.link.zxid.Load(), reads: reads, nodes: nodes}
		if err = r.run(); err == nil || errors.Is(err, errNoBulk) {
			break
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if s.isOver() {
			return zkpaths.ErrSessionExpired
		}
	}
	if err != nil {
		s.stats.fallback.Add(1)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return errNoBulk
	}
	return nil
}

func (r *bulkRead) run() error {
	r.catchUp()
	if len(r.reads) < bulkFrom {
		return r.readEach()
	}
	r.zxids = make([]int64, len(r.reads))
	r.depth = strings.Count(r.reads[0].Path, "/")
	var inFlight []*chunk
	window := r.b.window(r.depth)
	for next := 0; next < len(r.reads) || len(inFlight) > 0; window = r.b.s.opt.InFlight {
		for next < len(r.reads) && len(inFlight) < window {
			c := r.cut(next)
			c.asked = r.send(c)
			inFlight, next = append(inFlight, c), c.to
		}
		if err := r.take(inFlight[0]); err != nil {
			return err
		}
		inFlight = inFlight[1:]
	}
	r.b.learn(r.depth, r.bytes/max(1, r.count))
	if err := r.setWatches(); err != nil {
		return err
	}
	return r.retryDenied()
}

// catchUp sends a sync if this connection is known to lag, or if the main one received a
// notice without a zxid. It need not wait: later requests are executed after the sync.
func (r *bulkRead) catchUp() {
	if r.b.s.link.noZxid.Load() || r.b.lagged.Load() && r.b.acked.Load() < r.floor {
		r.sync = r.p.sync(r.b.s.serverPath("/"))
	}
}

// question is a request, and the sync that was sent before it, if any.
type question struct{ reply, after *reply }

// await returns an answer that is at least as new as what the main connection has seen. If the first is
// older, it syncs and calls again, once. If that does not help, the main connection has to be used.
func (r *bulkRead) await(q question, again func() question) (*reply, error) {
	for {
		if err := q.reply.wait(r.ctx, r.b.s.over); err != nil {
			return nil, err
		}
		switch h := q.reply.hdr; {
		case h.Err == zkwire.ErrUnimplemented:
			return q.reply, nil
		case h.Err == zkwire.ErrThrottled, q.after != nil && q.after.hdr.Err != zkwire.OK:
			return nil, errNoBulk
		case h.Zxid >= r.floor:
			return q.reply, nil
		case q.after != nil:
			// A follower stays behind the zxid of a new, idle leader. Its reply is current, but it looks like
			// that of a deposed leader, whose sync asks nobody.
			return nil, errNoBulk
		}
		r.b.lagged.Store(true)
		if r.sync == nil {
			r.sync = r.p.sync(r.b.s.serverPath("/"))
		}
		q = again()
	}
}

// chunk is the reads [from,to) in one multiRead.
type chunk struct {
	from, to int
	asked    question
}

// cut returns the next chunk, sized for a reply of about bulkReply bytes.
func (r *bulkRead) cut(from int) *chunk {
	n := r.b.opsFor(r.depth)
	if r.count > 0 {
		n = opsOf(r.bytes / r.count)
	}
	size := 0
	to := from
	for ops := 0; to < len(r.reads) && ops < n && size < bulkRequest; to++ {
		ops += opCount(r.reads[to])
		size += len(r.reads[to].Path) + len(r.b.s.opt.Chroot) + 14
	}
	return &chunk{from: from, to: to}
}

// opCount returns how many operations a read takes. GetChildren needs a getData as well,
// because in a multiRead it returns no Stat.
func opCount(rd zkpaths.Read) int {
	if rd.Op == zkpaths.GetChildren {
		return 2
	}
	return 1
}

func opsOf(bytes int) int { return min(bulkOps, max(1, bulkReply/max(1, bytes))) }

func (b *bulk) opsFor(depth int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n := b.sizes[depth]; n > 0 {
		return opsOf(n)
	}
	return bulkFirst
}

func (b *bulk) learn(depth, bytes int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sizes[depth], b.supported = bytes, true
}

// window returns how many requests to send before the first reply: only one until the
// server is known to support multiRead, and few if the replies may be huge.
func (b *bulk) window(depth int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.sizes[depth] > 0:
		return b.s.opt.InFlight
	case b.supported:
		return bulkWindow
	}
	return 1
}

func (r *bulkRead) send(c *chunk) question {
	reply := r.p.send(zkwire.OpMultiRead, func(b []byte) []byte {
		for _, rd := range r.reads[c.from:c.to] {
			path := r.b.s.serverPath(rd.Path)
			b = (&zkwire.Op{Type: zkwire.OpGetData, Path: path}).Append(b)
			if rd.Op == zkpaths.GetChildren {
				b = (&zkwire.Op{Type: zkwire.OpGetChildren, Path: path}).Append(b)
			}
		}
		return zkwire.AppendMultiEnd(b)
	})
	return question{reply, r.sync}
}

// take waits for a chunk's reply and decodes it.
func (r *bulkRead) take(c *chunk) error {
	reply, err := r.await(c.asked, func() question { return r.send(c) })
	if err != nil {
		return err
	}
	if reply.hdr.Err == zkwire.ErrUnimplemented {
		r.b.markUnsupported(r.p)
	}
	if reply.hdr.Err != zkwire.OK {
		return errNoBulk
	}
	d := zkwire.NewDecoder(reply.body)
	r.results = zkwire.DecodeResults(d, slices.Grow(r.results[:0], c.to-c.from))
	results := r.results
	r.bytes += len(reply.body)
	for i := c.from; i < c.to; i++ {
		n := opCount(r.reads[i])
		if d.Err() != nil || len(results) < n {
			return errNoBulk
		}
		r.nodes[i], r.zxids[i] = nodeOf(r.reads[i].Op, results[:n]), reply.hdr.Zxid
		results, r.count = results[n:], r.count+n
	}
	return nil
}

// nodeOf converts the results of a read's operations to a Node.
func nodeOf(op zkpaths.ReadOp, rs []zkwire.Result) zkpaths.Node {
	last := rs[len(rs)-1]
	if err := cmp.Or(rs[0].Err, last.Err); err != zkwire.OK {
		return failedNode(err)
	}
	n := zkpaths.Node{Stat: wireStat(rs[0].Stat)}
	switch op {
	case zkpaths.GetData:
		n.Data = rs[0].Data
	case zkpaths.GetChildren:
		n.Children = last.Children
		slices.Sort(n.Children)
	}
	return n
}

func failedNode(e zkwire.Err) zkpaths.Node {
	switch e {
	case zkwire.ErrNoNode:
		return zkpaths.Node{Code: zkpaths.NoNode}
	case zkwire.ErrNoAuth:
		return zkpaths.Node{Code: zkpaths.NoAuth}
	}
	return zkpaths.Node{Code: zkpaths.Failed, Err: e}
}

func wireStat(st zkwire.Stat) zkpaths.Stat {
	return zkpaths.Stat{Czxid: st.Czxid, Mzxid: st.Mzxid, Version: st.Version, EphemeralOwner: st.EphemeralOwner,
		NumChildren: st.NumChildren, Mtime: st.Mtime}
}

// retryDenied repeats refused Exists reads on the main connection. In a multiRead they
// are sent as getData, which needs a permission that exists may not need.
func (r *bulkRead) retryDenied() error {
	for i, rd := range r.reads {
		if r.nodes[i].Code == zkpaths.NoAuth && rd.Op == zkpaths.Exists {
			n, err := r.b.s.readOne(r.ctx, rd)
			if err != nil {
				return err
			}
			r.nodes[i] = n
		}
	}
	return nil
}

// setWatches sets the requested watches that are not set yet, because multiRead ignores
// its watch flag (seen on 3.8.0, 3.8.4 and 3.9.5). Nodes that changed since the read fire
// at once.
func (r *bulkRead) setWatches() error {
	byZxid := map[int64]*watchLists{}
	marks := map[int64][]*watch{}
	for i, rd := range r.reads {
		n := r.nodes[i]
		if !rd.Watch || n.Code != zkpaths.OK && !(n.Code == zkpaths.NoNode && rd.Op == zkpaths.Exists) {
			continue
		}
		k := keyFor(rd.Op, r.b.s.serverPath(rd.Path))
		mark := r.b.s.watches.begin(k, onBulk)
		if mark == nil {
			continue
		}
		z := r.zxids[i]
		if byZxid[z] == nil {
			byZxid[z] = &watchLists{}
		}
		byZxid[z].add(k, n.Code == zkpaths.OK)
		marks[z] = append(marks[z], mark)
	}
	var replies []*reply
	for z, lists := range byZxid {
		replies = append(replies, lists.send(r.p, z)...)
	}
	for _, rep := range replies {
		if err := rep.succeed(r.ctx, r.b.s.over); err != nil {
			return err
		}
	}
	for z, ms := range marks {
		for _, m := range ms {
			if err := r.p.commit(m, !byZxid[z].missing[m.key.path]); err != nil {
				return err
			}
		}
	}
	return nil
}

// watchLists are the paths of setWatches requests.
type watchLists struct {
	data, exist, child []string
	missing            map[string]bool
}

func (w *watchLists) add(k watchKey, exists bool) {
	switch {
	case k.table == childTable:
		w.child = append(w.child, k.path)
	case exists:
		w.data = append(w.data, k.path)
	default:
		w.exist = append(w.exist, k.path)
		if w.missing == nil {
			w.missing = map[string]bool{}
		}
		w.missing[k.path] = true
	}
}

// send sets the watches, in requests of bounded size.
func (w *watchLists) send(p *pipe, rel int64) []*reply {
	var out []*reply
	part := zkwire.SetWatches{RelativeZxid: rel}
	size := 0
	flush := func() {
		if size > 0 {
			rec := part
			out = append(out, p.send(zkwire.OpSetWatches, rec.Append))
			part, size = zkwire.SetWatches{RelativeZxid: rel}, 0
		}
	}
	for i, list := range [][]string{w.data, w.exist, w.child} {
		for _, path := range list {
			if size+len(path)+4 > bulkRequest {
				flush()
			}
			size += len(path) + 4
			switch i {
			case 0:
				part.Data = append(part.Data, path)
			case 1:
				part.Exist = append(part.Exist, path)
			default:
				part.Child = append(part.Child, path)
			}
		}
	}
	flush()
	return out
}

// readEach sends one plain request per node, which also sets its watch. It serves short
// reads of nodes that are watched on this connection.
func (r *bulkRead) readEach() error {
	asked := make([]question, len(r.reads))
	marks := make([]*watch, len(r.reads))
	ask := func(i int) question {
		rd := r.reads[i]
		k := keyFor(rd.Op, r.b.s.serverPath(rd.Path))
		op := zkwire.OpGetData
		if rd.Op == zkpaths.GetChildren {
			op = zkwire.OpGetChildren2
		} else if rd.Op == zkpaths.Exists {
			op = zkwire.OpExists
		}
		if rd.Watch && marks[i] == nil {
			marks[i] = r.b.s.watches.begin(k, onBulk)
		}
		return question{r.p.send(op, zkwire.PathWatch{Path: k.path, Watch: marks[i] != nil}.Append), r.sync}
	}
	for i := range r.reads {
		asked[i] = ask(i)
	}
	for i, rd := range r.reads {
		reply, err := r.await(asked[i], func() question { return ask(i) })
		if err != nil {
			return err
		}
		n, err := plainNode(rd.Op, reply)
		if err != nil {
			return err
		}
		r.nodes[i] = n
		if n.Code == zkpaths.OK || n.Code == zkpaths.NoNode && rd.Op == zkpaths.Exists {
			if err := r.p.commit(marks[i], n.Code == zkpaths.OK); err != nil {
				return err
			}
		} else {
			r.b.s.watches.abort(marks[i])
		}
	}
	return nil
}

func plainNode(op zkpaths.ReadOp, rep *reply) (zkpaths.Node, error) {
	if rep.hdr.Err != zkwire.OK {
		return failedNode(rep.hdr.Err), nil
	}
	d := zkwire.NewDecoder(rep.body)
	var n zkpaths.Node
	var st zkwire.Stat
	switch op {
	case zkpaths.GetData:
		n.Data = d.Buffer()
	case zkpaths.GetChildren:
		n.Children = d.Strings()
		slices.Sort(n.Children)
	}
	st.Decode(d)
	n.Stat = wireStat(st)
	if d.Err() != nil {
		return n, errNoBulk
	}
	return n, nil
}
