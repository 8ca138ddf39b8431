package transactions

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// recordOf is like record, for the id whose name is the number of its producer.
func recordOf(producer int64, s state, age time.Duration, partitions ...kafka.TopicPartition) []byte {
	at := 1_700_000_000_000 - age.Milliseconds()
	return rawRecord(encodeKey(fmt.Sprint(producer)), encodeValue(stored{producerID: producer, timeoutMillis: 60000, state: s, partitions: partitions, started: at, updated: at}))
}

// These requests are for the ids of recordOf, in epoch 0.

func initBy(producer int64) kmsg.Request { return initOf(fmt.Sprint(producer), none, none) }

func addBy(producer int64, partitions ...int32) kmsg.Request {
	req := add(producer, 0, partitions...)
	req.TransactionalID = fmt.Sprint(producer)
	return req
}

func endBy(producer int64, commit bool) kmsg.Request {
	req := end(producer, 0, commit)
	req.TransactionalID = fmt.Sprint(producer)
	return req
}

// replayed returns the ids in a log.
func replayed(t testing.TB, log []byte) map[string]*transaction {
	t.Helper()
	c := New(Config{}, nil)
	c.Lead(time.Time{}, 0, 0)
	if err := c.Load(0, log); err != nil {
		t.Fatal(err)
	}
	return c.partitions[0].ids
}

// idsIn returns the ids that a batch writes.
func idsIn(t testing.TB, batch []byte) (ids []string) {
	t.Helper()
	records, err := commitlog.Batch(batch).Records()
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range records {
		var key kmsg.TxnMetadataKey
		if err := key.ReadFrom(r.Key); err != nil {
			t.Fatal(err)
		}
		ids = append(ids, key.TransactionalID)
	}
	return ids
}

// flight is a rig whose appends and markers end in any order.
type flight struct {
	*rig
	answers []*string
	marked  map[int64][]kafka.TopicPartition // by producer, in its current transaction
	history []string
}

func (f *flight) fatalf(format string, args ...any) {
	f.t.Helper()
	f.t.Fatalf("after\n\t%s\n%s", strings.Join(f.history, "\n\t"), fmt.Sprintf(format, args...))
}

func (f *flight) inFlight() int { return len(f.appends) + len(f.requests) }

// settle ends the ith of the appends and marker requests in flight.
func (f *flight) settle(i int, code kafka.ErrorCode) {
	if i < len(f.appends) {
		f.appends[0], f.appends[i] = f.appends[i], f.appends[0]
		f.history = append(f.history, fmt.Sprintf("the append of %v ends with %s", idsIn(f.t, f.appends[0].Batch), code.String()))
		f.appended(code)
		return
	}
	i -= len(f.appends)
	f.requests[0], f.requests[i] = f.requests[i], f.requests[0]
	f.history = append(f.history, fmt.Sprintf("the markers %v end with %s", f.requests[0].Markers, code.String()))
	if code == kafka.NoError {
		for _, m := range f.requests[0].Markers {
			f.marked[m.ProducerID] = union(f.marked[m.ProducerID], m.Partitions)
		}
	}
	f.answer(code)
}

// check compares memory, and what is in flight, with the committed log.
func (f *flight) check() {
	logged, memory := replayed(f.t, f.log), maps.Clone(f.partitions[0].ids)
	maps.DeleteFunc(memory, func(_ string, t *transaction) bool { return t.epoch == none }) // never given out
	if got, want := slices.Sorted(maps.Keys(memory)), slices.Sorted(maps.Keys(logged)); !slices.Equal(got, want) {
		f.fatalf("the ids are %v, but %v in the log", got, want)
	}
	for id, t := range memory {
		want := logged[id].stored
		if t.fenceFailed { // the higher epoch counts at once
			want.epoch++
		}
		if want.state.prepared() {
			want.partitions = slices.DeleteFunc(slices.Clone(want.partitions), stored{partitions: f.marked[want.producerID]}.includes)
		} else {
			delete(f.marked, want.producerID)
		}
		if fmt.Sprint(t.stored) != fmt.Sprint(want) {
			f.fatalf("id %s is %v, but %v in the log", id, t.stored, want)
		}
	}
	writing := map[string]bool{}
	for _, a := range f.appends {
		for _, id := range idsIn(f.t, a.Batch) {
			if writing[id] {
				f.fatalf("id %s has two records in flight", id)
			}
			writing[id] = true
			if t := memory[id]; t != nil && t.state.prepared() {
				if next := replayed(f.t, a.Batch)[id]; len(t.partitions) > 0 || next == nil || next.state != t.state+2 {
					f.fatalf("id %s is %v, and %+v is in flight", id, t.stored, next)
				}
			}
		}
	}
	for _, req := range f.requests {
		for _, m := range req.Markers {
			if t := logged[fmt.Sprint(m.ProducerID)]; t == nil || !t.state.prepared() || m.Committed != (t.state == prepareCommit) || m.ProducerEpoch != t.epoch {
				f.fatalf("the marker %+v is in flight, but the log has %+v", m, t)
			}
		}
	}
}

