package replay

import (
	"fmt"
	"hash/crc32"

	"github.com/zkcontroller/zkcontroller/control"
)

// hasher computes checksums over all fields of requests. They detect accidents, not forgery.
type hasher struct {
	encoder
	sum     uint32
	body    *control.Metadata // the last one; all brokers share it
	bodySum uint32
}

func (h *hasher) request(r control.Request) string {
	h.sum = 0
	var header control.Header
	switch r := r.(type) {
	case *control.LeaderAndISRRequest:
		header = r.Header
		h.states(r.Partitions)
		for _, l := range r.LiveLeaders {
			h.ints(int64(l.ID), int64(l.Port))
			h.text(l.Host)
		}
	case *control.UpdateMetadataRequest:
		header = r.Header
		if r.Metadata != h.body {
			h.metadata(r.Metadata)
			h.body, h.bodySum = r.Metadata, h.sum
		}
		h.sum = h.bodySum
	case *control.StopReplicaRequest:
		header = r.Header
		for _, p := range r.Partitions {
			h.text(p.Topic)
			h.ints(int64(p.Partition), int64(p.LeaderEpoch), bit(p.Delete))
			h.flush(hashChunk)
		}
	}
	h.ints(int64(header.ControllerID), int64(header.ControllerEpoch), header.BrokerEpoch, bit(header.KRaft))
	h.flush(0)
	return fmt.Sprintf("%08x", h.sum)
}

// metadata leaves out the brokers' epochs and features, which are not sent.
func (h *hasher) metadata(m *control.Metadata) {
	h.states(m.Partitions)
	for _, b := range m.LiveBrokers {
		h.ints(int64(b.ID), bit(b.HasRack), int64(len(b.Endpoints)))
		h.text(b.Rack)
		for _, e := range b.Endpoints {
			h.ints(int64(e.Protocol), int64(e.Port))
			h.text(e.Listener)
			h.text(e.Host)
		}
	}
	h.flush(0)
}

func (h *hasher) states(ps []*control.PartitionState) {
	h.ints(int64(len(ps)))
	for _, p := range ps {
		h.text(p.Topic)
		h.buf = append(h.buf, p.TopicID[:]...)
		h.ints(int64(p.Partition), bit(p.IsNew))
		h.leadership(&p.Leadership)
		h.brokers(p.Replicas)
		h.brokers(p.Adding)
		h.brokers(p.Removing)
		h.brokers(p.Offline)
		h.flush(hashChunk)
	}
}

const hashChunk = 8 << 10

// flush adds the buffer to the sum if it holds at least n bytes.
func (h *hasher) flush(n int) {
	if len(h.buf) >= n {
		h.sum, h.buf = crc32.Update(h.sum, crc32.IEEETable, h.buf), h.buf[:0]
	}
}
