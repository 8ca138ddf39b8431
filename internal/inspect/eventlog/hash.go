package eventlog

import (
	"encoding/binary"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checksum is built from words. Encoding a failover's requests for a standard hash takes several times as long.
// Each step is a bijection, so a change of one word always shows. It detects accidents, not forgery.
type checksum uint64

func (c checksum) word(v uint64) checksum {
	c = (c ^ checksum(v)) * 0x9e3779b97f4a7c15
	return c ^ c>>32
}

func (c checksum) pair(a, b int32) checksum { return c.word(uint64(a)<<32 | uint64(uint32(b))) }

func (c checksum) text(s string) checksum {
	for c = c.word(uint64(len(s))); len(s) > 0; {
		var chunk [8]byte
		s = s[copy(chunk[:], s):]
		c = c.word(binary.LittleEndian.Uint64(chunk[:]))
	}
	return c
}

// brokers adds the members of a list, each with a number that tells the lists apart.
func (c checksum) brokers(list int32, ids []kafka.BrokerID) checksum {
	for _, id := range ids {
		c = c.pair(list, int32(id))
	}
	return c
}

func (c checksum) states(ps []*control.PartitionState) checksum {
	c = c.word(uint64(len(ps)))
	for i, p := range ps {
		if i == 0 || p.Topic != ps[i-1].Topic || p.TopicID != ps[i-1].TopicID {
			c = c.text(p.Topic).text(string(p.TopicID[:]))
		}
		c = c.pair(p.Partition, int32(p.Leader)).pair(p.LeaderEpoch, p.ZKVersion).pair(p.ControllerEpoch, int32(p.Recovery)<<1|int32(bit(p.IsNew)))
		c = c.brokers(-1, p.ISR).brokers(-2, p.Replicas).brokers(-3, p.Adding).brokers(-4, p.Removing).brokers(-5, p.Offline)
	}
	return c
}

// full changes c only for a full request, so that existing records keep their checksums.
func (c checksum) full(is bool) checksum {
	if is {
		return c.word(1)
	}
	return c
}

// metadata leaves out the brokers' epochs and features, which are not sent.
func (c checksum) metadata(m *control.Metadata) checksum {
	c = c.states(m.Partitions).full(m.Full)
	for _, b := range m.LiveBrokers {
		c = c.pair(int32(b.ID), int32(bit(b.HasRack))).text(b.Rack).word(uint64(len(b.Endpoints)))
		for _, e := range b.Endpoints {
			c = c.pair(int32(e.Protocol), e.Port).text(e.Listener).text(e.Host)
		}
	}
	return c
}

// hasher computes checksums over all fields of requests.
type hasher struct {
	body    *control.Metadata // the last one; all brokers share it
	bodySum checksum
}

func (h *hasher) request(r control.Request) string {
	c := checksum(1).word(uint64(r.Kind()))
	var header control.Header
	switch r := r.(type) {
	case *control.LeaderAndISRRequest:
		header, c = r.Header, c.states(r.Partitions).full(r.Full)
		for _, l := range r.LiveLeaders {
			c = c.pair(int32(l.ID), l.Port).text(l.Host)
		}
	case *control.UpdateMetadataRequest:
		if r.Metadata != h.body {
			h.body, h.bodySum = r.Metadata, c.metadata(r.Metadata)
		}
		header, c = r.Header, h.bodySum
	case *control.StopReplicaRequest:
		header = r.Header
		for _, p := range r.Partitions {
			c = c.text(p.Topic).pair(p.Partition, p.LeaderEpoch).word(uint64(bit(p.Delete)))
		}
	}
	c = c.pair(int32(header.ControllerID), header.ControllerEpoch).word(uint64(header.BrokerEpoch)).word(uint64(bit(header.KRaft)))
	return fmt.Sprintf("%016x", uint64(c))
}
