package zkserver

import (
	"maps"
	"slices"
	"strings"
)

// EventType is the kind of a watch notice; the values are the protocol's.
type EventType int32

const (
	EventCreated EventType = iota + 1
	EventDeleted
	EventDataChanged
	EventChildrenChanged
)

var eventNames = [...]string{"", "NodeCreated", "NodeDeleted", "NodeDataChanged", "NodeChildrenChanged"}

// String returns ZooKeeper's name of the event.
func (e EventType) String() string { return eventNames[e] }

// Watcher identifies the owner of a watch, which in ZooKeeper is a connection.
type Watcher int64

// Fired is one notice to one watcher. A server delivers it only if ACL lets the watcher
// read (3.8.3 and later).
type Fired struct {
	Watcher Watcher
	Type    EventType
	Path    string
	Zxid    int64
	ACL     []ACL
}

// WatchKind is a table of watches.
type WatchKind uint8

const (
	DataWatch       WatchKind = iota // one-shot, by getData and exists
	ChildWatch                       // one-shot, by getChildren
	PersistentWatch                  // all events of one node, until removed
	RecursiveWatch                   // created, deleted, changed of a node and all below, until removed
	watchKinds
)

// watchTables indexes all watches by kind and path and by watcher.
type watchTables struct {
	kinds    [watchKinds]map[string]*watchList
	clients  map[Watcher]*client
	count    int
	onData   dataWatches
	eventSeq uint64    // numbers the events, so that no client is notified twice
	hit      []*client // the clients to notify of the current event
}

// watchList holds the clients with one kind of watch on one path, oldest first. A removed
// client leaves a nil until half of the entries are nil.
type watchList struct {
	kind WatchKind
	path string
	who  []*client
	left int // entries that are not nil
	one  [1]*client
}

// client is a watcher with its position in each of its lists.
type client struct {
	id        Watcher
	armed     map[*watchList]uint32
	onData    int    // paths on whose data it has a watch
	lastEvent uint64 // the last event it was notified of
}

func newWatchTables() watchTables {
	w := watchTables{clients: map[Watcher]*client{}}
	for k := range w.kinds {
		w.kinds[k] = map[string]*watchList{}
	}
	return w
}

func (w *watchTables) add(who Watcher, kind WatchKind, path string) {
	path = rootName(path)
	c := w.clients[who]
	if c == nil {
		c = &client{id: who, armed: map[*watchList]uint32{}}
		w.clients[who] = c
	}
	l := w.kinds[kind][path]
	if l == nil {
		l = &watchList{kind: kind, path: path}
		l.who = l.one[:0]
		w.kinds[kind][path] = l
		w.countPath(l, 1)
	}
	if _, ok := c.armed[l]; ok {
		return
	}
	c.armed[l] = uint32(len(l.who))
	l.who = append(l.who, c)
	l.left++
	w.count++
	w.countWatch(c, l, 1)
}

// armed returns the client and list of a watch, or nils if it is not set.
func (w *watchTables) armed(who Watcher, kind WatchKind, path string) (*client, *watchList) {
	c, l := w.clients[who], w.kinds[kind][rootName(path)]
	if c == nil || l == nil {
		return nil, nil
	}
	if _, ok := c.armed[l]; !ok {
		return nil, nil
	}
	return c, l
}

// disarm removes a client from a list that contains it.
func (w *watchTables) disarm(c *client, l *watchList) {
	l.who[c.armed[l]] = nil
	delete(c.armed, l)
	l.left--
	w.count--
	w.countWatch(c, l, -1)
	switch {
	case l.left == 0:
		delete(w.kinds[l.kind], l.path)
		w.countPath(l, -1)
	case l.left*2 < len(l.who):
		l.who = slices.DeleteFunc(l.who, func(o *client) bool { return o == nil })
		for i, o := range l.who {
			o.armed[l] = uint32(i)
		}
	}
}

// take triggers and removes a path's one-shot watches of one kind.
func (w *watchTables) take(kind WatchKind, path string) {
	l := w.kinds[kind][path]
	if l == nil {
		return
	}
	w.hitAll(l)
	for _, c := range l.who {
		if c != nil {
			delete(c.armed, l)
			w.countWatch(c, l, -1)
		}
	}
	w.count -= l.left
	w.countPath(l, -1)
	delete(w.kinds[kind], path)
}

func (w *watchTables) hitAll(l *watchList) {
	if l == nil {
		return
	}
	for _, c := range l.who {
		if c != nil && c.lastEvent != w.eventSeq {
			c.lastEvent = w.eventSeq
			w.hit = append(w.hit, c)
		}
	}
}

// hitAbove triggers the recursive watches of a path and of all paths above it.
func (w *watchTables) hitAbove(path string) {
	table := w.kinds[RecursiveWatch]
	if len(table) == 0 {
		return
	}
	for ; path != "" && path != "/"; path = path[:strings.LastIndexByte(path, '/')] {
		w.hitAll(table[path])
	}
	w.hitAll(table["/"])
}

