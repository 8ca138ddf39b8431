package zkserver

// watchTables indexes all watches by path and by watcher. Like the nodes they are numbered
// records without pointers, so that a million of them cost the garbage collector nothing.
type watchTables struct {
	paths   slab[watchedPath]
	arena   arena // the text of the paths
	index   pathIndex
	watches slab[watch]
	// later finds the watches that were not the first of their path and kind when they were
	// set. Most paths have one watcher, and need no entry here.
	later    map[watchKey]uint32
	clients  slab[client]
	clientOf map[Watcher]uint32

	count     int
	recursive int // how many of them are recursive
	onData    dataWatches
	eventSeq  uint64 // numbers the events, so that no client is notified twice
}

// watchedPath is a path with at least one watch.
type watchedPath struct {
	first [watchKinds]uint32 // the oldest watch of each kind
	hash  uint32
	page  uint32 // with off: its entry in the arena
	off   uint16
}

// watchKey identifies a watch by the numbers of its path and client.
type watchKey struct {
	path, client uint32
	kind         uint32 // a WatchKind; a key without padding is hashed faster
}

// watch is a member of two rings, each in the order in which the watches were set.
type watch struct {
	watchKey
	rings [2]struct{ prev, next uint32 }
}

const (
	pathRing   = iota // the watches of one kind on one path
	clientRing        // the watches of one client
)

// client is a watcher that has set a watch.
type client struct {
	id        Watcher
	first     uint32 // its oldest watch
	leaving   bool   // its watches are being removed
	onData    int    // paths on whose data it has a watch
	lastEvent uint64 // the last event it was notified of
}

func newWatchTables() watchTables {
	return watchTables{arena: newArena(), index: newPathIndex(), later: map[watchKey]uint32{}, clientOf: map[Watcher]uint32{}}
}

// text returns a watched path without copying it. The result never changes.
func (w *watchTables) text(path uint32) string {
	p := w.paths.at(path)
	return w.arena.text(p.page, p.off, w.arena.length(p.page, p.off))
}

// findPath returns the number of a watched path, or 0.
func (w *watchTables) findPath(path string) uint32 { return w.searchPath(w.index.hash(path), path) }

func (w *watchTables) searchPath(h uint32, path string) uint32 {
	slots := w.index.slots
	mask := uint32(len(slots) - 1)
	for i := h & mask; slots[i] != 0; i = (i + 1) & mask {
		if uint32(slots[i]>>32) == h && w.text(uint32(slots[i])) == path {
			return uint32(slots[i])
		}
	}
	return 0
}

// ensurePath returns the number of a path, to which the caller must add a watch.
func (w *watchTables) ensurePath(path string) uint32 {
	h := w.index.hash(path)
	id := w.searchPath(h, path)
	if id == 0 {
		id = w.paths.alloc()
		p := w.paths.at(id)
		p.hash = h
		p.page, p.off = w.arena.put(id, path, nil)
		w.index.insert(h, id)
	}
	return id
}

// freePath forgets a path that has lost its last watch.
func (w *watchTables) freePath(id uint32) {
	p := w.paths.at(id)
	w.index.remove(p.hash, id)
	w.arena.release(p.page, p.off)
	w.paths.release(id)
	w.arena.compact(func(id, pg uint32, off uint16) {
		if p := w.paths.at(id); p.page == pg && p.off == off {
			p.page, p.off = w.arena.put(id, w.text(id), nil)
			w.arena.release(pg, off)
		}
	})
}

// find returns the number of a watch, or 0.
func (w *watchTables) find(k watchKey) uint32 {
	first := w.paths.at(k.path).first[k.kind]
	if first == 0 || w.watches.at(first).client == k.client {
		return first
	}
	return w.later[k]
}

// armed returns the number of a watch, or 0 if it is not set.
func (w *watchTables) armed(who Watcher, kind WatchKind, path string) uint32 {
	k := watchKey{w.findPath(rootName(path)), w.clientOf[who], uint32(kind)}
	if k.path == 0 || k.client == 0 {
		return 0
	}
	return w.find(k)
}

func (w *watchTables) add(who Watcher, kind WatchKind, path string) {
	k := watchKey{w.ensurePath(rootName(path)), w.clientOf[who], uint32(kind)}
	if k.client == 0 {
		k.client = w.clients.alloc()
		w.clients.at(k.client).id, w.clientOf[who] = who, k.client
	}
	if w.find(k) != 0 {
		return
	}
	w.tally(k, 1)
	id, first := w.watches.alloc(), &w.paths.at(k.path).first[kind]
	w.watches.at(id).watchKey = k
	if *first != 0 {
		w.later[k] = id
	}
	w.join(pathRing, first, id)
	w.join(clientRing, &w.clients.at(k.client).first, id)
}

func (w *watchTables) remove(id uint32) {
	k := w.watches.at(id).watchKey
	p := w.paths.at(k.path)
	w.leave(pathRing, &p.first[k.kind], id)
	w.leave(clientRing, &w.clients.at(k.client).first, id)
	delete(w.later, k)
	w.watches.release(id)
	w.tally(k, -1)
	if p.first == [watchKinds]uint32{} {
		w.freePath(k.path)
	}
}

// drop removes up to limit watches of a watcher, and reports whether none is left.
func (w *watchTables) drop(who Watcher, limit int) bool {
	id := w.clientOf[who]
	if id == 0 {
		return true
	}
	c := w.clients.at(id)
	for c.leaving = true; c.first != 0; limit-- {
		if limit == 0 {
			return false
		}
		w.remove(c.first)
	}
	w.clients.release(id)
	delete(w.clientOf, who)
	return true
}

// join adds a watch to the end of the ring that begins at first.
func (w *watchTables) join(ring int, first *uint32, id uint32) {
	link := &w.watches.at(id).rings[ring]
	if *first == 0 {
		*first, link.prev, link.next = id, id, id
		return
	}
	head := &w.watches.at(*first).rings[ring]
	link.prev, link.next = head.prev, *first
	w.watches.at(head.prev).rings[ring].next = id
	head.prev = id
}

func (w *watchTables) leave(ring int, first *uint32, id uint32) {
	link := w.watches.at(id).rings[ring]
	w.watches.at(link.prev).rings[ring].next = link.next
	w.watches.at(link.next).rings[ring].prev = link.prev
	switch {
	case link.next == id:
		*first = 0
	case *first == id:
		*first = link.next
	}
}

// each visits the watches from number from on, up to limit numbers, and returns the next
// number, or 0 at the end. A watch keeps its number, so the tables may change between calls.
func (w *watchTables) each(from uint32, limit int, visit func(path string, c *client, kind WatchKind)) uint32 {
	for ; from <= w.watches.next; from, limit = from+1, limit-1 {
		if limit == 0 {
			return from
		}
		if k := w.watches.at(from); k.path != 0 {
			visit(w.text(k.path), w.clients.at(k.client), WatchKind(k.kind))
		}
	}
	return 0
}
