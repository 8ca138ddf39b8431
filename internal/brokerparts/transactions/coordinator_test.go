package transactions

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	ok         = "NONE"
	concurrent = "CONCURRENT_TRANSACTIONS"
	invalid    = "INVALID_TXN_STATE"
)

// The facts are those of Kafka's TransactionCoordinatorTest. Markers get no answer here, so a
// prepared transaction stays so.
func TestEachRequestInEachState(t *testing.T) {
	requests := []kmsg.Request{initOf("id", -1, -1), add(5, 3, 1), verify(5, 3, 0), verify(5, 3, 1), end(5, 3, true), end(5, 3, false)}
	const abortable = "TRANSACTION_ABORTABLE"
	for s, want := range map[state][]string{
		empty:          {ok, ok, abortable, abortable, invalid, invalid},
		ongoing:        {concurrent, ok, ok, abortable, ok, ok},
		prepareCommit:  {concurrent, concurrent, concurrent, concurrent, concurrent, invalid},
		prepareAbort:   {concurrent, concurrent, concurrent, concurrent, invalid, concurrent},
		completeCommit: {ok, ok, abortable, abortable, ok, invalid},
		completeAbort:  {ok, ok, abortable, abortable, invalid, ok},
	} {
		for i, req := range requests {
			r := newRig(t, record(s, 3, tp(0)))
			answer := r.send(req)
			if len(r.appends) > 0 {
				r.want(*answer, "waits")
				r.appended(kafka.NoError)
			}
			if r.pass(holdTime); !strings.Contains(*answer, want[i]) {
				t.Errorf("request %d in %s: %s, want %s", i, s, *answer, want[i])
			}
		}
	}
}

func TestEpochsRunOut(t *testing.T) {
	const last = math.MaxInt16 - 1
	r := newRig(t, record(empty, last-1))
	r.want(r.ask(initOf("id", 5, last-1)), "NONE 5/32766")
	r.want(r.ask(initOf("id", 5, last-1)), "NONE 5/32766")
	r.want(r.ask(initOf("id", 5, 7)), "PRODUCER_FENCED -1/-1")
	for range 3 { // the answer may be lost any number of times
		r.want(r.ask(initOf("id", 5, last)), "NONE 0/0")
	}
	r.want(r.ask(initOf("id", -1, -1)), "NONE 0/1")
	r.want(r.ask(initOf("id", 5, last)), "PRODUCER_FENCED -1/-1")

	for _, epoch := range []int16{last, math.MaxInt16} {
		r = newRig(t, record(ongoing, epoch, tp(0)))
		r.want(r.ask(initOf("id", -1, -1)), "NONE 0/0")
		r.wantMarks("[t-0] at 1: commit=false epoch=32767 coordinator=7")
	}
}

func TestFailedAppends(t *testing.T) {
	for code, want := range map[kafka.ErrorCode]string{
		kafka.NotEnoughReplicas: "COORDINATOR_NOT_AVAILABLE", kafka.NotEnoughReplicasAfterAppend: "COORDINATOR_NOT_AVAILABLE",
		kafka.RequestTimedOut: "COORDINATOR_NOT_AVAILABLE", kafka.UnknownTopicOrPartition: "COORDINATOR_NOT_AVAILABLE",
		kafka.NotLeaderOrFollower: "NOT_COORDINATOR", kafka.KafkaStorageError: "NOT_COORDINATOR", kafka.MessageTooLarge: "UNKNOWN_SERVER_ERROR",
	} {
		r := newRig(t, record(ongoing, 3, tp(0)))
		answer := r.send(end(5, 3, true))
		r.appended(code)
		r.finish()
		r.want(*answer, want)
		r.wantMarks()
		r.wantState("Ongoing 5/3 [t-0]")
	}
}

func TestAFailedFenceRaisesTheEpochOnce(t *testing.T) {
	r := newRig(t, record(ongoing, 3, tp(0)))
	for range 2 {
		answer := r.send(initOf("id", -1, -1))
		r.appended(kafka.NotEnoughReplicas)
		r.want(*answer, "COORDINATOR_NOT_AVAILABLE -1/-1")
		r.want(r.ask(end(5, 3, true)), "PRODUCER_FENCED")
	}
	r.want(r.ask(initOf("id", -1, -1)), "NONE 5/5")
	r.wantMarks("[t-0] at 1: commit=false epoch=4 coordinator=7")
}

