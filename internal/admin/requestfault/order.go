package requestfault

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// A broker accepts any sequence number from a producer that it does not know yet. If only the first
// batch failed, the second would be appended, and the first could never follow. A real cause nearly
// always fails the batches in flight too. So once a fault has failed a batch with a retriable error,
// its producer's later batches for that partition get the same error until it is sent again.

// gapLife ends the wait for a batch that its producer has given up. It is the default of delivery.timeout.ms.
const gapLife = 2 * time.Minute

// stream is the batches that share a series of sequence numbers.
type stream struct {
	kafka.TopicPartition
	producer int64
	epoch    int16
}

type batch struct {
	stream
	sequence int32
}

// gap is the earliest batch of a stream that has failed and has not returned.
type gap struct {
	sequence int32
	code     kafka.ErrorCode
	until    time.Time
}

// precedes reports whether the gap lies before a sequence number. Those wrap around.
func (g gap) precedes(sequence int32) bool {
	distance := (sequence - g.sequence) & math.MaxInt32
	return distance > 0 && distance < math.MaxInt32/2
}

// numberedBatches returns the batches of idempotent producers.
func numberedBatches(req *kmsg.ProduceRequest) (all []batch) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if b, _, err := commitlog.Next(p.Records); err == nil && b.ProducerID() >= 0 {
				all = append(all, batch{stream{kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}, b.ProducerID(), b.ProducerEpoch()}, b.BaseSequence()})
			}
		}
	}
	return all
}

// keepOrder notes the gaps that the faults in by, which are listed by topic, leave. It returns the
// errors of the other batches that would overtake a failed one.
func (s *Set) keepOrder(req *kmsg.ProduceRequest, by map[string]*fault) map[kafka.TopicPartition]kafka.ErrorCode {
	now, behind := time.Now(), map[kafka.TopicPartition]kafka.ErrorCode{}
	maps.DeleteFunc(s.gaps, func(_ stream, g gap) bool { return now.After(g.until) })
	for _, b := range numberedBatches(req) {
		g, open := s.gaps[b.stream]
		switch f := by[b.Topic]; {
		case open && g.precedes(b.sequence):
			if f == nil {
				behind[b.TopicPartition] = g.code
			}
		case f != nil && !f.Overtake && kerr.IsRetriable(kerr.ErrorForCode(int16(f.code))):
			if s.gaps == nil {
				s.gaps = map[stream]gap{}
			}
			s.gaps[b.stream] = gap{b.sequence, f.code, now.Add(gapLife)}
		default:
			delete(s.gaps, b.stream)
		}
	}
	s.noteAny()
	return behind
}

// failBehind takes the partitions in behind out of r, a Produce, and adds their errors to its response.
func failBehind(r *wire.Request, behind map[kafka.TopicPartition]kafka.ErrorCode) {
	req := r.Kafka.(*kmsg.ProduceRequest)
	failed := map[string][]kmsg.ProduceResponseTopicPartition{}
	for i := range req.Topics {
		t := &req.Topics[i]
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p kmsg.ProduceRequestTopicPartition) bool {
			code, found := behind[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}]
			if found {
				row := kmsg.NewProduceResponseTopicPartition()
				row.Partition, row.ErrorCode, row.BaseOffset = p.Partition, int16(code), -1
				failed[t.Topic] = append(failed[t.Topic], row)
			}
			return found
		})
	}
	r.Amend(func(resp kmsg.Response) {
		topics := resp.(*kmsg.ProduceResponse).Topics
		for i := range topics {
			topics[i].Partitions = append(topics[i].Partitions, failed[topics[i].Topic]...)
			delete(failed, topics[i].Topic)
		}
	})
}
