package zkserver

import (
	"bytes"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// request handles one request of a connection, under the lock, and queues its answer. now
// is in milliseconds.
func (c *conn) request(frame []byte, now int64) {
	d := zkwire.NewDecoder(frame)
	var h zkwire.RequestHeader
	if h.Decode(d); d.Err() != nil {
		c.logClientError("a request has no header", d.Err())
		c.closing = true
		return
	}
	c.info.op, c.info.cxid = h.Op, h.Xid
	if !c.enforce(h) {
		return
	}
	s := c.s
	switch h.Op {
	case zkwire.OpPing:
		c.reply(zkwire.XidPing, s.tree.Zxid(), zkwire.OK) // whatever xid it came with
	case zkwire.OpGetData, zkwire.OpExists, zkwire.OpGetChildren, zkwire.OpGetChildren2:
		c.read(h, d)
	case zkwire.OpCreate, zkwire.OpCreate2, zkwire.OpCreateContainer, zkwire.OpCreateTTL,
		zkwire.OpDelete, zkwire.OpSetData, zkwire.OpSetACL, zkwire.OpDeleteContainer:
		c.singleWrite(h, d, now)
	case zkwire.OpMulti:
		c.multi(h, d, now)
	case zkwire.OpMultiRead:
		c.multiRead(h, d)
	case zkwire.OpGetACL, zkwire.OpSync, zkwire.OpGetEphemerals, zkwire.OpGetAllChildrenNumber, zkwire.OpWhoAmI:
		c.query(h, d)
	case zkwire.OpSetWatches, zkwire.OpSetWatches2, zkwire.OpAddWatch, zkwire.OpCheckWatches, zkwire.OpRemoveWatches:
		c.watch(h, d)
	case zkwire.OpAuth:
		c.auth(h.Xid, d)
	case zkwire.OpSASL:
		c.sasl(h.Xid, d.Buffer())
	case zkwire.OpReconfig:
		c.reconfig(h, d, now)
	case zkwire.OpCloseSession:
		// The connection's own watches still fire for its ephemeral nodes.
		sess := c.sess
		sess.conn, c.sess = nil, nil
		s.endSession(sess, h.Xid)
		c.closing = true
		c.reply(h.Xid, s.tree.Zxid(), zkwire.OK)
	case zkwire.OpCreateSession:
		c.createSession(h, d, now)
	default:
		c.reply(h.Xid, -1, zkwire.ErrUnimplemented)
		c.closing = true
	}
}

// begin starts an answer; finish(m) ends it.
func (c *conn) begin(xid int32, zxid int64, err zkwire.Err) (m int) {
	m = c.beginFrame()
	c.out = zkwire.ReplyHeader{Xid: xid, Zxid: zxid, Err: err}.Append(c.out)
	return m
}

// reply queues an answer without a body.
func (c *conn) reply(xid int32, zxid int64, err zkwire.Err) {
	c.finish(c.begin(xid, zxid, err))
}

// ok starts a successful reply with the current zxid.
func (c *conn) ok(h zkwire.RequestHeader) (m int) {
	return c.begin(h.Xid, c.s.tree.Zxid(), zkwire.OK)
}

// fail queues an error with the current zxid.
func (c *conn) fail(h zkwire.RequestHeader, code Code) {
	c.reply(h.Xid, c.s.tree.Zxid(), zkwire.Err(code))
}

// malformed replies to a request that cannot be decoded. The connection stays open.
func (c *conn) malformed(h zkwire.RequestHeader) {
	c.reply(h.Xid, c.s.tree.Zxid(), zkwire.ErrMarshalling)
}

// refuse replies to a write that fails before it reaches the tree. It still consumes a zxid.
func (c *conn) refuse(h zkwire.RequestHeader, now int64, err zkwire.Err) {
	s := c.s
	s.tree.AdvanceZxid(s.tree.Zxid() + 1)
	if s.durable() {
		s.append(&zkwire.Txn{Session: c.who.Session, Cxid: h.Xid, Zxid: s.tree.Zxid(), Time: now, Record: &zkwire.TxnError{Err: err}})
	}
	c.reply(h.Xid, s.tree.Zxid(), err)
}

// createSession handles an op that is internal to servers by repeating the connect response.
func (c *conn) createSession(h zkwire.RequestHeader, d *zkwire.Decoder, now int64) {
	if d.Int32(); d.Err() != nil {
		c.refuse(h, now, zkwire.ErrMarshalling)
		return
	}
	s := c.s
	s.tree.AdvanceZxid(s.tree.Zxid() + 1)
	if s.durable() {
		s.append(&zkwire.Txn{Session: c.sess.id, Cxid: h.Xid, Zxid: s.tree.Zxid(), Time: now,
			Record: &zkwire.TxnCreateSession{Timeout: int32(c.sess.timeout / time.Millisecond)}})
	}
	c.replyConnect()
}

// reconfig always fails: a standalone server has no ensemble to change.
func (c *conn) reconfig(h zkwire.RequestHeader, d *zkwire.Decoder, now int64) {
	var r zkwire.ReconfigRequest
	switch r.Decode(d); {
	case d.Err() != nil:
		c.malformed(h)
	case !c.s.o.Reconfig:
		c.refuse(h, now, zkwire.ErrReconfigDisabled)
	default:
		c.refuse(h, now, zkwire.ErrUnimplemented)
	}
}

// read answers getData, exists, getChildren and getChildren2.
func (c *conn) read(h zkwire.RequestHeader, d *zkwire.Decoder) {
	path, ok := borrowString(d)
	watch := d.Bool()
	if d.Err() != nil || !ok {
		c.malformed(h)
		return
	}
	t := c.s.tree
	var code Code
	var stat Stat
	var data []byte
	var names []string
	kind := DataWatch
	switch h.Op {
	case zkwire.OpGetData:
		data, stat, code = t.GetData(c.who, path)
	case zkwire.OpExists:
		stat, code = t.Exists(c.who, path)
	default:
		kind = ChildWatch
		names, stat, code = t.AppendChildren(c.s.names[:0], c.who, path)
		c.s.names = names
	}
	if watch && (code == OK || code == NoNode && h.Op == zkwire.OpExists) {
		t.Watch(c.id, kind, path)
	}
	if code != OK {
		c.fail(h, code)
		return
	}
	m := c.ok(h)
	switch h.Op {
	case zkwire.OpGetData:
		c.out = zkwire.AppendBuffer(c.out, data)
	case zkwire.OpGetChildren, zkwire.OpGetChildren2:
		c.out = zkwire.AppendStrings(c.out, names)
	}
	if h.Op != zkwire.OpGetChildren {
		c.out = stat.Append(c.out)
	}
	c.finish(m)
}

// query answers the reads that have one path at most, and no watch.
func (c *conn) query(h zkwire.RequestHeader, d *zkwire.Decoder) {
	t := c.s.tree
	if h.Op == zkwire.OpWhoAmI {
		m := c.ok(h)
		c.out = zkwire.AppendClientInfos(c.out, c.whoAmI())
		c.finish(m)
		return
	}
	path, named := d.NullString()
	if d.Err() != nil || !named && h.Op != zkwire.OpGetEphemerals && h.Op != zkwire.OpSync {
		c.malformed(h)
		return
	}
	switch h.Op {
	case zkwire.OpSync:
		m := c.ok(h)
		if named {
			c.out = zkwire.AppendString(c.out, asText(path))
		} else {
			c.out = zkwire.AppendBuffer(c.out, nil)
		}
		c.finish(m)
	case zkwire.OpGetACL:
		acl, stat, code := t.GetACL(c.who, path)
		if code != OK {
			c.fail(h, code)
			return
		}
		m := c.ok(h)
		c.out = stat.Append(zkwire.AppendACLs(c.out, acl))
		c.finish(m)
	case zkwire.OpGetEphemerals:
		if p := strings.TrimFunc(path, func(r rune) bool { return r <= ' ' }); p == "" || p == "/" {
			path = "/" // a blank prefix matches everything
		}
		paths := slices.DeleteFunc(t.Ephemerals(c.who.Session), func(p string) bool { return !strings.HasPrefix(p, path) })
		m := c.ok(h)
		c.out = zkwire.AppendStrings(c.out, paths)
		c.finish(m)
	case zkwire.OpGetAllChildrenNumber:
		n, code := t.CountDescendants(c.who, path)
		if code != OK {
			c.fail(h, code)
			return
		}
		m := c.ok(h)
		c.out = zkwire.AppendInt32(c.out, int32(n))
		c.finish(m)
	}
}

// borrowString is d.NullString without a copy. The result aliases the request, so it is
// valid only until the request is answered; the tree and the log copy what they keep.
func borrowString(d *zkwire.Decoder) (string, bool) {
	b := d.Buffer()
	return unsafe.String(unsafe.SliceData(b), len(b)), b != nil
}

// Nearly every create has the open ACL, which need not be decoded again.
var (
	sharedOpenACL  = OpenACL()
	encodedOpenACL = zkwire.AppendACLs(nil, sharedOpenACL)
)

// decodeACL is like d.ACLs, but the result must not be modified.
func decodeACL(d *zkwire.Decoder) []ACL {
	ahead := *d
	if rest, ok := bytes.CutPrefix(ahead.Rest(), encodedOpenACL); ok {
		*d = *zkwire.NewDecoder(rest)
		return sharedOpenACL
	}
	return d.ACLs()
}

// decodeWrite decodes a single write into o, whose path and data alias the request. named reports
// whether the path is not null, and whole whether decoding succeeded.
func decodeWrite(o *Op, op int32, d *zkwire.Decoder) (named, whole bool) {
	o.Path, named = borrowString(d)
	switch op {
	case zkwire.OpDeleteContainer:
		o.Kind, o.Version = OpDelete, AnyVersion
	case zkwire.OpDelete:
		o.Kind, o.Version = OpDelete, d.Int32()
	case zkwire.OpCheck:
		o.Kind, o.Version = OpCheck, d.Int32()
	case zkwire.OpSetData:
		o.Kind, o.Data, o.Version = OpSet, d.Buffer(), d.Int32()
	case zkwire.OpSetACL:
		o.Kind, o.ACL, o.Version = OpSetACL, d.ACLs(), d.Int32()
	default:
		o.Kind, o.Data, o.ACL = OpCreate, d.Buffer(), decodeACL(d)
		flags := d.Int32()
		if op == zkwire.OpCreateTTL {
			o.TTL = d.Int64()
		}
		o.Mode = createMode(op, flags)
		// A container's flags may ask for a sequence number.
		o.Sequential = op == zkwire.OpCreateContainer && Mode(flags).sequential()
	}
	return named, d.Err() == nil
}

// createMode returns the mode for an op code and its flags. The tree rejects invalid ones.
func createMode(op, flags int32) Mode {
	mode := Mode(flags)
	switch {
	case op == zkwire.OpCreateContainer && !mode.ttl() && mode >= Persistent && mode <= Container:
		return Container
	}
	return mode
}

// singleWrite handles a write outside a multi.
func (c *conn) singleWrite(h zkwire.RequestHeader, d *zkwire.Decoder, now int64) {
	var op Op
	named, whole := decodeWrite(&op, h.Op, d)
	if !whole || !named && h.Op == zkwire.OpDeleteContainer {
		c.malformed(h)
		return
	}
	s := c.s
	switch {
	case h.Op == zkwire.OpCreateTTL && !op.Mode.ttl():
		op.Mode = -1 // in a multi it is an ordinary create
	case op.Mode == Container && h.Op != zkwire.OpCreateContainer:
		op.Mode = Persistent // outside a multi, only the op code creates a container
	}
	switch code := s.tree.checkMode(&op); {
	case named:
	case op.Kind == OpCreate && code != OK:
		c.refuse(h, now, zkwire.Err(code))
		return
	case op.Kind == OpSet || op.Kind == OpSetACL:
		c.refuse(h, now, zkwire.ErrBadArguments)
		return
	default:
		c.refuse(h, now, zkwire.ErrMarshalling)
		return
	}
	if h.Op == zkwire.OpDeleteContainer && s.tree.isEphemeral(op.Path) {
		c.refuse(h, now, zkwire.ErrBadVersion)
		return
	}
	s.ops = append(emptied(s.ops), op)
	res := s.tree.MultiInto(c.who, now, s.ops, s.results)
	s.results = res.Ops
	if s.durable() {
		s.append(&zkwire.Txn{Session: c.who.Session, Cxid: h.Xid, Zxid: res.Zxid, Time: now, Record: s.records.ofWrite(&op, &res.Ops[0])})
	}
	s.deliver(res.Fired)
	r := &res.Ops[0]
	m := c.begin(h.Xid, res.Zxid, zkwire.Err(r.Code))
	if r.Code == OK {
		switch h.Op {
		case zkwire.OpCreate:
			c.out = zkwire.AppendString(c.out, r.Path)
		case zkwire.OpCreate2, zkwire.OpCreateContainer, zkwire.OpCreateTTL:
			c.out = r.Stat.Append(zkwire.AppendString(c.out, r.Path))
		case zkwire.OpSetData, zkwire.OpSetACL:
			c.out = r.Stat.Append(c.out)
		}
	}
	c.finish(m)
}

// watch adds, checks and removes watches.
func (c *conn) watch(h zkwire.RequestHeader, d *zkwire.Decoder) {
	switch h.Op {
	case zkwire.OpSetWatches, zkwire.OpSetWatches2:
		c.setWatches(h, d)
		return
	}
	path, named := d.NullString()
	n := d.Int32()
	if d.Err() != nil {
		c.malformed(h)
		return
	}
	t := c.s.tree
	if !named {
		path = "\x00" // a null path can be watched, but never fires
	}
	if h.Op == zkwire.OpAddWatch {
		switch n {
		case zkwire.WatchPersistent:
			t.Watch(c.id, PersistentWatch, path)
		case zkwire.WatchPersistentRecursive:
			t.Watch(c.id, RecursiveWatch, path)
		default:
			c.malformed(h)
			return
		}
		m := c.ok(h)
		c.out = zkwire.AppendInt32(c.out, 0)
		c.finish(m)
		return
	}
	kinds, ok := watchKindsOf(n)
	if !ok {
		c.malformed(h)
		return
	}
	found := false
	for _, k := range kinds {
		if h.Op == zkwire.OpCheckWatches {
			found = found || t.Watches(c.id, k, path)
		} else if t.Unwatch(c.id, k, path) == OK {
			found = true
		}
	}
	if !found {
		c.fail(h, NoWatcher)
		return
	}
	c.finish(c.ok(h))
}

// watchKindsOf translates a watcher type of removeWatches and checkWatches, if it is valid.
func watchKindsOf(typ int32) ([]WatchKind, bool) {
	switch typ {
	case zkwire.WatcherChildren:
		return []WatchKind{ChildWatch}, true
	case zkwire.WatcherData:
		return []WatchKind{DataWatch}, true
	case zkwire.WatcherAny:
		return []WatchKind{ChildWatch, DataWatch, PersistentWatch, RecursiveWatch}, true
	case 4:
		return []WatchKind{PersistentWatch}, true
	case 5:
		return []WatchKind{RecursiveWatch}, true
	}
	return nil, false
}

// setWatches restores a client's watches after a reconnect. Missed notices precede the reply.
func (c *conn) setWatches(h zkwire.RequestHeader, d *zkwire.Decoder) {
	var r zkwire.SetWatches
	if h.Op == zkwire.OpSetWatches2 {
		r.Decode2(d)
	} else {
		r.Decode(d)
	}
	if d.Err() != nil {
		c.malformed(h)
		return
	}
	hasOneShotLists := r.Data != nil && r.Exist != nil && r.Child != nil
	hasPersistentLists := r.Persistent != nil && r.PersistentRecursive != nil
	whole := hasOneShotLists && (h.Op == zkwire.OpSetWatches || hasPersistentLists)
	if !whole { // lists before the null one count
		dropAfterNull(&r)
	}
	missed := c.s.tree.Rearm(c.id, r.RelativeZxid, r.Data, r.Exist, r.Child, r.Persistent, r.PersistentRecursive)
	for i := range missed {
		c.notice(&missed[i])
	}
	if !whole {
		c.malformed(h)
		return
	}
	c.finish(c.ok(h))
}

// dropAfterNull empties the lists after the first that is null.
func dropAfterNull(r *zkwire.SetWatches) {
	null := false
	for _, l := range []*[]string{&r.Data, &r.Exist, &r.Child, &r.Persistent, &r.PersistentRecursive} {
		if null = null || *l == nil; null {
			*l = nil
		}
	}
}

// asText replaces each byte that is not valid UTF-8 by U+FFFD, as Java does.
func asText(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	return string([]rune(s))
}
