package transactions

import (
	"math"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// state is the state of a transactional id, under the number that records use.
type state int8

const (
	empty state = iota
	ongoing
	prepareCommit
	prepareAbort
	completeCommit
	completeAbort
)

// stateNames ends with two states that Kafka passes through but never stores.
var stateNames = []string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence"}

func (s state) String() string { return stateNames[s] }

// prepared reports whether the outcome is decided and markers are being written.
func (s state) prepared() bool { return s == prepareCommit || s == prepareAbort }

// idle reports whether no transaction is under way.
func (s state) idle() bool { return s == empty || s == completeCommit || s == completeAbort }

// none is the producer id, epoch or time that is not set.
const none = -1

// exhausted reports whether a producer may not be given a higher epoch: the last is kept for fencing.
func exhausted(epoch int16) bool { return epoch >= math.MaxInt16-1 }

// stored is the content of a state record.
type stored struct {
	producerID       int64
	epoch            int16
	timeoutMillis    int32
	state            state
	partitions       []kafka.TopicPartition // sorted; once prepared, those that still lack the marker
	started, updated int64                  // ms
}

func (s stored) timeout() time.Duration { return time.Duration(s.timeoutMillis) * time.Millisecond }

func (s stored) includes(tp kafka.TopicPartition) bool {
	_, ok := slices.BinarySearchFunc(s.partitions, tp, kafka.TopicPartition.Compare)
	return ok
}

// transaction is a transactional id and its latest transaction.
type transaction struct {
	stored
	id   string
	home *partition

	// What the producer had before its last InitProducerId, by which a retry is recognized (KIP-360).
	lastProducerID int64
	lastEpoch      int16

	writing     bool // a record is in flight
	fenceFailed bool // the epoch was raised, but that may not be in the log
	unreadable  bool // its last record cannot be read, so nothing in stored but updated is known
	inherited   bool // the transaction was begun under another coordinator
	held        []*heldRequest
}

func newTransaction(id string, home *partition, s stored) *transaction {
	return &transaction{stored: s, id: id, home: home, lastProducerID: none, lastEpoch: none}
}

// busy reports whether the id is between two states in which it takes requests.
func (t *transaction) busy() bool { return t.writing || t.state.prepared() }

// union returns the partitions of both lists, sorted and without duplicates.
func union(a, b []kafka.TopicPartition) []kafka.TopicPartition {
	all := slices.Concat(a, b)
	slices.SortFunc(all, kafka.TopicPartition.Compare)
	return slices.Compact(all)
}
