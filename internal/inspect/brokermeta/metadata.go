package brokermeta

import (
	"slices"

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
	r := fields{src: src, version: w.Version, flexible: w.IsFlexible()}
	w.view = View{TopicIDs: map[string]kafka.TopicID{}, Partitions: map[kafka.TopicPartition]*PartitionView{}}
	r.skipSince(3, 4) // throttle time
	for range r.count() {
		r.take(4)
		r.text()
		r.take(4)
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
	for n := r.count(); n > 0 && !r.short; n-- {
		listed[w.readTopic(&r)] = true
	}
	for i := range w.zk.Topics {
		if t := &w.zk.Topics[i]; !listed[t] && inUse(t) && slices.ContainsFunc(t.Partitions, hasState) {
			w.view.Missing = append(w.view.Missing, t.Name)
		}
	}
	return r.err()
}

// readTopic returns the topic's znodes, or nil if it has none.
func (w *walkedMetadata) readTopic(r *fields) *zkmeta.Topic {
	r.take(2) // error code
	name := string(r.text())
	t := w.zk.Topic(name)
	if t == nil {
		w.view.Extra = append(w.view.Extra, name)
	}
	compared := t != nil && inUse(t)
	if r.version >= 10 {
		var id kafka.TopicID
		if copy(id[:], r.take(len(id))); compared && !id.IsZero() && id != t.Payload.ID {
			w.view.TopicIDs[name] = id
		}
	}
	r.skipSince(1, 1) // whether it is internal
	var listed []bool
	if compared {
		listed = make([]bool, len(t.Partitions))
	}
	var replicas, isr [8]kafka.BrokerID // enough for most, and on the stack
	p := PartitionView{LeaderEpoch: -1}
	for n := r.count(); n > 0 && !r.short; n-- {
		r.take(2) // error code
		number := r.int32()
		p.Leader = kafka.BrokerID(r.int32())
		if r.version >= 7 {
			p.LeaderEpoch = r.int32()
		}
		p.Replicas, p.ISR = r.brokers(replicas[:0]), r.brokers(isr[:0])
		if r.version >= 5 {
			r.take(4 * r.count()) // offline replicas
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
			w.view.Partitions[kafka.TopicPartition{Topic: t.Name, Partition: number}] = &PartitionView{p.Leader, p.LeaderEpoch, append([]kafka.BrokerID(nil), p.Replicas...), append([]kafka.BrokerID(nil), p.ISR...)}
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
	return p.State.Status == zkmeta.Present && v.Leader == state.Leader && v.LeaderEpoch <= state.LeaderEpoch && SameBrokers(v.Replicas, p.Replicas) && SameBrokers(v.ISR, state.ISR)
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
