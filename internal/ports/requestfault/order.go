package requestfault

import (
	"maps"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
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

// keepOrder notes the gaps that the faults of a request leave. It returns the
// errors of the other batches that would overtake a failed one.
func (s *Set) keepOrder(req *kmsg.ProduceRequest, by rules) map[Part]kafka.ErrorCode {
	now, behind := time.Now(), map[Part]kafka.ErrorCode{}
	maps.DeleteFunc(s.gaps, func(_ stream, g gap) bool { return now.After(g.until) })
	for _, b := range numberedBatches(req) {
		g, open := s.gaps[b.stream]
		part := Part{Topic: b.Topic, Partition: b.Partition}
		var f *fault // the one that refuses the batch
		if i := by.indexOf(part); i >= 0 && by[i].Op == OpFail && !by[i].applied() {
			f = by[i].fault
		}
		switch {
		case open && g.precedes(b.sequence):
			if f == nil {
				behind[part] = g.code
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
