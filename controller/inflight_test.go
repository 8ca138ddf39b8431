package controller_test

import (
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Three brokers answer the deletion of their replicas in every order and with every result. The
// topic stays until the last has succeeded. As in Kafka, one broker's restart retries all failures.
func TestDeletesInFlightEndInAnyOrder(t *testing.T) {
	for path := range choices.All() {
		s := newSimulated(t, controller.Options{})
		s.HoldDeletes = true
		s.create(zkpaths.DeleteTopicPath("gone"), nil)
		s.must(s.Stabilize())
		held := s.Held
		if len(held) != 3 {
			t.Fatalf("%d deletions are in flight, want 3", len(held))
		}
		s.Held, s.HoldDeletes = nil, false
		var failed []kafka.BrokerID
		var history []string
		check := func() {
			s.must(s.Stabilize())
			if got := s.deleted(); got != (len(held)+len(failed) == 0) {
				t.Fatalf("after %q: deleted=%t", history, got)
			}
		}
		for len(held) > 0 {
			a := choices.Take(path, &held)
			code := []kafka.ErrorCode{kafka.NoError, kafka.KafkaStorageError}[path.Pick(2)]
			if code != kafka.NoError {
				failed = append(failed, a.From)
			}
			a.Response.Errors = map[kafka.TopicPartition]kafka.ErrorCode{{Topic: "gone"}: code}
			history = append(history, fmt.Sprintf("%d answers %s", a.From, code.String()))
			s.Answer(a)
			check()
		}
		if len(failed) > 0 {
			id := failed[path.Pick(len(failed))]
			failed = nil
			history = append(history, fmt.Sprintf("%d restarts", id))
			s.must(s.Bounce(id))
			check()
		}
		s.wantRest()
	}
}
