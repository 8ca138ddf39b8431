package dispatch

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// answerFaults are the ways in which the answer to a request that was applied does not arrive in time.
var answerFaults = map[string]func(*wire.Request){
	"lost": (*wire.Request).Hangup,
	"late": func(r *wire.Request) { time.AfterFunc(40*time.Second, func() { r.ReplyControl(success(r.Control)) }) },
}

// A broker answers STALE_CONTROLLER_EPOCH for every leader epoch that it knows. For a new replica
// that is a refusal only if the broker has not seen this very request before.
func TestRepeatedLeaderAndISRIsNoRefusal(t *testing.T) {
	for name, fault := range answerFaults {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				known, other := state("a", 0, 1, 0), state("b", 0, 1, 0)
				known.IsNew, other.IsNew = true, true
				var requests atomic.Int32
				d, b, q, _ := limitedBroker(t, testSizes.max, func(_ context.Context, r *wire.Request) {
					if requests.Add(1) == 1 {
						fault(r)
						return
					}
					r.ReplyControl(control.Response{Errors: map[kafka.TopicPartition]kafka.ErrorCode{
						known.TopicPartition: kafka.StaleControllerEpoch, other.TopicPartition: kafka.KafkaStorageError}})
				})
				for i, want := range []kafka.ErrorCode{kafka.NoError, kafka.StaleControllerEpoch} { // only the first is repeated
					d.Send(1, lisr(b, known, other))
					time.Sleep(time.Minute)
					got := q.take(t).(events.LeaderAndISRResponse).Errors
					if got[known.TopicPartition] != want || got[other.TopicPartition] != kafka.KafkaStorageError {
						t.Errorf("request %d: %v, want %s and KAFKA_STORAGE_ERROR", i+1, got, want)
					}
				}
			})
		})
	}
}

// The controller ends a deletion when brokers have confirmed it, so each topic of a divided
// UpdateMetadata must be confirmed once, and only after the broker has applied it.
func TestEachPieceIsConfirmedOnce(t *testing.T) {
	ps := topicsOf(slices.Repeat([]int{7}, 30)...)
	for _, p := range ps {
		p.Leader = kafka.LeaderDuringDelete
	}
	pieces := len(divide(&control.Metadata{Partitions: ps}, wire.MaxUpdateMetadata, testSizes.max))
	if pieces < 3 {
		t.Fatalf("only %d pieces", pieces)
	}
	for name, fault := range answerFaults {
		for unlucky := 1; unlucky <= pieces; unlucky++ {
			synctest.Test(t, func(t *testing.T) {
				var applied sync.Map
				var requests atomic.Int32
				d, b, q, _ := limitedBroker(t, testSizes.max, func(_ context.Context, r *wire.Request) {
					for _, p := range r.Control.(*control.UpdateMetadataRequest).Partitions {
						applied.Store(p.TopicPartition, true)
					}
					if int(requests.Add(1)) == unlucky {
						fault(r)
						return
					}
					r.ReplyControl(success(r.Control))
				})
				d.Send(1, umr(b, &control.Metadata{Partitions: ps}))
				var confirmed []*control.PartitionState
				for range 2 { // before a timeout, and after it
					for synctest.Wait(); len(q) > 0; {
						for _, p := range q.take(t).(events.UpdateMetadataResponse).Request.Partitions {
							if _, ok := applied.Load(p.TopicPartition); !ok {
								t.Fatalf("answer %d is %s: %s is confirmed before it was sent", unlucky, name, p.TopicPartition)
							}
							confirmed = append(confirmed, p)
						}
					}
					time.Sleep(time.Minute)
				}
				if !slices.Equal(confirmed, ps) {
					t.Errorf("answer %d is %s: %d partitions of %d are confirmed", unlucky, name, len(confirmed), len(ps))
				}
			})
		}
	}
}
