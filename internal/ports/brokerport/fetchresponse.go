package brokerport

import (
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// fetchResponse is a kmsg.Response for Fetch versions 0 to 17. It has its own encoder because
// kmsg's copies all records.
type fetchResponse struct {
	version   int16
	err       kafka.ErrorCode
	session   int32
	throttle  int32 // ms
	rows      []fetchedRow
	committed bool // include the list of aborted transactions
	leaders   map[*cachedRow]leaderHint
	brokers   []hintedBroker
	build     func(*fetchResponse) // if set, fills in the rest during encoding
}

var _ wire.Scattered = (*fetchResponse)(nil)

func (r *fetchResponse) Key() int16 { return int16(kmsg.Fetch) }

func (r *fetchResponse) MaxVersion() int16 { return 17 }

func (r *fetchResponse) SetVersion(v int16) { r.version = v }

func (r *fetchResponse) GetVersion() int16 { return r.version }

func (r *fetchResponse) IsFlexible() bool { return r.version >= 12 }

func (r *fetchResponse) RequestKind() kmsg.Request { return &kmsg.FetchRequest{Version: r.version} }

func (r *fetchResponse) ReadFrom([]byte) error {
	return errors.New("fetchResponse cannot be decoded")
}

// AppendTo encodes the response with all records copied.
func (r *fetchResponse) AppendTo(dst []byte) []byte {
	own, inserts := r.AppendScattered(nil)
	from := 0
	for _, in := range inserts {
		dst = append(dst, own[from:in.At]...)
		for _, b := range in.Bytes {
			dst = append(dst, b...)
		}
		from = in.At
	}
	return append(dst, own[from:]...)
}

// AppendScattered implements wire.Scattered.
func (r *fetchResponse) AppendScattered(dst []byte) ([]byte, []wire.Insert) {
	if r.build != nil {
		r.build(r)
		r.build = nil
	}
	flexible := r.IsFlexible()
	if r.version >= 1 {
		dst = kbin.AppendInt32(dst, r.throttle)
	}
	if r.version >= 7 {
		dst = kbin.AppendInt16(dst, int16(r.err))
		dst = kbin.AppendInt32(dst, r.session)
	}
	var inserts []wire.Insert
	groups := r.groups()
	dst = appendLen(dst, len(groups), flexible)
	for _, g := range groups {
		if r.version >= 13 {
			dst = append(dst, g[0].row.id[:]...)
		} else {
			dst = appendString(dst, g[0].row.topic, flexible)
		}
		dst = appendLen(dst, len(g), flexible)
		for i := range g {
			dst, inserts = r.appendRow(dst, inserts, &g[i])
		}
		if flexible {
			dst = append(dst, 0)
		}
	}
	if flexible {
		dst = r.appendBrokers(dst)
	}
	return dst, inserts
}

// groups splits the rows into runs of one topic. In a session, a topic may have several runs.
func (r *fetchResponse) groups() [][]fetchedRow {
	var groups [][]fetchedRow
	for i := 0; i < len(r.rows); {
		n := i + 1
		for n < len(r.rows) && r.rows[n].row.id == r.rows[i].row.id && r.rows[n].row.topic == r.rows[i].row.topic {
			n++
		}
		groups = append(groups, r.rows[i:n])
		i = n
	}
	return groups
}

func (r *fetchResponse) appendRow(dst []byte, inserts []wire.Insert, a *fetchedRow) ([]byte, []wire.Insert) {
	flexible := r.IsFlexible()
	res := &a.result
	dst = kbin.AppendInt32(dst, a.row.partition)
	dst = kbin.AppendInt16(dst, int16(res.Error))
	dst = kbin.AppendInt64(dst, res.HighWatermark)
	if r.version >= 4 {
		dst = kbin.AppendInt64(dst, res.LastStableOffset)
	}
	if r.version >= 5 {
		dst = kbin.AppendInt64(dst, res.LogStartOffset)
	}
	switch {
	case r.version < 4: // no transactions
	case r.committed && res.Error == kafka.NoError:
		dst = appendLen(dst, len(res.Aborted), flexible)
		for _, t := range res.Aborted {
			dst = kbin.AppendInt64(dst, t.ProducerID)
			dst = kbin.AppendInt64(dst, t.FirstOffset)
			if flexible {
				dst = append(dst, 0)
			}
		}
	default:
		dst = appendLen(dst, -1, flexible) // no list of aborted transactions
	}
	if res.Redirected {
		dst = kbin.AppendInt32(dst, int32(res.ReadReplica))
	} else if r.version >= 11 {
		dst = kbin.AppendInt32(dst, -1) // no preferred read replica
	}
	size := 0
	for _, b := range res.Records {
		size += len(b)
	}
	dst = appendLen(dst, size, flexible)
	if size > 0 {
		inserts = append(inserts, wire.Insert{At: len(dst), Bytes: res.Records})
	}
	if flexible {
		dst = r.appendRowTags(dst, a)
	}
	return dst, inserts
}

// appendRowTags appends the diverging epoch (tag 0) and the current leader (tag 1).
func (r *fetchResponse) appendRowTags(dst []byte, a *fetchedRow) []byte {
	leader, hinted := r.leaders[a.row]
	n := byte(0)
	if a.result.Diverging {
		n++
	}
	if hinted {
		n++
	}
	dst = append(dst, n)
	if a.result.Diverging {
		dst = append(dst, 0, 4+8+1)
		dst = kbin.AppendInt32(dst, a.result.DivergingEpoch)
		dst = kbin.AppendInt64(dst, a.result.DivergingEnd)
		dst = append(dst, 0)
	}
	if hinted {
		dst = append(dst, 1, 4+4+1)
		dst = kbin.AppendInt32(dst, leader.id)
		dst = kbin.AppendInt32(dst, leader.epoch)
		dst = append(dst, 0)
	}
	return dst
}

// appendBrokers ends the body with the leaders' addresses (tag 0).
func (r *fetchResponse) appendBrokers(dst []byte) []byte {
	if len(r.brokers) == 0 {
		return append(dst, 0)
	}
	list := appendLen(nil, len(r.brokers), true)
	for _, b := range r.brokers {
		list = kbin.AppendInt32(list, b.id)
		list = appendString(list, b.host, true)
		list = kbin.AppendInt32(list, b.port)
		list = kbin.AppendCompactNullableString(list, b.rack)
		list = append(list, 0)
	}
	dst = append(dst, 1, 0)
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	return append(dst, list...)
}

// appendLen writes the length of an array or of bytes; -1 is null.
func appendLen(dst []byte, n int, flexible bool) []byte {
	if flexible {
		return binary.AppendUvarint(dst, uint64(n+1))
	}
	return kbin.AppendInt32(dst, int32(n))
}

func appendString(dst []byte, s string, flexible bool) []byte {
	if flexible {
		return kbin.AppendCompactString(dst, s)
	}
	return kbin.AppendString(dst, s)
}
