package roundtrips

import (
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// witness is a broker that never fails. Checks read its metadata cache.
const witness kafka.BrokerID = 1

// brokers implements controller.Channels. It holds the responses until the test takes them.
type brokers struct {
	sent func(what string)

	mu        sync.Mutex
	responses []events.Event
	diskless  kafka.BrokerID // reports a storage error for every replica; 0 is none
	silent    kafka.BrokerID // does not respond to UpdateMetadata; 0 is none
	deaf      kafka.BrokerID // gets no StopReplica; 0 is none
	metadata  map[kafka.TopicPartition]*control.PartitionState
	live      []kafka.Broker
	epoch     int32                  // of the controller that sent the metadata
	assigned  map[kafka.BrokerID]int // partitions in LeaderAndIsr since the broker was added
	deleted   int                    // replicas
}

func (b *brokers) Add(broker kafka.Broker) { b.Remove(broker.ID) }

func (b *brokers) Remove(id kafka.BrokerID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.assigned, id)
}

func (b *brokers) Clear() {}

func (b *brokers) Send(id kafka.BrokerID, request control.Request) {
	b.sent(request.Kind().String())
	b.mu.Lock()
	defer b.mu.Unlock()
	codes := map[kafka.TopicPartition]kafka.ErrorCode{}
	switch r := request.(type) {
	case *control.LeaderAndISRRequest:
		b.assigned[id] += len(r.Partitions)
		if id == b.diskless {
			for _, p := range r.Partitions {
				codes[p.TopicPartition] = kafka.KafkaStorageError
			}
		}
		b.responses = append(b.responses, events.LeaderAndISRResponse{Broker: id, Errors: codes, Request: r})
	case *control.UpdateMetadataRequest:
		if id == witness {
			b.cache(r)
		}
		if id != b.silent {
			b.responses = append(b.responses, events.UpdateMetadataResponse{Broker: id, Request: r})
		}
	case *control.StopReplicaRequest:
		for _, p := range r.Partitions {
			if p.Delete && id != b.deaf {
				codes[p.TopicPartition] = kafka.NoError
				b.deleted++
			}
		}
		if len(codes) > 0 { // as in package dispatch, only a deletion's response is an event
			b.responses = append(b.responses, events.StopReplicaResponse{Broker: id, Errors: codes, Request: r})
		}
	}
}

func (b *brokers) cache(r *control.UpdateMetadataRequest) {
	b.live, b.epoch = r.LiveBrokers, r.ControllerEpoch
	for _, p := range r.Partitions {
		b.metadata[p.TopicPartition] = p
		if p.Leader == kafka.LeaderDuringDelete {
			delete(b.metadata, p.TopicPartition)
		}
	}
}

func (b *brokers) takeResponses() []events.Event {
	b.mu.Lock()
	defer b.mu.Unlock()
	responses := b.responses
	b.responses = nil
	return responses
}
