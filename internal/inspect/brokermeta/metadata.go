package brokermeta

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// metadataWalk is a Metadata request for all topics whose response is compared with the znodes as it
// is read. To decode it would cost several allocations for each partition and broker.
type metadataWalk struct {
	*kmsg.MetadataRequest
	zk *zkmeta.Cluster
}

// walkedMetadata is the response to a metadataWalk.
type walkedMetadata struct {
	*kmsg.MetadataResponse
	zk   *zkmeta.Cluster
	view View
}

func (w metadataWalk) ResponseKind() kmsg.Response {
	return &walkedMetadata{MetadataResponse: w.MetadataRequest.ResponseKind().(*kmsg.MetadataResponse), zk: w.zk}
}

// ReadFrom reads versions 0 to 13, up to the end of the topics.
func (w *walkedMetadata) ReadFrom(src []byte) error {
	r := fields{kbin.Reader{Src: src}, w.Version, w.IsFlexible()}
	w.view = View{TopicIDs: map[string]kafka.TopicID{}, Partitions: map[kafka.TopicPartition]*PartitionView{}}
	r.skipSince(3, 4) // throttle time
	for range r.count() {
		r.Int32()
		r.text()
		r.Int32()
		if r.version >= 1 {
			r.text() // rack
		}
		r.tags()
	}
	if r.version >= 2 {
		r.text() // cluster id
	}
	r.skipSince(1, 4) // controller
	listed := make(map[*zkmeta.Topic]bool, len(w.zk.Topics))
	for n := r.count(); n > 0 && r.Ok(); n-- {
		listed[w.readTopic(&r)] = true
	}
	for i := range w.zk.Topics {
		if t := &w.zk.Topics[i]; !listed[t] && inUse(t) && slices.ContainsFunc(t.Partitions, hasState) {
			w.view.Missing = append(w.view.Missing, t.Name)
		}
	}
	return r.Complete()
}

// readTopic returns the topic's znodes, or nil if it has none.
func (w *walkedMetadata) readTopic(r *fields) *zkmeta.Topic {
	r.Int16()
	name := string(r.text())
	t := w.zk.Topic(name)
	if t == nil {
		w.view.Extra = append(w.view.Extra, name)
	}
	compared := t != nil && inUse(t)
	if r.version >= 10 {
		if id := kafka.TopicID(r.Uuid()); compared && !id.IsZero() && id != t.Payload.ID {
			w.view.TopicIDs[name] = id
		}
	}
	r.skipSince(1, 1) // whether it is internal
	var listed []bool
	if compared {
		listed = make([]bool, len(t.Partitions))
	}
	p := PartitionView{LeaderEpoch: -1}
	for n := r.count(); n > 0 && r.Ok(); n-- {
		r.Int16()
		number := r.Int32()
		p.Leader = kafka.BrokerID(r.Int32())
		if r.version >= 7 {
			p.LeaderEpoch = r.Int32()
		}
		p.Replicas, p.ISR = r.brokers(p.Replicas), r.brokers(p.ISR)
		if r.version >= 5 {
			r.Span(4 * r.count()) // offline replicas
		}
		r.tags()
		if !compared {
			continue
		}
		i := position(t, number)
		if i >= 0 {
			listed[i] = true
		}
		if i < 0 || !p.matches(&t.Partitions[i]) {
			w.view.Partitions[kafka.TopicPartition{Topic: t.Name, Partition: number}] = &PartitionView{p.Leader, p.LeaderEpoch, slices.Clone(p.Replicas), slices.Clone(p.ISR)}
		}
	}
	for i, ok := range listed {
		if !ok && hasState(t.Partitions[i]) {
			w.view.Partitions[kafka.TopicPartition{Topic: t.Name, Partition: t.Partitions[i].Partition}] = nil
		}
	}
	r.skipSince(8, 4) // authorized operations
	r.tags()
	return t
}

// matches accepts an older leader epoch. Kafka's controller raises the epoch for a reassignment and tells
// the replicas, but leaves the old one in the metadata.
func (v *PartitionView) matches(p *zkmeta.Partition) bool {
	state := &p.State.Payload
	return hasState(*p) && v.Leader == state.Leader && v.LeaderEpoch <= state.LeaderEpoch && SameBrokers(v.Replicas, p.Replicas) && SameBrokers(v.ISR, state.ISR)
}

// SameBrokers ignores the order, which old releases do not keep.
func SameBrokers(a, b []kafka.BrokerID) bool {
	return slices.Equal(a, b) || len(kafka.Without(a, b))+len(kafka.Without(b, a)) == 0
}

// inUse reports whether the brokers should know a topic as its znodes describe it.
func inUse(t *zkmeta.Topic) bool { return t.Status == zkmeta.Present && !t.Deleting }

func hasState(p zkmeta.Partition) bool { return p.State.Status == zkmeta.Present }

// position returns the index of a partition in t.Partitions, or -1.
func position(t *zkmeta.Topic, number int32) int {
	if number >= 0 && int(number) < len(t.Partitions) && t.Partitions[number].Partition == number { // gaps are rare
		return int(number)
	}
	return slices.IndexFunc(t.Partitions, func(p zkmeta.Partition) bool { return p.Partition == number })
}

// fields reads a response of either encoding.
type fields struct {
	kbin.Reader
	version  int16
	flexible bool
}

func (r *fields) count() int {
	if r.flexible {
		return max(0, int(r.CompactArrayLen()))
	}
	return max(0, int(r.ArrayLen()))
}

func (r *fields) text() []byte {
	if r.flexible {
		return r.Span(max(0, int(r.Uvarint())-1))
	}
	return r.Span(max(0, int(r.Int16())))
}

// brokers reads a list of ids into the memory of buffer.
func (r *fields) brokers(buffer []kafka.BrokerID) []kafka.BrokerID {
	buffer = buffer[:0]
	for range r.count() {
		buffer = append(buffer, kafka.BrokerID(r.Int32()))
	}
	return buffer
}

func (r *fields) skipSince(version int16, size int) {
	if r.version >= version {
		r.Span(size)
	}
}

func (r *fields) tags() {
	if !r.flexible {
		return
	}
	for n := r.Uvarint(); n > 0 && r.Ok(); n-- {
		r.Uvarint()
		r.Span(int(r.Uvarint()))
	}
}
