package brokers

import (
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/bufpool"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Consumer is the replica id of fetches and offset queries that come from
// clients; DebugConsumer reads up to the log end, as a follower does.
const (
	Consumer      kafka.BrokerID = -1
	DebugConsumer kafka.BrokerID = -2
)

// futureReplica is the id with which Kafka copies a log to another directory. It too reads up to the log end.
const futureReplica kafka.BrokerID = -3

// Acks of a produce request (spec/broker.md §7.6).
const (
	AcksNone   int16 = 0
	AcksLeader int16 = 1
	AcksAll    int16 = -1
)

// ProduceRequest appends record batches to partitions led here.
type ProduceRequest struct {
	Acks    int16
	Timeout time.Duration // for acks=all
	Rows    []ProduceRow
	// TransactionalID, if not nil, has transactional records verified with its coordinator.
	TransactionalID *string
	KnowsAbortable  bool // the producer understands TRANSACTION_ABORTABLE
	// ClientID names the producer in reports of lost records.
	ClientID string

	verified bool // verification has been started
}

// ProduceRow is one partition's records: whole batches of format v2, checked
// by the caller as far as that needs no state. The loop owns the bytes until
// it replies, and writes offsets and epoch into them. Nothing may keep them afterwards.
type ProduceRow struct {
	Partition kafka.TopicPartition
	Records   []byte
	// Refused is what the port found wrong with the records. Nothing is appended
	// then: a leader answers this code with its log start offset.
	Refused kafka.ErrorCode

	// Withheld is set if a fault is going to keep the row's success from its producer.
	Withheld bool
	// Last is set if a fault kills the broker at this request.
	Last bool

	reason  string // why verification refused it
	guarded bool   // guard is to be checked
	guard   commitlog.VerificationGuard

	appended appendedRow
}

// ProduceResult answers one row.
type ProduceResult struct {
	Partition      kafka.TopicPartition
	Error          kafka.ErrorCode
	BaseOffset     int64 // -1 with an error
	AppendTime     int64 // ms; -1 unless the topic says LogAppendTime
	LogStartOffset int64
	Reason         string // explanation, if the code is not enough
}

// FetchRequest reads from partitions led here. It is answered when MinBytes
// are there, when a row has an error or a diverging epoch, or after MaxWait.
type FetchRequest struct {
	Replica      kafka.BrokerID // the follower's id, or Consumer
	ReplicaEpoch int64          // broker epoch of the follower; -1: not given
	MaxWait      time.Duration
	MinBytes     int
	MaxBytes     int  // over all rows; the first batch comes whole even above it
	Committed    bool // read_committed: up to the last stable offset
	FromFollower bool // a consumer that a follower may answer, too (Fetch v11 and later)
	Rows         []FetchRow

	// Rack, if set, lets a leader send the consumer to a follower in that rack that has the Listener.
	Rack, Listener string

	// Fetcher is the index of the follower's fetcher for this leader. Anew is set if the last
	// response was not fully applied, so the fetch session must start over.
	Fetcher int
	Anew    bool

	// Loan, if set, lends the memory for the results' records. The broker does not return it.
	Loan *bufpool.Loan

	prolong   bool // from a follower in this OS process: wait beyond MaxWait while nothing changes
	inBackoff bool // partitions in backoff were left out, so the wait must end at MaxWait
	first     int  // of Rows, where reading begins; the rows before it come last
}

// FetchRow asks for one partition.
type FetchRow struct {
	Partition        kafka.TopicPartition
	TopicID          kafka.TopicID // zero: not given
	Offset           int64
	LogStartOffset   int64 // of a follower; -1 otherwise
	LeaderEpoch      int32 // the one the sender knows; -1: not given
	LastFetchedEpoch int32 // -1 disables the check for divergence
	MaxBytes         int

	highWatermark int64      // what a follower in this OS process knows
	part          *partition // cached by a leader in this OS process, since rows are reused
}

// FetchResult answers one row. Records are whole batches, to be read only.
type FetchResult struct {
	Partition        kafka.TopicPartition
	Error            kafka.ErrorCode
	HighWatermark    int64 // -1 with an error
	LastStableOffset int64
	LogStartOffset   int64
	Diverging        bool // DivergingEpoch and DivergingEnd are set, and there are no records
	DivergingEpoch   int32
	DivergingEnd     int64
	Records          [][]byte
	Aborted          []commitlog.AbortedTransaction // that have records there, for read_committed
	Redirected       bool                           // the consumer should ask ReadReplica, and there are no records
	ReadReplica      kafka.BrokerID
}

// Special values of OffsetQuery.Timestamp.
const (
	LatestOffset   int64 = -1
	EarliestOffset int64 = -2
	MaxTimestamp   int64 = -3
)

// OffsetQuery asks for the offset of a time.
type OffsetQuery struct {
	Partition   kafka.TopicPartition
	LeaderEpoch int32 // the one the sender knows; -1: not given
	Timestamp   int64 // ms, or LatestOffset, EarliestOffset or MaxTimestamp
}

// OffsetAnswer answers an OffsetQuery. Offset and Timestamp are -1 if no record is that recent.
type OffsetAnswer struct {
	Partition   kafka.TopicPartition
	Error       kafka.ErrorCode
	Timestamp   int64
	Offset      int64
	LeaderEpoch int32
}

// EpochQuery asks where a leader epoch ends (OffsetForLeaderEpoch).
type EpochQuery struct {
	Partition   kafka.TopicPartition
	LeaderEpoch int32 // the one the sender knows; -1: not given
	Epoch       int32 // whose end is asked for
}

// EpochAnswer answers an EpochQuery. Epoch and EndOffset are -1 if undefined (spec/broker.md §10.3).
type EpochAnswer struct {
	Partition kafka.TopicPartition
	Error     kafka.ErrorCode
	Epoch     int32
	EndOffset int64
}

// LowWatermark answers DeleteRecords for one partition: the smallest offset that
// any live replica still has, -1 with an error.
type LowWatermark struct {
	Error  kafka.ErrorCode
	Offset int64
}

// LogDir answers DescribeLogDirs for one log directory.
type LogDir struct {
	Path  string // "memory" without log.dirs
	Error kafka.ErrorCode
	Logs  []LogDirRow // sorted
	// TotalBytes and UsableBytes describe the memory limit. They are -1 without one, and on disk.
	TotalBytes, UsableBytes int64
}

// LogDirRow describes one log of a LogDir.
type LogDirRow struct {
	Partition kafka.TopicPartition
	Size      int64 // bytes
	Lag       int64 // offsets that a future log has yet to copy, -1 if the current log is offline; else 0
	Future    bool  // it is the copy that a move to this directory is making
}
