package zkserver

import (
	"encoding/binary"
	"unsafe"
)

const (
	smallPage      = 4 << 10
	pageSize       = 32 << 10
	ownPage        = pageSize / 4 // a longer entry gets a page of its own
	entryHead      = 8
	waste          = 4        // dead entries may take a quarter of the live bytes…
	wasteAllowance = 64 << 10 // …plus this many
)

// arena keeps the names and data of all nodes in pages. An entry is
//
//	node number, 4 bytes | length of name and data, 4 bytes | name | data
//
// Pages are append-only and dropped when all their entries are dead, so a slice of one
// never changes. Setting a node's data adds a new entry. When too many entries are dead,
// Tree.compact clears the worst pages.
type arena struct {
	pages []page // number 0 is unused
	free  []uint32
	open  uint32 // the page that is being filled
	size  int64  // bytes of all entries
	live  int64  // bytes of the entries in use
	spare int64  // wasteAllowance, except in tests
}

type page struct {
	buf  []byte
	live int
}

// put appends an entry and returns its position.
func (x *arena) put(id uint32, name string, data []byte) (pg uint32, off uint16) {
	need := entryHead + len(name) + len(data)
	pg = x.open
	if p := &x.pages[pg]; need > ownPage || cap(p.buf)-len(p.buf) < need {
		pg = x.page(need)
	}
	p := &x.pages[pg]
	off = uint16(len(p.buf))
	b := binary.LittleEndian.AppendUint32(p.buf, id)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(name)+len(data)))
	b = append(b, name...)
	p.buf = append(b, data...)
	p.live += need
	x.live += int64(need)
	x.size += int64(need)
	return pg, off
}

// page allocates a page for an entry of the given size. Small trees get small pages.
func (x *arena) page(need int) uint32 {
	size := need
	if need <= ownPage {
		size = max(min(int(x.live), pageSize), smallPage, need)
	}
	pg := uint32(len(x.pages))
	if n := len(x.free); n > 0 {
		pg = x.free[n-1]
		x.free = x.free[:n-1]
	} else {
		x.pages = append(x.pages, page{})
	}
	x.pages[pg] = page{buf: make([]byte, 0, size)}
	if need <= ownPage {
		last := x.open
		x.open = pg
		if x.pages[last].live == 0 {
			x.drop(last)
		}
	}
	return pg
}

// length returns the combined length of an entry's name and data.
func (x *arena) length(pg uint32, off uint16) int {
	return int(binary.LittleEndian.Uint32(x.pages[pg].buf[int(off)+4:]))
}

// release marks an entry as dead.
func (x *arena) release(pg uint32, off uint16) {
	need := entryHead + x.length(pg, off)
	p := &x.pages[pg]
	p.live -= need
	x.live -= int64(need)
	if p.live == 0 && pg != x.open {
		x.drop(pg)
	}
}

func (x *arena) drop(pg uint32) {
	if pg == 0 {
		return
	}
	x.size -= int64(len(x.pages[pg].buf))
	x.pages[pg] = page{}
	x.free = append(x.free, pg)
}

// worst returns the closed page with the most dead bytes, 0 if none has any.
func (x *arena) worst() uint32 {
	worst, most := 0, 0
	for i := range x.pages {
		if dead := len(x.pages[i].buf) - x.pages[i].live; dead > most && i != int(x.open) {
			worst, most = i, dead
		}
	}
	return uint32(worst)
}

// name returns a node's name without copying it.
func (t *Tree) name(n *node) string {
	if n.nameLen == 0 {
		return ""
	}
	return unsafe.String(&t.arena.pages[n.page].buf[int(n.off)+entryHead], int(n.nameLen))
}

// data returns a node's data without copying it, or nil if it is null.
func (t *Tree) data(n *node) []byte {
	if n.null {
		return nil
	}
	buf := t.arena.pages[n.page].buf
	end := int(n.off) + entryHead + t.arena.length(n.page, n.off)
	return buf[int(n.off)+entryHead+int(n.nameLen) : end : end]
}

func (t *Tree) dataLen(n *node) int {
	return t.arena.length(n.page, n.off) - int(n.nameLen)
}

// write stores a node's name and data. The caller must release the previous entry.
func (t *Tree) write(id uint32, n *node, name string, data []byte) {
	n.page, n.off = t.arena.put(id, name, data)
	n.nameLen, n.null = uint32(len(name)), data == nil
}

// compact clears pages until few enough entries are dead. It must not run during a transaction.
func (t *Tree) compact() {
	x := &t.arena
	for x.size-x.live > x.live/waste+x.spare {
		pg := x.worst()
		if pg == 0 {
			return // all of it in the open page
		}
		t.clearPage(pg)
	}
}

// clearPage moves the entries that nodes still refer to into the open page.
func (t *Tree) clearPage(pg uint32) {
	buf := t.arena.pages[pg].buf
	for off := 0; off < len(buf); {
		id, length := binary.LittleEndian.Uint32(buf[off:]), int(binary.LittleEndian.Uint32(buf[off+4:]))
		n := t.nodes.at(id)
		if n.page == pg && int(n.off) == off {
			t.write(id, n, t.name(n), t.data(n))
			t.arena.release(pg, uint16(off))
		}
		off += entryHead + length
	}
}
