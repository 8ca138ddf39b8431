package zkstore

import (
	"sync"

	"github.com/go-zookeeper/zk"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// table is one of ZooKeeper's two tables of watches.
type table uint8

const (
	dataTable  table = iota // getData and exists
	childTable              // getChildren
)

// connKind identifies the connection that holds a watch.
type connKind uint8

const (
	onMain connKind = iota
	onBulk
)

type watchKey struct {
	table table
	path  string // as the server knows it, with the chroot
}

// keyFor returns the key of the watch that a read sets.
func keyFor(op zkpaths.ReadOp, path string) watchKey {
	if op == zkpaths.GetChildren {
		return watchKey{childTable, path}
	}
	return watchKey{dataTable, path}
}

// nodeState is what a read saw of a node. Two of them show whether it changed.
type nodeState struct {
	exists              bool
	czxid, mzxid, pzxid int64
}

func stateOf(st *zk.Stat) nodeState { return nodeState{true, st.Czxid, st.Mzxid, st.Pzxid} }

// phase is the state of a watch.
type phase uint8

const (
	pending   phase = iota // its request is in flight
	armed                  // set on the server
	resyncing              // being set again after a reconnect
)

// watch is a watch set on the server.
type watch struct {
	key      watchKey
	conn     connKind
	phase    phase
	users    int  // requests that called begin and not abort
	known    bool // lastSeen is set
	lastSeen nodeState
	held     zkpaths.NoticeType // a notice that came while it was resyncing; 0: none
}

// watchSet holds a session's watches. It keeps a path from being watched twice.
type watchSet struct {
	mu        sync.Mutex
	m         map[watchKey]*watch
	bulkPaths map[string]struct{} // paths that are watched, or were last, on the bulk connection
	round     int                 // counts calls of suspend
}

func newWatchSet() *watchSet {
	return &watchSet{m: map[watchKey]*watch{}, bulkPaths: map[string]struct{}{}}
}

// begin records a watch before the request that sets it is sent, so that even an early
// notice finds it. It returns nil if the watch is already set. A watch that no read has
// committed does not count as set: a resync would have nothing to compare with.
func (a *watchSet) begin(k watchKey, h connKind) *watch {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := a.m[k]
	if n != nil && n.known {
		return nil
	}
	if n == nil || n.conn != h {
		n = &watch{key: k, conn: h}
		a.m[k] = n
	}
	n.users++
	return n
}

// commit records that a request set the watch, unless it has fired since. If a resync or
// another read overtook the caller, it returns notices for the difference.
func (a *watchSet) commit(n *watch, seen nodeState) []zkpaths.NoticeType {
	if n == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.m[n.key] != n {
		return nil
	}
	switch {
	case n.known:
		return changes(n.key.table, seen, n.lastSeen)
	case n.phase == pending:
		n.phase = armed
		if n.conn == onBulk {
			a.bulkPaths[n.key.path] = struct{}{}
		}
	}
	n.known, n.lastSeen = true, seen
	return nil
}

// abort undoes begin for a request that set no watch, unless other requests share it.
func (a *watchSet) abort(n *watch) {
	if n == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if n.users--; a.m[n.key] == n && n.users == 0 && !n.known {
		delete(a.m, n.key)
	}
}

// fire removes the watches that a notice consumed and reports whether to deliver it.
// During a resync the notice is held for settle, which may find a larger change.
func (a *watchSet) fire(t zkpaths.NoticeType, path string, from connKind) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	deliver, used := true, false
	for _, tab := range consumed(t) {
		k := watchKey{tab, path}
		switch n := a.m[k]; {
		case n == nil:
		case n.phase == resyncing && n.conn == from:
			deliver, n.held = false, t
		default:
			delete(a.m, k)
			used = true
		}
	}
	if t == zkpaths.NodeDeleted {
		delete(a.bulkPaths, path)
	}
	return deliver || used
}

// consumed returns the tables whose watch a notice consumes.
func consumed(t zkpaths.NoticeType) []table {
	switch t {
	case zkpaths.NodeChildrenChanged:
		return []table{childTable}
	case zkpaths.NodeDeleted:
		return []table{dataTable, childTable}
	}
	return []table{dataTable}
}

// suspended is a watch in the hands of one resync.
type suspended struct {
	*watch
	round int
}

// suspend marks the main connection's watches for a resync and returns them. That
// includes pending ones, whose replies may still arrive.
func (a *watchSet) suspend() []suspended {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.round++
	var out []suspended
	for _, n := range a.m {
		if n.conn == onMain {
			n.phase = resyncing
			out = append(out, suspended{n, a.round})
		}
	}
	return out
}

// settle records what a resync read and returns notices for the changes since lastSeen.
// watched is false if the read set no watch. A held notice is returned if nothing else
// is; it may have consumed the new watch, which is therefore dropped. What the resync
// of an earlier connection read is ignored, since its watch ended with that connection.
func (a *watchSet) settle(n suspended, now nodeState, watched bool) []zkpaths.NoticeType {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.m[n.key] != n.watch || n.round != a.round {
		return nil
	}
	var out []zkpaths.NoticeType
	if n.known {
		out = changes(n.key.table, n.lastSeen, now)
	}
	if n.held != 0 && len(out) == 0 {
		out = []zkpaths.NoticeType{n.held}
	}
	if !watched || n.held != 0 {
		delete(a.m, n.key)
		return out
	}
	n.phase, n.known, n.lastSeen = armed, true, now
	return out
}

// changes returns the notices that lead from one state to the other. A node that was
// deleted and recreated gets both, in order.
func changes(t table, old, now nodeState) []zkpaths.NoticeType {
	child := t == childTable
	switch {
	case !old.exists && !now.exists:
		return nil
	case !old.exists:
		return []zkpaths.NoticeType{zkpaths.NodeCreated}
	case !now.exists:
		return []zkpaths.NoticeType{zkpaths.NodeDeleted}
	case child && (old.pzxid != now.pzxid || old.czxid != now.czxid):
		return []zkpaths.NoticeType{zkpaths.NodeChildrenChanged}
	case !child && old.czxid != now.czxid:
		return []zkpaths.NoticeType{zkpaths.NodeDeleted, zkpaths.NodeCreated}
	case !child && old.mzxid != now.mzxid:
		return []zkpaths.NoticeType{zkpaths.NodeDataChanged}
	}
	return nil
}

// bulk returns copies of the watches set on the bulk connection.
func (a *watchSet) bulk() []watch {
	a.mu.Lock()
	defer a.mu.Unlock()
	var out []watch
	for _, n := range a.m {
		if n.conn == onBulk && n.phase == armed {
			out = append(out, *n)
		}
	}
	return out
}

// anyBulk reports whether the bulk connection holds a watch.
func (a *watchSet) anyBulk() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, n := range a.m {
		if n.conn == onBulk && n.phase == armed {
			return true
		}
	}
	return false
}

// sawCreation removes a watch set on a missing node and reports whether there was one.
func (a *watchSet) sawCreation(path string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := a.m[watchKey{dataTable, path}]
	if n == nil || !n.known || n.lastSeen.exists {
		return false
	}
	delete(a.m, n.key)
	return true
}

// isBulkPath reports whether a path is, or was last, watched on the bulk connection. A
// read there is as recent as the notice, and renews the watch in one packet.
func (a *watchSet) isBulkPath(path string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, ok := a.bulkPaths[path]
	return ok
}

// forget drops a watch. The path's next watch is set on the main connection.
func (a *watchSet) forget(k watchKey) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.m, k)
	delete(a.bulkPaths, k.path)
}
