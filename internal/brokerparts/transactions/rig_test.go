package transactions

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// rig is a broker around a Coordinator that leads the one partition of the state topic. Appends and
// markers stay in flight until the test completes them.
type rig struct {
	*Coordinator
	t        testing.TB
	now      time.Time
	leaders  map[kafka.TopicPartition]kafka.BrokerID
	maxBatch int
	unkind   bool
	nextID   int64
	repeat   []Request // with a new producer id
	appends  []Append
	requests []MarkerRequest
	log      []byte // the committed batches
	marks    []string
	warnings []string
}

func tp(n int32) kafka.TopicPartition { return kafka.TopicPartition{Topic: "t", Partition: n} }

// newRig returns a rig that has loaded log. Broker n+1 leads partition n of topic t, for n below 3.
func newRig(t testing.TB, log ...[]byte) *rig {
	r := &rig{t: t, now: time.UnixMilli(1_700_000_000_000),
		leaders: map[kafka.TopicPartition]kafka.BrokerID{tp(0): 1, tp(1): 2, tp(2): 3, {Topic: kafka.OffsetsTopic}: 1}}
	r.Coordinator = New(Config{}, r)
	r.Lead(r.now, 0, 7)
	for _, batches := range log {
		if err := r.Load(0, batches); err != nil {
			r.warnings = append(r.warnings, err.Error())
		}
	}
	r.Loaded(r.now, 0, true)
	r.take()
	return r
}

func (r *rig) Unkind() bool                  { return r.unkind }
func (r *rig) Partitions(string) int32       { return 1 }
func (r *rig) OffsetsPartition(string) int32 { return 0 }
func (r *rig) MaxBatchBytes() int            { return r.maxBatch }
func (r *rig) Wall(now time.Time) time.Time  { return now }
func (r *rig) Begun(int64)                   {}
func (r *rig) Decided(Marker)                {}
func (r *rig) Warn(_, text string, _ error)  { r.warnings = append(r.warnings, text) }

func (r *rig) Leader(tp kafka.TopicPartition) (kafka.BrokerID, bool) {
	id, ok := r.leaders[tp]
	return id, ok
}

func (r *rig) take() {
	for len(r.repeat) > 0 {
		request := r.repeat[0]
		r.repeat = r.repeat[1:]
		r.Handle(r.now, request)
	}
	for r.Pending() {
		appends, requests := r.Take(r.now)
		r.appends, r.requests = append(r.appends, appends...), append(r.requests, requests...)
	}
}

// pass lets time go by.
func (r *rig) pass(d time.Duration) {
	end := r.now.Add(d)
	for at, ok := r.Deadline(); ok && !at.After(end); at, ok = r.Deadline() {
		r.now = at
		r.Tick(at)
		r.take()
	}
	r.now = end
}

// appended completes the oldest append.
func (r *rig) appended(code kafka.ErrorCode) {
	r.t.Helper()
	if len(r.appends) == 0 {
		r.t.Fatal("no append is in flight")
	}
	a := r.appends[0]
	if r.appends = r.appends[1:]; code == kafka.NoError {
		r.log = append(r.log, a.Batch...)
	}
	r.Appended(r.now, a.Token, code)
	r.take()
}

// answer completes the oldest marker request with one code for all, and notes what was written.
func (r *rig) answer(code kafka.ErrorCode) {
	r.t.Helper()
	if len(r.requests) == 0 {
		r.t.Fatal("no marker is in flight")
	}
	req := r.requests[0]
	r.requests = r.requests[1:]
	var codes [][]kafka.ErrorCode
	for _, m := range req.Markers {
		codes = append(codes, slices.Repeat([]kafka.ErrorCode{code}, len(m.Partitions)))
		if code == kafka.NoError {
			r.marks = append(r.marks, fmt.Sprintf("%v at %d: commit=%t epoch=%d coordinator=%d", m.Partitions, req.Leader, m.Committed, m.ProducerEpoch, m.CoordinatorEpoch))
		}
	}
	r.Marked(r.now, req.Token, codes)
	r.take()
}

// finish lets everything in flight succeed, and all that follows from it.
func (r *rig) finish() {
	for len(r.appends)+len(r.requests) > 0 {
		if len(r.appends) > 0 {
			r.appended(kafka.NoError)
		} else {
			r.answer(kafka.NoError)
		}
	}
}

// send returns where the answer will be, in words.
func (r *rig) send(req kmsg.Request) *string {
	answer := new("waits")
	var request Request
	request = Request{Request: req, Reply: func(resp kmsg.Response) {
		if *answer != "waits" {
			r.t.Errorf("%T is answered twice", req)
		}
		*answer = words(resp)
	}, NeedID: func() {
		request.NewID = new(r.nextID)
		r.nextID++
		r.repeat = append(r.repeat, request)
	}}
	r.Handle(r.now, request)
	r.take()
	return answer
}

