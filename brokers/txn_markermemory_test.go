package brokers_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// offsetTransactions is a broker with little memory, to which producer 7 commits offsets.
type offsetTransactions struct{ *stepper }

var offsets0 = kafka.TopicPartition{Topic: groups.Topic}

func newOffsetTransactions(t *testing.T) offsetTransactions {
	s := newStepper[brokers.Announce](t, brokers.Options{Version: kafka.V3_9IV0, Logs: &brokers.LogOptions{MemoryBytes: 256 << 10},
		Groups: new(groups.DefaultOptions()), Transactions: brokers.TransactionOptions{NoVerification: true}})
	s.put(zkpaths.TopicConfigPath(groups.Topic), []byte(`{"version":1,"config":{"cleanup.policy":"compact"}}`))
	s.lead(1)
	s.create(offsets0, 1)
	return offsetTransactions{s}
}

func (s offsetTransactions) commit() (code kafka.ErrorCode) {
	req := &kmsg.TxnOffsetCommitRequest{Version: 3, TransactionalID: "id", Group: "g", ProducerID: 7, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1}}}}}
	s.step(brokers.Coordinate{Request: groups.Request{Request: req, Reply: func(r kmsg.Response) {
		code = kafka.ErrorCode(r.(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
	}}})
	return code
}

func (s offsetTransactions) end() {
	s.step(brokers.WriteTxnMarkers{Markers: []brokers.TxnMarker{{Marker: commitlog.Marker{ProducerID: 7, Committed: true}, Partitions: []kafka.TopicPartition{offsets0}}},
		Reply: func(codes [][]kafka.ErrorCode) {
			if codes[0][0] != kafka.NoError {
				s.t.Fatalf("the marker gets %s", codes[0][0])
			}
		}})
}

// untilRefused commits offsets, calls next after each, and returns the first error.
func (s offsetTransactions) untilRefused(next func()) kafka.ErrorCode {
	for range 20_000 {
		if code := s.commit(); code != kafka.NoError {
			return code
		}
		next()
	}
	return kafka.NoError
}

// Markers stay for delete.retention.ms. Clients would retry COORDINATOR_NOT_AVAILABLE all that time.
func TestMarkersThatFillTheMemoryAreAFinalError(t *testing.T) {
	s := newOffsetTransactions(t)
	if code := s.untilRefused(s.end); code != kafka.UnknownServerError {
		t.Errorf("the commit gets %s", code)
	}
	if !slices.ContainsFunc(s.log.AllEntries(), func(e *logrus.Entry) bool {
		return e.Level == logrus.ErrorLevel && strings.Contains(e.Message, "delete.retention.ms") && strings.Contains(e.Message, "zkc.log.memory.bytes")
	}) {
		t.Errorf("the log names neither cause nor remedy: %+v", s.log.LastEntry())
	}
	s.pass(24 * time.Hour)
	if code := s.commit(); code != kafka.NoError {
		t.Errorf("after delete.retention.ms the commit gets %s", code)
	}
}

// An open transaction that fills the memory can end, so it is worth trying again.
func TestAnOpenTransactionThatFillsTheMemoryIsNoFinalError(t *testing.T) {
	s := newOffsetTransactions(t)
	if code := s.untilRefused(func() {}); code != kafka.CoordinatorNotAvailable {
		t.Errorf("the commit gets %s", code)
	}
	s.end()
	if code := s.commit(); code != kafka.NoError {
		t.Errorf("after the marker the commit gets %s", code)
	}
}