func TestTheNextTransactionWaitsForTheLast(t *testing.T) {
	r := newRig(t, record(ongoing, 3, tp(0)))
	ended := r.send(end(5, 3, true))
	r.appended(kafka.NoError)
	r.want(*ended, ok)
	again, next := r.send(end(5, 3, true)), r.send(add(5, 3, 1))
	r.pass(holdTime - time.Millisecond)
	r.answer(kafka.NoError)
	r.want(*next, "waits")
	r.finish()
	r.want(*again+", "+*next, "NONE, t-1 NONE")
	r.wantState("Ongoing 5/3 [t-1]") // the repeated EndTxn has not ended this one

	r.send(end(5, 3, true))
	for range maxHeld {
		r.want(*r.send(add(5, 3, 0)), "waits")
	}
	r.want(*r.send(add(5, 3, 0)), "t-0 "+concurrent)
}

func TestTimeout(t *testing.T) {
	r := newRig(t, record(ongoing, 3, tp(0)))
	r.pass(time.Minute)
	r.finish()
	r.wantState("Ongoing 5/3 [t-0]")
	r.pass(10 * time.Second)
	r.appended(kafka.NotEnoughReplicas)
	r.pass(10 * time.Second)
	r.finish()
	r.wantMarks("[t-0] at 1: commit=false epoch=4 coordinator=7")
	r.wantState("CompleteAbort 5/4 []")
	r.want(r.ask(end(5, 3, true)), "PRODUCER_FENCED")
}

func TestIDsExpire(t *testing.T) {
	r := newRig(t, record(prepareCommit, 3, tp(0)))
	r.requests, r.maxBatch = nil, 200
	for i := range 20 {
		r.ask(initOf(fmt.Sprint("idle-", i), -1, -1))
	}
	r.pass(7*24*time.Hour - time.Second)
	r.want(fmt.Sprint(len(r.appends)), "0")
	r.pass(time.Second)
	for _, a := range r.appends {
		if len(a.Batch) > r.maxBatch {
			t.Errorf("a batch of %d bytes", len(a.Batch))
		}
	}
	r.appended(kafka.RequestTimedOut)
	r.finish()
	r.want(r.ask(describe("idle-0", "idle-9")), "Empty 0/0 [], TRANSACTIONAL_ID_NOT_FOUND")
	r.pass(time.Hour)
	r.finish()
	for _, r := range []*rig{r, newRig(t, record(prepareCommit, 3, tp(0)), r.log)} {
		r.want(*r.send(&kmsg.ListTransactionsRequest{}), "NONE, unknown [], id id 5 PrepareCommit")
	}
}

func TestListByDuration(t *testing.T) {
	r := newRig(t, record(ongoing, 3, tp(0)))
	r.pass(time.Second)
	r.want(r.ask(&kmsg.ListTransactionsRequest{Version: 1, DurationFilterMillis: 1000}), "NONE, unknown []")
	r.want(r.ask(&kmsg.ListTransactionsRequest{Version: 1, DurationFilterMillis: 999}), "NONE, unknown [], id id 5 Ongoing")
}

func TestResignation(t *testing.T) {
	r := newRig(t, record(ongoing, 3, tp(0), tp(1)))
	ending, held := r.send(end(5, 3, true)), r.send(add(5, 3, 2))
	r.Resign(r.now, 0, 6) // stale
	r.want(*ending, "waits")
	r.Resign(r.now, 0, 8)
	r.want(*ending+", "+*held, "NOT_COORDINATOR, t-2 NOT_COORDINATOR")
	r.finish() // too late
	r.wantMarks()

	r.Lead(r.now, 0, 9)
	r.want(r.ask(describe("id"))+"; "+r.ask(&kmsg.ListTransactionsRequest{}), "COORDINATOR_LOAD_IN_PROGRESS; COORDINATOR_LOAD_IN_PROGRESS, unknown []")
	noError(t, r.Load(0, r.log))
	r.Loaded(r.now, 0, true)
	r.take()
	r.answer(kafka.NoError)
	r.wantMarks("[t-0] at 1: commit=true epoch=3 coordinator=9")
	r.Resign(r.now, 0, -1)
	r.answer(kafka.NoError)
	r.pass(time.Hour)
	r.want(fmt.Sprint(len(r.appends), len(r.requests)), "0 0")
}