// ask returns the answer once nothing is in flight.
func (r *rig) ask(req kmsg.Request) string {
	answer := r.send(req)
	r.finish()
	return *answer
}

func (r *rig) want(got, want string) {
	r.t.Helper()
	if got != want {
		r.t.Errorf("got  %s\nwant %s", got, want)
	}
}

func (r *rig) wantState(want string) {
	r.t.Helper()
	r.want(*r.send(describe("id")), want)
}

func (r *rig) wantMarks(want ...string) {
	r.t.Helper()
	r.want(strings.Join(r.marks, "; "), strings.Join(want, "; "))
}

// record returns a batch with one state of the id "id" and producer 5, last updated when a rig starts.
func record(s state, epoch int16, partitions ...kafka.TopicPartition) []byte {
	const at = 1_700_000_000_000
	return rawRecord(encodeKey("id"), encodeValue(stored{producerID: 5, epoch: epoch, timeoutMillis: 60000, state: s, partitions: partitions, started: at, updated: at}))
}

func rawRecord(key, value []byte) []byte {
	return commitlog.Encode(commitlog.Record{Timestamp: 1_700_000_000_000, Key: key, Value: value})
}

func initOf(id string, producer int64, epoch int16) *kmsg.InitProducerIDRequest {
	return &kmsg.InitProducerIDRequest{Version: 5, TransactionalID: &id, TransactionTimeoutMillis: 60000, ProducerID: producer, ProducerEpoch: epoch}
}

func add(producer int64, epoch int16, partitions ...int32) *kmsg.AddPartitionsToTxnRequest {
	return &kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: "id", ProducerID: producer, ProducerEpoch: epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: partitions}}}
}

func verify(producer int64, epoch int16, partitions ...int32) *kmsg.AddPartitionsToTxnRequest {
	v := Verification{TransactionalID: "id", ProducerID: producer, ProducerEpoch: epoch, Partitions: appendPartitions(nil, "t", partitions)}
	return &kmsg.AddPartitionsToTxnRequest{Version: 5, Transactions: []addRow{v.Row()}}
}

func addOffsets(producer int64, epoch int16) *kmsg.AddOffsetsToTxnRequest {
	return &kmsg.AddOffsetsToTxnRequest{Version: 4, TransactionalID: "id", ProducerID: producer, ProducerEpoch: epoch, Group: "g"}
}

func end(producer int64, epoch int16, commit bool) *kmsg.EndTxnRequest {
	return &kmsg.EndTxnRequest{Version: 4, TransactionalID: "id", ProducerID: producer, ProducerEpoch: epoch, Commit: commit}
}

func describe(ids ...string) *kmsg.DescribeTransactionsRequest {
	return &kmsg.DescribeTransactionsRequest{TransactionalIDs: ids}
}

func version(v int16, req kmsg.Request) kmsg.Request {
	req.SetVersion(v)
	return req
}

// words prints a response without what differs from run to run: times, and the order of rows.
func words(resp kmsg.Response) string {
	var rows []string
	row := func(format string, a ...any) { rows = append(rows, fmt.Sprintf(format, a...)) }
	type code = kafka.ErrorCode
	switch resp := resp.(type) {
	case *kmsg.InitProducerIDResponse:
		row("%s %d/%d", code(resp.ErrorCode).String(), resp.ProducerID, resp.ProducerEpoch)
	case *kmsg.AddOffsetsToTxnResponse:
		row("%s", code(resp.ErrorCode).String())
	case *kmsg.EndTxnResponse:
		row("%s", code(resp.ErrorCode).String())
	case *kmsg.AddPartitionsToTxnResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				row("%s-%d %s", t.Topic, p.Partition, code(p.ErrorCode).String())
			}
		}
		for _, txn := range resp.Transactions {
			for _, t := range txn.Topics {
				for _, p := range t.Partitions {
					row("%s: %s-%d %s", txn.TransactionalID, t.Topic, p.Partition, code(p.ErrorCode).String())
				}
			}
		}
	case *kmsg.DescribeTransactionsResponse:
		for _, s := range resp.TransactionStates {
			var tps []kafka.TopicPartition
			for _, t := range s.Topics {
				tps = appendPartitions(tps, t.Topic, t.Partitions)
			}
			if s.ErrorCode != 0 {
				row("%s", code(s.ErrorCode).String())
			} else {
				row("%s %d/%d %v", s.State, s.ProducerID, s.ProducerEpoch, union(tps, nil))
			}
		}
	case *kmsg.ListTransactionsResponse:
		row("%s, unknown %v", code(resp.ErrorCode).String(), resp.UnknownStateFilters)
		for _, s := range resp.TransactionStates {
			row("id %s %d %s", s.TransactionalID, s.ProducerID, s.TransactionState)
		}
	}
	slices.Sort(rows)
	return strings.Join(rows, ", ")
}
