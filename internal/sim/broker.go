package sim

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Broker answers control requests like a real broker (spec/broker.md §9)
// and keeps the resulting state. It stores no records; World.Lagging decides which followers keep
// up.
//
// A broker that a World starts has the rules of the first Kafka release with the World's protocol version. If the World
// has no version, and outside a World, it has those of the newest release.
type Broker struct {
	ID              kafka.BrokerID
	Epoch           int64 // czxid of its registration
	Session         int64
	ControllerEpoch int32
	Hosted          map[kafka.TopicPartition]*Hosted
	Metadata        map[kafka.TopicPartition]*control.PartitionState
	Live            map[kafka.BrokerID]kafka.Broker
	// Offline has the partitions whose log directory failed.
	Offline map[kafka.TopicPartition]bool

	absentFrom map[string]bool // topics during whose deletion this process had no session
	release    release
}

// Hosted is one replica on a broker.
type Hosted struct {
	Leader      kafka.BrokerID
	LeaderEpoch int32
	ISR         []kafka.BrokerID
	ZKVersion   int32
	Replicas    []kafka.BrokerID
	TopicID     kafka.TopicID
	// ControllerEpoch is the epoch of the controller that chose the leader. A leader that writes the
	// state znode itself stores this value (spec/broker.md §5.1, §9.6).
	ControllerEpoch int32
}

// NewBroker returns a broker without replicas or metadata.
func NewBroker(id kafka.BrokerID) *Broker {
	b := &Broker{ID: id, Offline: map[kafka.TopicPartition]bool{}}
	b.Restart()
	return b
}

// Restart clears the broker's in-memory state.
func (b *Broker) Restart() {
	b.ControllerEpoch = 0
	b.Hosted = map[kafka.TopicPartition]*Hosted{}
	b.Metadata = map[kafka.TopicPartition]*control.PartitionState{}
	b.Live = map[kafka.BrokerID]kafka.Broker{}
	b.absentFrom = map[string]bool{}
}

// Receive applies a control request and returns the response.
func (b *Broker) Receive(r control.Request) control.Response {
	var h control.Header
	switch r := r.(type) {
	case *control.LeaderAndISRRequest:
		h = r.Header
	case *control.UpdateMetadataRequest:
		h = r.Header
	case *control.StopReplicaRequest:
		h = r.Header
	}
	resp := control.Response{Kind: r.Kind(), Request: r}
	hasBrokerEpoch := h.BrokerEpoch != kafka.NoBrokerEpoch && !b.release.ignoresBrokerEpoch
	switch {
	case hasBrokerEpoch && h.BrokerEpoch < b.Epoch:
		resp.Error = kafka.StaleBrokerEpoch
	case hasBrokerEpoch && h.BrokerEpoch > b.Epoch && b.release.refusesHigherBrokerEpoch:
		resp.Error = kafka.UnknownServerError
	case h.ControllerEpoch < b.ControllerEpoch:
		resp.Error = kafka.StaleControllerEpoch
	}
	if resp.Error != kafka.NoError {
		if r, ok := r.(*control.LeaderAndISRRequest); ok {
			resp.Errors = map[kafka.TopicPartition]kafka.ErrorCode{}
			for _, p := range r.Partitions {
				resp.Errors[p.TopicPartition] = resp.Error
			}
		}
		return resp
	}
	b.ControllerEpoch = h.ControllerEpoch
	switch r := r.(type) {
	case *control.LeaderAndISRRequest:
		resp.Errors = map[kafka.TopicPartition]kafka.ErrorCode{}
		for _, p := range r.Partitions {
			resp.Errors[p.TopicPartition] = b.leaderAndISR(p)
		}
	case *control.UpdateMetadataRequest:
		b.updateMetadata(r)
	case *control.StopReplicaRequest:
		resp.Errors = map[kafka.TopicPartition]kafka.ErrorCode{}
		for _, p := range r.Partitions {
			resp.Errors[p.TopicPartition] = b.stopReplica(p)
		}
	}
	return resp
}