// fire returns the notices for events, in order and at most one per event and watcher. It
// removes the one-shot watches that fired (spec/zookeeper.md §4.8).
func (w *watchTables) fire(events []nodeEvent, zxid int64) []Fired {
	var out []Fired
	for i := range events {
		h := &events[i]
		w.eventSeq++
		w.hit = w.hit[:0]
		if h.kind != EventChildrenChanged {
			w.take(DataWatch, h.path)
		}
		if h.kind == EventChildrenChanged || h.kind == EventDeleted {
			w.take(ChildWatch, h.path)
		}
		w.hitAll(w.kinds[PersistentWatch][h.path])
		if h.kind != EventChildrenChanged {
			w.hitAbove(h.path)
		}
		for _, c := range w.hit {
			out = append(out, Fired{Watcher: c.id, Type: h.kind, Path: h.path, Zxid: zxid, ACL: h.acl})
		}
	}
	clear(w.hit)
	return out
}

// Watch sets a watch, unless it is already set. The caller must check that the read may
// set one: exists always may, getData and getChildren only on an existing node.
func (t *Tree) Watch(who Watcher, kind WatchKind, path string) { t.watches.add(who, kind, path) }

// Unwatch removes a watch. It returns NoWatcher if there was none.
func (t *Tree) Unwatch(who Watcher, kind WatchKind, path string) Code {
	c, l := t.watches.armed(who, kind, path)
	if c == nil {
		return NoWatcher
	}
	t.watches.disarm(c, l)
	return OK
}

// Watches reports whether a watch is set.
func (t *Tree) Watches(who Watcher, kind WatchKind, path string) bool {
	c, _ := t.watches.armed(who, kind, path)
	return c != nil
}

// CountWatches returns the number of watches, watched paths and watchers.
func (t *Tree) CountWatches() (watches, paths, watchers int) {
	w := &t.watches
	for kind, table := range w.kinds {
		for path := range table {
			first := true
			for k := range kind {
				first = first && w.kinds[k][path] == nil
			}
			if first {
				paths++
			}
		}
	}
	for _, c := range w.clients {
		if len(c.armed) > 0 {
			watchers++
		}
	}
	return w.count, paths, watchers
}

// WatchedPaths visits every watched path in order, with its distinct watchers, sorted.
func (t *Tree) WatchedPaths(visit func(path string, who []Watcher)) {
	paths := map[string][]Watcher{}
	for _, table := range t.watches.kinds {
		for p, l := range table {
			for _, c := range l.who {
				if c != nil {
					paths[p] = append(paths[p], c.id)
				}
			}
		}
	}
	for _, p := range slices.Sorted(maps.Keys(paths)) {
		who := paths[p]
		slices.Sort(who)
		visit(p, slices.Compact(who))
	}
}

// DropWatcher removes all watches of a watcher.
func (t *Tree) DropWatcher(who Watcher) {
	c := t.watches.clients[who]
	if c == nil {
		return
	}
	for l := range c.armed {
		t.watches.disarm(c, l)
	}
	delete(t.watches.clients, who)
}

// noZxid is the zxid of a notice that no transaction triggered.
const noZxid int64 = -1

// Rearm implements setWatches. It restores a client's watches and returns the notices
// missed since the zxid seen, in the order of the lists. Persistent watches do not catch
// up.
func (t *Tree) Rearm(who Watcher, seen int64, data, exist, child, persistent, recursive []string) []Fired {
	var missed []Fired
	notify := func(e EventType, path string, n *node) {
		acl := uint32(openACL)
		if n != nil {
			acl = n.acl
		}
		missed = append(missed, Fired{Watcher: who, Type: e, Path: path, Zxid: noZxid, ACL: t.acls.entries(acl)})
	}
	for _, p := range data {
		switch n := t.node(p); {
		case n == nil:
			notify(EventDeleted, p, nil)
		case n.mzxid > seen:
			notify(EventDataChanged, p, n)
		default:
			t.Watch(who, DataWatch, p)
		}
	}
	for _, p := range exist {
		if n := t.node(p); n != nil {
			notify(EventCreated, p, n)
		} else {
			t.Watch(who, DataWatch, p)
		}
	}
	for _, p := range child {
		switch n := t.node(p); {
		case n == nil:
			notify(EventDeleted, p, nil)
		case t.readExtra(n).pzxid > seen:
			notify(EventChildrenChanged, p, n)
		default:
			t.Watch(who, ChildWatch, p)
		}
	}
	for _, p := range persistent {
		t.Watch(who, PersistentWatch, p)
	}
	for _, p := range recursive {
		t.Watch(who, RecursiveWatch, p)
	}
	return missed
}
