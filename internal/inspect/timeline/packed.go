package timeline

import (
	"bytes"
	"encoding/binary"
	"strings"
	"sync"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// packed holds changes as varints, about 25 bytes each, which the garbage collector need not scan.
type packed struct {
	blocks [][]byte
	words  []string // the strings that the blocks refer to
	bytes  int
}

const blockSize = 32<<10 - 256 // with one more change, this just fits a size class of the allocator

type packer struct {
	packed
	open  []byte
	index map[string]int32 // into words
}

func (p *packer) add(c *Change) {
	for _, word := range [...]string{c.Topic, c.Cause, c.Chosen, c.Rule} {
		p.word(word)
	}
	p.number(c.Partition)
	p.number(int32(c.Order))
	p.ids(c.Replicas)
	p.state(&c.To)
	p.flag(c.Unclean)
	if p.flag(c.From != nil); c.From != nil {
		p.state(c.From)
	}
	if len(p.open) >= blockSize {
		p.seal()
	}
}

func (p *packer) number(n int32) { p.open = binary.AppendVarint(p.open, int64(n)) }

func (p *packer) flag(set bool) {
	if set {
		p.number(1)
	} else {
		p.number(0)
	}
}

func (p *packer) word(s string) {
	i, ok := p.index[s]
	if !ok {
		if p.index == nil {
			p.index = map[string]int32{}
		}
		own := strings.Clone(s) // s may be part of a large buffer
		i = int32(len(p.words))
		p.index[own], p.words, p.bytes = i, append(p.words, own), p.bytes+len(s)+32
	}
	p.number(i)
}

func (p *packer) ids(ids []kafka.BrokerID) {
	p.number(int32(len(ids)))
	for _, id := range ids {
		p.number(int32(id))
	}
}

func (p *packer) state(s *State) {
	p.number(int32(s.Leader))
	p.number(s.Epoch)
	p.ids(s.ISR)
	p.number(s.Version)
}

func (p *packer) seal() {
	if len(p.open) > 0 {
		block := bytes.Clone(p.open)
		p.blocks, p.bytes, p.open = append(p.blocks, block), p.bytes+cap(block), p.open[:0]
	}
}

// take returns what was added, and starts over.
func (p *packer) take() packed {
	p.seal()
	all := p.packed
	p.packed, p.index = packed{}, nil
	return all
}

// scratch is the memory of an unpacked change. A search of a full ring would otherwise allocate it 100 000 times.
type scratch struct {
	change Change
	from   State
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// all yields each change in the same memory.
func (p *packed) all(yield func(*Change) bool) {
	m := scratches.Get().(*scratch)
	defer scratches.Put(m)
	c, from := &m.change, &m.from
	for _, block := range p.blocks {
		for u := unpacker(block); len(u) > 0; {
			c.Topic, c.Cause, c.Chosen, c.Rule = p.words[u.number()], p.words[u.number()], p.words[u.number()], p.words[u.number()]
			c.Partition, c.Order, c.Replicas = u.number(), int(u.number()), u.ids(c.Replicas)
			u.state(&c.To)
			c.Unclean, c.From = u.number() == 1, nil
			if u.number() == 1 {
				c.From = from
				u.state(c.From)
			}
			if !yield(c) {
				return
			}
		}
	}
}

type unpacker []byte

func (u *unpacker) number() int32 {
	n, size := binary.Varint(*u)
	*u = (*u)[size:]
	return int32(n)
}

func (u *unpacker) ids(reuse []kafka.BrokerID) []kafka.BrokerID {
	ids := reuse[:0]
	for range u.number() {
		ids = append(ids, kafka.BrokerID(u.number()))
	}
	return ids
}

func (u *unpacker) state(s *State) {
	*s = State{kafka.BrokerID(u.number()), u.number(), u.ids(s.ISR), u.number()}
}
