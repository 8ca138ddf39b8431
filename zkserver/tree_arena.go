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
// compact clears the worst pages.
type arena struct {
	pages []page // number 0 is unused
	free  []uint32
	open  uint32 // the page that is being filled
	hand  int    // where the search for a page to clear goes on
	size  int64  // bytes of all entries
	live  int64  // bytes of the entries in use
	spare int64  // wasteAllowance, except in tests
}

func newArena() arena { return arena{pages: make([]page, 1), spare: wasteAllowance} }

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

// wasteSample is how many pages worst compares. Comparing all would make every write to a
// large tree slower.
const wasteSample = 128

// worst returns the closed page with the most dead bytes among the next ones, 0 if no page
// has any. It looks further until it has one with more than the allowed share.
func (x *arena) worst() uint32 {
	worst, most := 0, 0
	for seen := range x.pages {
		if seen >= wasteSample && most*waste > x.pages[worst].live {
			break
		}
		if x.hand++; x.hand >= len(x.pages) {
			x.hand = 0
		}
		if dead := len(x.pages[x.hand].buf) - x.pages[x.hand].live; dead > most && x.hand != int(x.open) {
			worst, most = x.hand, dead
		}
	}
	return uint32(worst)
}

// compact clears pages until few enough entries are dead. It calls move for each entry of
// such a page, which must put and release it if its owner still refers to it.
func (x *arena) compact(move func(id, pg uint32, off uint16)) {
	for x.size-x.live > x.live/waste+x.spare {
		pg := x.worst()
		if pg == 0 {
			return // all of it in the open page
		}
		buf := x.pages[pg].buf
		for off := 0; off < len(buf); off += entryHead + int(binary.LittleEndian.Uint32(buf[off+4:])) {
			move(binary.LittleEndian.Uint32(buf[off:]), pg, uint16(off))
		}
	}
}

// text returns the first n bytes of an entry's name and data without copying them.
func (x *arena) text(pg uint32, off uint16, n int) string {
	if n == 0 {
		return ""
	}
	return unsafe.String(&x.pages[pg].buf[int(off)+entryHead], n)
}

// name returns a node's name without copying it.
func (t *Tree) name(n *node) string { return t.arena.text(n.page, n.off, int(n.nameLen)) }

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

// compact frees the memory of dead entries. It must not run during a transaction.
func (t *Tree) compact() {
	t.arena.compact(func(id, pg uint32, off uint16) {
		if n := t.nodes.at(id); n.page == pg && n.off == off {
			t.write(id, n, t.name(n), t.data(n))
			t.arena.release(pg, off)
		}
	})
}