// Appends and markers of three ids end in every order and with every result, while other requests
// and the periodic checks compete for those ids. All sequences of the first steps are tried, and each
// goes on at random. After every step, memory is what the committed log says.
func TestWritesInFlightEndInAnyOrder(t *testing.T) {
	const week = 7 * 24 * time.Hour
	open := slices.Concat(recordOf(11, ongoing, 0, tp(0), tp(1), tp(2)), recordOf(12, ongoing, 0, tp(0)), recordOf(13, ongoing, 0, tp(1)))
	for _, tc := range []struct {
		name     string
		log      []byte
		before   time.Duration // passes before the requests
		requests []kmsg.Request
		after    time.Duration
	}{
		{name: "commit, abort and fence", log: open, requests: []kmsg.Request{endBy(11, true), endBy(12, false), initBy(13)}},
		{name: "requests queue for each id", log: open, requests: []kmsg.Request{
			endBy(11, true), endBy(11, false), addBy(11, 0), addBy(12, 1), addBy(12, 2), endBy(12, true), initBy(13), initBy(13), addBy(13, 2)}},
		{name: "new ids", requests: []kmsg.Request{initBy(11), initBy(12), initBy(13), initBy(11), initBy(11)}},
		{name: "markers after a load", log: slices.Concat(recordOf(11, prepareCommit, 0, tp(0), tp(1), tp(2)), recordOf(12, prepareAbort, 0, tp(0), tp(2))),
			requests: []kmsg.Request{endBy(11, true), addBy(11, 1), initBy(12)}},
		{name: "timeouts meet requests", log: open, requests: []kmsg.Request{endBy(11, true), addBy(12, 1)}, after: 70 * time.Second},
		{name: "requests meet timeouts", log: open, before: 70 * time.Second, requests: []kmsg.Request{endBy(11, true), addBy(12, 1), initBy(13)}},
		{name: "expiry meets requests", log: slices.Concat(recordOf(11, empty, week), recordOf(12, completeCommit, week), recordOf(13, empty, week)),
			requests: []kmsg.Request{addBy(11, 0), initBy(12)}, after: time.Hour},
		{name: "requests meet expiry", log: slices.Concat(recordOf(11, empty, week), recordOf(12, completeCommit, week), recordOf(13, empty, 0)),
			before: time.Hour, requests: []kmsg.Request{addBy(11, 0), initBy(12), addBy(13, 0), initBy(14)}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(sampling.Seed(1), 2))
			for path := range choices.All() {
				f := &flight{rig: newRig(t, tc.log), marked: map[int64][]kafka.TopicPartition{}}
				f.log = slices.Clone(tc.log)
				f.pass(tc.before)
				for _, req := range tc.requests {
					f.answers = append(f.answers, f.send(req))
					f.check()
				}
				f.pass(tc.after)
				f.check()
				if f.inFlight() < 3 {
					t.Fatalf("only %d writes are in flight", f.inFlight())
				}
				f.play(3, path.Pick)
				f.play(6, rng.IntN)
				f.heal()
			}
		})
	}
}

// play ends some writes, with success or failure.
func (f *flight) play(steps int, pick func(int) int) {
	for range steps {
		if f.inFlight() == 0 {
			return
		}
		f.settle(pick(f.inFlight()), []kafka.ErrorCode{kafka.NoError, kafka.NotEnoughReplicas}[pick(2)])
		f.check()
		f.pass(rewritePause / 2) // retries join what is in flight
		f.check()
	}
}

// heal lets everything succeed. That must answer all requests and complete all decided transactions.
func (f *flight) heal() {
	for range 3 {
		for f.inFlight() > 0 {
			f.settle(0, kafka.NoError)
			f.check()
		}
		f.pass(lastRetry)
	}
	for i, answer := range f.answers {
		if *answer == "waits" {
			f.fatalf("request %d is not answered", i)
		}
	}
	for id, t := range f.partitions[0].ids {
		if t.busy() {
			f.fatalf("id %s stays busy in %v", id, t.stored)
		}
	}
}
