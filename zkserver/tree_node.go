package zkserver

import "slices"

// Nodes are identified by number. There is no map of paths and there are few pointers, so the
// garbage collector has little to scan:
//
//	"/p/node-7" ── hash ──► pathIndex   one uint64 each: hash | number
//	                            │
//	                            ▼
//	nodes (slab, 64 bytes)   node 12: zxids, times, version, parent 5, ACL 0
//	                            │ page, offset            │ extra (few have one)
//	                            ▼                         ▼
//	arena (pages, 32 KiB)    …|12|107|node-7|data…|…   owner, pzxid, creations, dir: 12, 14, 13 …
//
// The tree copies its input into pages that are never overwritten, so the data that it
// returns stays valid outside the lock. A transaction keeps an undo log until it commits.
// Paths and data of a request alias the connection's read buffer: whatever outlives the
// request must copy them. Watches are kept like nodes, with a slab, arena and index of their own.
//
// A node with 100 bytes of data and a 13-byte name takes 207 bytes: 64 for the node, 121 in
// the arena, 17 in the index and 4 in its parent's list. With a million such nodes a
// garbage collection takes about 5 ms. At GOGC=100, 20 and 10 their resident size is 267,
// 225 and 219 MB, and 473, 294 and 268 MB after two million updates. TuneGC uses these
// cheap collections to keep the heap small.

// node is one znode, in 64 bytes without a pointer. Rarely used fields are in its extra,
// its name and data in the arena, and its ACL in the aclTable.
type node struct {
	czxid, mzxid, ctime, mtime int64

	page    uint32 // with off: its entry in the arena
	off     uint16
	mode    uint8 // Persistent, Ephemeral, Container or PersistentTTL
	null    bool  // no data, which is not empty data
	nameLen uint32
	parent  uint32
	slot    uint32 // its place in the parent's dir
	version int32
	acl     uint32
	extra   uint32 // 0: pzxid is czxid, and the rest is 0
}

func (n *node) kind() Mode { return Mode(n.mode) }

// extra holds the fields that a node gets with its first child, owner, TTL or setACL.
// created counts the creations of children: sequence numbers are drawn from it, and
// Stat's cversion is derived from it.
type extra struct {
	pzxid    int64
	owner    int64 // session of an ephemeral, TTL in ms of a TTL node
	created  int32
	aversion int32
	below    int32  // how many nodes are below it
	listed   uint32 // its place among its session's ephemerals, or in the sweep list
	dir      *dir
}

// treeSession is a session and its ephemeral nodes.
type treeSession struct {
	open  bool // false if it is known only as an owner in a snapshot
	owned []uint32
}

// rootID is the root's number; its name is "" and it has no parent.
const rootID = 1

// ensureExtra returns a node's extra, allocating it if necessary.
func (t *Tree) ensureExtra(n *node) *extra {
	if n.extra == 0 {
		n.extra = t.extras.alloc()
		t.extras.at(n.extra).pzxid = n.czxid
	}
	return t.extras.at(n.extra)
}

// readExtra returns a copy of a node's extra, or the defaults if it has none.
func (t *Tree) readExtra(n *node) extra {
	if n.extra == 0 {
		return extra{pzxid: n.czxid}
	}
	return *t.extras.at(n.extra)
}

func (t *Tree) hasChildren(n *node) bool {
	if n.extra == 0 {
		return false
	}
	d := t.extras.at(n.extra).dir
	return d != nil && d.live > 0
}

func (t *Tree) stat(n *node) (s Stat) {
	t.fillStat(&s, n)
	return s
}

// fillStat is stat without a copy, for the loops over the operations of a multi.
func (t *Tree) fillStat(s *Stat, n *node) {
	*s = Stat{}
	s.Czxid, s.Mzxid, s.Pzxid, s.Ctime, s.Mtime = n.czxid, n.mzxid, n.czxid, n.ctime, n.mtime
	s.Version, s.DataLength = n.version, int32(t.dataLen(n))
	if n.extra == 0 {
		return
	}
	e := t.extras.at(n.extra)
	s.Pzxid, s.Aversion = e.pzxid, e.aversion
	if e.dir != nil {
		s.NumChildren = int32(e.dir.live)
	}
	s.Cversion = 2*e.created - s.NumChildren
	if n.kind() == Ephemeral {
		s.EphemeralOwner = e.owner
	}
}

// insert adds a persistent node without updating its parent's pzxid and creation count.
func (t *Tree) insert(h, parent uint32, path, name string, data []byte, acl uint32) (uint32, *node) {
	id := t.nodes.alloc()
	n := t.nodes.at(id)
	n.parent, n.acl = parent, acl
	t.write(id, n, name, data)
	t.link(h, id, n, path)
	return id, n
}

// link adds a node to the index, its parent and the totals; unlink reverses that.
func (t *Tree) link(h, id uint32, n *node, path string) {
	t.index.insert(h, id)
	t.addChild(t.ensureExtra(t.nodes.at(n.parent)), id, n)
	t.count(n.parent, 1)
	t.size += int64(len(path) + t.dataLen(n))
	t.enlist(id, n)
}

func (t *Tree) unlink(h, id uint32, n *node, path string) {
	t.unlist(n)
	t.size -= int64(len(path) + t.dataLen(n))
	t.count(n.parent, -1)
	t.dropChild(t.extras.at(t.nodes.at(n.parent).extra), n)
	t.index.remove(h, id)
}

// count adjusts the descendant counts of a node and its ancestors.
func (t *Tree) count(id uint32, by int32) {
	for ; id != 0; id = t.nodes.at(id).parent {
		t.extras.at(t.nodes.at(id).extra).below += by
	}
}

// list returns the list that tracks an ephemeral, container or TTL node, or nil for others.
func (t *Tree) list(n *node) *[]uint32 {
	switch n.kind() {
	case Ephemeral:
		return &t.ensureSession(t.extras.at(n.extra).owner).owned
	case Container, PersistentTTL:
		return &t.sweep
	}
	return nil
}

func (t *Tree) ensureSession(session int64) *treeSession {
	s := t.sessions[session]
	if s == nil {
		s = &treeSession{}
		t.sessions[session] = s
	}
	return s
}

func (t *Tree) enlist(id uint32, n *node) {
	list := t.list(n)
	if list == nil {
		return
	}
	if n.kind() == Ephemeral {
		t.ephemerals++
	}
	t.ensureExtra(n).listed = uint32(len(*list))
	*list = append(*list, id)
}

func (t *Tree) unlist(n *node) {
	list := t.list(n)
	if list == nil {
		return
	}
	if n.kind() == Ephemeral {
		t.ephemerals--
	}
	at, last := t.extras.at(n.extra).listed, len(*list)-1
	moved := (*list)[last]
	(*list)[at] = moved
	t.extras.at(t.nodes.at(moved).extra).listed = at
	*list = (*list)[:last]
	if cap(*list) > 1024 && last*4 < cap(*list) {
		*list = slices.Clone(*list)
	}
}

// setMode sets the mode and owner of an unlisted node and lists it.
func (t *Tree) setMode(id uint32, n *node, mode Mode, owner int64) {
	n.mode = uint8(mode)
	if owner != 0 || mode != Persistent {
		t.ensureExtra(n).owner = owner
	}
	t.enlist(id, n)
}

// free releases the storage of an unlinked node.
func (t *Tree) free(id uint32) {
	n := t.nodes.at(id)
	t.arena.release(n.page, n.off)
	t.acls.release(n.acl)
	if n.extra != 0 {
		t.extras.release(n.extra)
	}
	t.nodes.release(id)
}
