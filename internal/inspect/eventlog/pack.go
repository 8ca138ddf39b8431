package eventlog

import (
	"bytes"
	"encoding/binary"
	"strings"

	"github.com/klauspost/compress/s2"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// encoder appends varints, and strings and lists preceded by their length.
type encoder struct{ buf []byte }

func (e *encoder) ints(values ...int64) {
	b := e.buf
	for _, v := range values {
		b = binary.AppendVarint(b, v)
	}
	e.buf = b
}

func (e *encoder) text(s string) { e.buf = append(binary.AppendVarint(e.buf, int64(len(s))), s...) }

// data gives nil the length -1.
func (e *encoder) data(b []byte) {
	e.buf = append(binary.AppendVarint(e.buf, int64(len(b))-bit(b == nil)), b...)
}

func (e *encoder) brokers(ids []kafka.BrokerID) {
	b := binary.AppendVarint(e.buf, int64(len(ids)))
	for _, id := range ids {
		b = binary.AppendVarint(b, int64(id))
	}
	e.buf = b
}

func (e *encoder) leadership(l *kafka.Leadership) {
	e.ints(int64(l.Leader), int64(l.LeaderEpoch), int64(l.Recovery), int64(l.ZKVersion), int64(l.ControllerEpoch))
	e.brokers(l.ISR)
}

func bit(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// Each packed row begins with its kind.
const (
	packedRead = iota
	packedWrite
	packedDecision
	packedInput
	packedKinds
)

const blockSize = 64 << 10

// packer stores the rows that are too many or too large for JSON. They form one stream of bytes, which is cut into
// blocks of at most blockSize, each compressed with S2.
type packer struct {
	encoder
	scratch []byte
	blocks  [][]byte
}

func (p *packer) read(r *zkpaths.Read, n *zkpaths.Node) {
	s := n.Stat
	if isPartitionState(r.Path) {
		s = zkpaths.Stat{Version: s.Version} // handlers use nothing else, and the rest does not compress
	}
	p.ints(packedRead, int64(r.Op), bit(r.Watch), int64(n.Code))
	p.text(r.Path)
	p.data(n.Data)
	p.ints(int64(s.Version), s.Czxid, s.Mzxid, s.Mtime, s.EphemeralOwner, int64(s.NumChildren), int64(len(n.Children)))
	for _, name := range n.Children {
		p.text(name)
	}
	p.text(errorText(n.Err))
	p.compress(blockSize)
}

// isPartitionState is a cheap test for /brokers/topics/T/partitions/N/state.
func isPartitionState(path string) bool {
	return strings.HasSuffix(path, "/state") && strings.Count(path, "/") == 6
}

func (p *packer) write(w *zkpaths.Write, o *zkpaths.Outcome) {
	p.ints(packedWrite, int64(w.Op), int64(o.Code))
	p.text(w.Path)
	p.data(w.Data)
	p.ints(int64(w.Version), int64(o.Version))
	p.text(o.Path)
	p.text(errorText(o.Err))
	p.compress(blockSize)
}

func (p *packer) decision(d *record.Decision) {
	p.ints(packedDecision, bit(d.Unclean))
	p.text(d.Cause)
	p.text(d.Rule)
	p.text(d.Topic)
	p.ints(int64(d.Partition))
	p.brokers(d.Replicas)
	p.leadership(&d.Before)
	p.leadership(&d.After)
	p.text(d.Chosen)
	p.compress(blockSize)
}

func (p *packer) input(data []byte) {
	p.ints(packedInput)
	p.data(data)
}

// compress makes blocks while the buffer holds at least n bytes.
func (p *packer) compress(n int) {
	if len(p.buf) < n {
		return
	}
	rest := p.buf
	for len(rest) >= n {
		block := rest[:min(len(rest), blockSize)]
		//lint:ignore SA1019 stored event logs have this format
		p.scratch = s2.Encode(p.scratch[:cap(p.scratch)], block)
		p.blocks, rest = append(p.blocks, bytes.Clone(p.scratch)), rest[len(block):]
	}
	p.buf = append(p.buf[:0], rest...)
}

// take returns all blocks and empties the packer.
func (p *packer) take() (blocks [][]byte) {
	p.compress(1)
	blocks, p.blocks = p.blocks, nil
	return blocks
}