func TestMarkersFollowTheLeader(t *testing.T) {
	for name, fail := range map[string]func(*rig){
		"it refuses":    func(r *rig) { r.answer(kafka.NotLeaderOrFollower) },
		"it has no log": func(r *rig) { r.answer(kafka.UnknownTopicOrPartition) },
		"it hangs up":   func(r *rig) { r.Marked(r.now, r.requests[0].Token, nil); r.requests = nil },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, record(prepareCommit, 3, tp(0)))
			fail(r)
			r.leaders[tp(0)] = kafka.NoLeader
			r.LeadersChanged(r.now)
			r.pass(time.Hour)
			r.finish()
			r.wantState("PrepareCommit 5/3 [t-0]")
			r.leaders[tp(0)] = 9
			r.LeadersChanged(r.now)
			r.take()
			r.finish()
			r.wantMarks("[t-0] at 9: commit=true epoch=3 coordinator=7")
			r.wantState("CompleteCommit 5/3 []")
		})
	}
}

func TestDeletedPartitionsAreSkipped(t *testing.T) {
	r := newRig(t, record(prepareAbort, 3, tp(0), tp(8), tp(9)))
	r.pass(time.Second)
	r.leaders[tp(8)] = 1 // it had only not heard of this one
	r.pass(time.Second)
	r.finish()
	r.wantState("PrepareAbort 5/3 [t-9]")
	r.pass(metadataGrace)
	r.finish()
	r.wantMarks("[t-0] at 1: commit=false epoch=3 coordinator=7", "[t-8] at 1: commit=false epoch=3 coordinator=7")

	r = newRig(t, record(empty, 3))
	r.ask(add(5, 3, 0))
	delete(r.leaders, tp(0))
	r.ask(end(5, 3, true))
	r.wantState("CompleteCommit 5/3 []")
}

func TestAFencedCoordinatorWaitsForItsNextEpoch(t *testing.T) {
	r := newRig(t, record(prepareCommit, 3, tp(0)))
	r.answer(kafka.TransactionCoordinatorFenced)
	r.pass(time.Hour)
	r.want(fmt.Sprint(len(r.requests), len(r.warnings)), "0 1")
	if r.Lead(r.now, 0, 9) {
		t.Error("a partition that stayed is loaded again")
	}
	r.take()
	r.answer(kafka.NoError)
	r.appended(kafka.NotEnoughReplicas)
	r.pass(rewritePause)
	r.finish()
	r.wantMarks("[t-0] at 1: commit=true epoch=3 coordinator=9")
	r.wantState("CompleteCommit 5/3 []")
}

func TestMarkersShareRequests(t *testing.T) {
	r := newRig(t)
	for i := range int64(20) {
		id := fmt.Sprint("id-", i)
		adding, ending := add(i, 0, 0), end(i, 0, true)
		adding.TransactionalID, ending.TransactionalID = id, id
		for _, req := range []kmsg.Request{initOf(id, -1, -1), adding, ending} {
			r.send(req)
			r.appended(kafka.NoError)
		}
	}
	r.want(fmt.Sprint(len(r.requests)), fmt.Sprint(maxMarkerRequests))
	r.answer(kafka.NoError)
	r.want(fmt.Sprint(len(r.requests[len(r.requests)-1].Markers)), fmt.Sprint(20-maxMarkerRequests))
	r.finish()
	r.want(r.ask(&kmsg.ListTransactionsRequest{StateFilters: []string{"PrepareCommit"}}), "NONE, unknown []")
}

