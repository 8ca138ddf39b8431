package eventlog

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/klauspost/compress/s2"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var errMalformed = errors.New("malformed data")

// Packed rows may unpack to unpackAllowance plus maxPackRatio times their size.
const (
	unpackAllowance = 16 << 20
	maxPackRatio    = 100
)

// unpack appends the packed rows to their lists.
func (e *Event) unpack() error {
	if len(e.Packed) == 0 {
		return nil
	}
	size, limit := int64(0), int64(unpackAllowance)
	for _, block := range e.Packed {
		n, err := s2.DecodedLen(block)
		if err != nil || n > blockSize {
			return errMalformed
		}
		size, limit = size+int64(n), min(limit+maxPackRatio*int64(len(block)), maxEvent)
	}
	if size > limit {
		return fmt.Errorf("they unpack to more than %d MiB", limit>>20)
	}
	d := decoder{rest: make([]byte, 0, size)}
	scratch := make([]byte, blockSize)
	for _, block := range e.Packed {
		plain, err := s2.Decode(scratch, block)
		if err != nil {
			return err
		}
		d.rest = append(d.rest, plain...)
	}
	e.Packed, e.OmittedReads, e.OmittedWrites = nil, 0, 0
	for len(d.rest) > 0 {
		switch d.below(packedKinds) {
		case packedRead:
			e.Reads = append(e.Reads, d.read())
		case packedWrite:
			e.Writes = append(e.Writes, d.write())
		case packedDecision:
			e.Decisions = append(e.Decisions, record.Decision{Unclean: d.int() != 0, Cause: d.text(), Rule: d.text(), Topic: d.text(),
				Partition: d.int32(), Replicas: d.brokers(), Before: d.leadership(), After: d.leadership(), Chosen: d.text()})
		case packedInput:
			e.Inputs = append(e.Inputs, d.data())
		}
	}
	return d.err
}

// decoder reads what an encoder wrote. After an error it returns zero values.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) require(ok bool) bool {
	if !ok {
		d.rest, d.err = nil, errMalformed
	}
	return ok
}

func (d *decoder) int() int64 {
	v, n := binary.Varint(d.rest)
	if d.require(n > 0) {
		d.rest = d.rest[n:]
	}
	return v
}

func (d *decoder) int32() int32 { return int32(d.int()) }

func (d *decoder) below(limit int) int {
	if v := d.int(); d.require(v >= 0 && v < int64(limit)) {
		return int(v)
	}
	return 0
}

func (d *decoder) data() (b []byte) {
	if n := d.int(); n != -1 && d.require(n >= 0 && n <= int64(len(d.rest))) {
		b, d.rest = d.rest[:n], d.rest[n:]
	}
	return b
}

func (d *decoder) text() string { return string(d.data()) }

func (d *decoder) code() zkpaths.Code { return zkpaths.Code(d.below(int(unknown) + 1)) }

func (d *decoder) brokers() (ids []kafka.BrokerID) {
	for range d.below(len(d.rest)) {
		ids = append(ids, kafka.BrokerID(d.int()))
	}
	return ids
}

func (d *decoder) leadership() (l kafka.Leadership) {
	l.Leader, l.LeaderEpoch, l.Recovery = kafka.BrokerID(d.int()), d.int32(), kafka.LeaderRecoveryState(d.int())
	l.ZKVersion, l.ControllerEpoch, l.ISR = d.int32(), d.int32(), d.brokers()
	return l
}

func (d *decoder) read() record.RecordedRead {
	r := zkpaths.Read{Op: zkpaths.ReadOp(d.below(len(readNames))), Watch: d.int() != 0}
	n := zkpaths.Node{Code: d.code()}
	r.Path, n.Data = d.text(), d.data()
	n.Stat = zkpaths.Stat{Version: d.int32(), Czxid: d.int(), Mzxid: d.int(), Mtime: d.int(), EphemeralOwner: d.int(), NumChildren: d.int32()}
	for range d.below(len(d.rest)) {
		n.Children = append(n.Children, d.text())
	}
	n.Err = textError(d.text())
	return readRow(r, n)
}

func (d *decoder) write() record.RecordedWrite {
	w := zkpaths.Write{Op: zkpaths.WriteOp(d.below(len(writeNames)))}
	o := zkpaths.Outcome{Code: d.code()}
	w.Path, w.Data, w.Version = d.text(), d.data(), d.int32()
	o.Version, o.Path, o.Err = d.int32(), d.text(), textError(d.text())
	return writeRow(w, o)
}