func (b *Broker) leaderAndISR(p *control.PartitionState) kafka.ErrorCode {
	if b.Offline[p.TopicPartition] && !p.IsNew {
		return kafka.KafkaStorageError
	}
	h := b.Hosted[p.TopicPartition]
	if h == nil {
		h = &Hosted{Leader: kafka.NoLeader, LeaderEpoch: kafka.NoEpoch}
		b.Hosted[p.TopicPartition] = h
	}
	switch {
	case !h.TopicID.IsZero() && !p.TopicID.IsZero() && h.TopicID != p.TopicID:
		return kafka.InconsistentTopicID
	case p.LeaderEpoch < h.LeaderEpoch:
		return kafka.StaleControllerEpoch
	case p.LeaderEpoch == h.LeaderEpoch:
		if h.TopicID.IsZero() && !p.TopicID.IsZero() {
			h.TopicID = p.TopicID
			return kafka.NoError
		}
		if !h.TopicID.IsZero() && p.TopicID.IsZero() && h.Leader != b.ID {
			return kafka.NoError
		}
		return kafka.StaleControllerEpoch
	case !slices.Contains(p.Replicas, b.ID):
		if h.LeaderEpoch == kafka.NoEpoch && h.TopicID.IsZero() { // with an id it has a log, which keeps that id
			delete(b.Hosted, p.TopicPartition)
		}
		return kafka.UnknownTopicOrPartition
	}
	if !p.TopicID.IsZero() {
		h.TopicID = p.TopicID
	}
	if _, alive := b.Live[p.Leader]; p.Leader != b.ID && !alive {
		return kafka.NoError // not followed yet: the same epoch is taken later (spec/broker.md §9.2 step 6)
	}
	if p.ZKVersion < h.ZKVersion && !b.release.takesOlderPartitionEpoch {
		return kafka.NoError // ignored (spec/broker.md §2.6 step 1)
	}
	h.Leader, h.LeaderEpoch, h.ZKVersion = p.Leader, p.LeaderEpoch, p.ZKVersion
	h.ISR, h.Replicas, h.ControllerEpoch = slices.Clone(p.ISR), slices.Clone(p.Replicas), p.ControllerEpoch
	return kafka.NoError
}

func (b *Broker) updateMetadata(r *control.UpdateMetadataRequest) {
	b.Live = map[kafka.BrokerID]kafka.Broker{}
	for _, o := range r.LiveBrokers {
		b.Live[o.ID] = o
	}
	for _, p := range r.Partitions {
		if p.Leader == kafka.LeaderDuringDelete {
			delete(b.Metadata, p.TopicPartition)
		} else {
			b.Metadata[p.TopicPartition] = p
		}
	}
}

func (b *Broker) stopReplica(p control.StopPartition) kafka.ErrorCode {
	h := b.Hosted[p.TopicPartition]
	switch {
	case b.Offline[p.TopicPartition]:
		return kafka.KafkaStorageError
	case h == nil:
		return kafka.NoError
	case b.release.fencesStop(p.LeaderEpoch, h.LeaderEpoch):
		return kafka.FencedLeaderEpoch
	}
	if p.Delete {
		delete(b.Hosted, p.TopicPartition)
	}
	return kafka.NoError
}

// Leads returns the partitions that the broker believes it leads, sorted.
func (b *Broker) Leads() []kafka.TopicPartition {
	var out []kafka.TopicPartition
	for tp, h := range b.Hosted {
		if h.Leader == b.ID && !b.Offline[tp] {
			out = append(out, tp)
		}
	}
	kafka.SortPartitions(out)
	return out
}

// Knows returns the partitions in the broker's metadata cache, sorted.
func (b *Broker) Knows() []kafka.TopicPartition {
	out := slices.Collect(maps.Keys(b.Metadata))
	kafka.SortPartitions(out)
	return out
}