func TestDamagedLog(t *testing.T) {
	open := record(ongoing, 3, tp(0))
	other := rawRecord(encodeKey("other"), encodeValue(stored{producerID: 6, timeoutMillis: 1, updated: 1_700_000_000_000}))
	value := func(s stored) []byte { return rawRecord(encodeKey("id"), encodeValue(s)) }
	flipped := record(prepareCommit, 3, tp(0))
	flipped[len(flipped)-3] ^= 1
	const unknown, away = "UNKNOWN_SERVER_ERROR", "COORDINATOR_NOT_AVAILABLE"
	for name, tc := range map[string]struct {
		damage    []byte
		id, other string
	}{
		"a short value":      {rawRecord(encodeKey("id"), []byte{0, 0, 1}), unknown, "Empty 6/0 []"},
		"a later version":    {rawRecord(encodeKey("id"), []byte{0, 2}), unknown, "Empty 6/0 []"},
		"no such state":      {value(stored{state: 7, timeoutMillis: 1}), unknown, "Empty 6/0 []"},
		"no producer":        {value(stored{producerID: -1, timeoutMillis: 1}), unknown, "Empty 6/0 []"},
		"a stranger's":       {rawRecord(nil, []byte("hello")), "Ongoing 5/3 [t-0]", "Empty 6/0 []"},
		"a wrong checksum":   {flipped, away, away},
		"half a batch":       {open[:40], away, away},
		"a wrong batch type": {append(slices.Clone(open[:16]), make([]byte, len(open)-16)...), away, away},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, other, open, tc.damage)
			r.wantState(tc.id)
			r.want(r.ask(describe("other")), tc.other)
			r.want(fmt.Sprint(len(r.warnings)), "1")
			if tc.id == unknown || tc.id == away {
				r.want(r.ask(initOf("id", -1, -1)), tc.id+" -1/-1")
				r.pass(time.Hour)
				r.finish()
				r.wantMarks() // the lost record may have been a commit
			}
			newRig(t, open, tc.damage, record(completeCommit, 3)).wantState("CompleteCommit 5/3 []")
		})
	}
	r := newRig(t, rawRecord(encodeKey("id"), []byte{}))
	r.pass(7 * 24 * time.Hour)
	r.finish()
	r.want(r.ask(initOf("id", -1, -1)), "NONE 0/0")
}

func TestVerdicts(t *testing.T) {
	v := Verification{TransactionalID: "id", Partitions: []kafka.TopicPartition{tp(0)}}
	row := func(code kafka.ErrorCode) *kmsg.AddPartitionsToTxnResponse {
		return &kmsg.AddPartitionsToTxnResponse{Transactions: []addResult{{TransactionalID: "id", Topics: []kmsg.AddPartitionsToTxnResponseTransactionTopic{
			{Topic: "t", Partitions: []kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{{ErrorCode: int16(code)}}}}}}}
	}
	for i, tc := range []struct {
		resp *kmsg.AddPartitionsToTxnResponse
		err  error
		want kafka.ErrorCode
	}{
		{row(kafka.NoError), nil, kafka.NoError},
		{nil, nil, kafka.NoError},
		{nil, kafka.RequestTimedOut, kafka.NotEnoughReplicas},
		{&kmsg.AddPartitionsToTxnResponse{}, nil, kafka.NotEnoughReplicas},
		{&kmsg.AddPartitionsToTxnResponse{ErrorCode: int16(kafka.ClusterAuthorizationFailed)}, nil, kafka.InvalidTxnState},
		{row(apierror.ProducerFenced), nil, kafka.InvalidProducerEpoch},
		{row(apierror.TransactionAbortable), nil, kafka.InvalidTxnState},
		{row(apierror.ConcurrentTransactions), nil, kafka.NotEnoughReplicas},
		{row(kafka.OperationNotAttempted), nil, kafka.NotEnoughReplicas},
		{row(apierror.InvalidProducerIDMapping), nil, apierror.InvalidProducerIDMapping},
	} {
		if got, _ := ProduceError(VerdictsOf(tc.resp, tc.err).Refused(v)[tp(0)]); got != tc.want {
			t.Errorf("%d: %s, want %s", i, got, tc.want)
		}
	}
}

// Whatever a log holds, the coordinator comes to rest, and what it adds can be loaded.
func FuzzLoad(f *testing.F) {
	f.Add(golden(f, kafkaLog), encodeKey("id"), []byte{0, 1})
	for s := range completeAbort + 1 {
		f.Add([]byte{}, encodeKey("id"), encodeValue(stored{state: s, timeoutMillis: 1, partitions: []kafka.TopicPartition{tp(0), tp(9)}}))
	}
	f.Fuzz(func(t *testing.T, log, key, value []byte) {
		r := newRig(t, log, commitlog.Encode(commitlog.Record{Key: key, Value: value}))
		for range 3 {
			r.finish()
			r.pass(10 * time.Second)
		}
		r.finish()
		r.want(r.ask(&kmsg.ListTransactionsRequest{StateFilters: []string{"PrepareCommit", "PrepareAbort"}}), "NONE, unknown []")
		r.want(fmt.Sprint(newRig(t, r.log).warnings), "[]")
	})
}
