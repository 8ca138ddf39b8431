package transactions

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A marker names only the producer and the two epochs, so one that arrives after its transaction is
// complete ends the next. Here the leadership moves, vanishes and returns in every order while markers
// are on their way, and the producer keeps trying to begin its next transaction.
func TestNoTransactionBeginsWhileAMarkerIsUnanswered(t *testing.T) {
	leaders := []kafka.BrokerID{1, 2, kafka.NoLeader}
	for path := range choices.All() {
		r := newRig(t, record(prepareAbort, 3, tp(0)))
		var history []string
		begins := func() bool {
			answer := r.send(add(5, 3, 0))
			for len(r.appends) > 0 {
				r.appended(kafka.NoError)
			}
			r.pass(lastRetry)
			return *answer == "t-0 NONE"
		}
		elect := func(leader kafka.BrokerID) {
			r.leaders[tp(0)] = leader
			r.LeadersChanged(r.now)
			r.take()
		}
		begun := false
		for step := 0; step < 4 && !begun; step++ {
			if pick := path.Pick(len(leaders) + len(r.requests)); pick < len(leaders) {
				history = append(history, fmt.Sprint("the leader is ", leaders[pick]))
				elect(leaders[pick])
			} else {
				i := pick - len(leaders)
				r.requests[0], r.requests[i] = r.requests[i], r.requests[0]
				history = append(history, fmt.Sprintf("request %d arrives at %d", r.requests[0].Token, r.requests[0].Leader))
				switch {
				case path.Pick(2) == 0:
					history = append(history, "its answer is lost")
					r.Marked(r.now, r.requests[0].Token, nil)
					r.requests = r.requests[1:]
				case r.requests[0].Leader == r.leaders[tp(0)]:
					r.answer(kafka.NoError)
				default:
					r.answer(kafka.NotLeaderOrFollower)
				}
			}
			if begun = begins(); begun && len(r.requests) > 0 {
				t.Fatalf("after %q the next transaction has begun, and %+v is still on its way", history, r.requests)
			}
		}
		if !begun {
			elect(1)
			r.finish()
			if !begins() {
				t.Fatalf("after %q the next transaction never begins", history)
			}
		}
	}
}

// The coordinator dies at every write of a commit and of the producer's next request. The write reaches the
// successor or not, and the markers that were on their way arrive or not. The successor finishes what
// the producer was promised, under an epoch that fences those markers.
func TestACommitSurvivesACrashAtEveryWrite(t *testing.T) {
	open := record(ongoing, 3, tp(0), tp(1))
	for path := range choices.All() {
		r := newRig(t, open)
		r.log = slices.Clone(open)
		ended, next := r.send(end(5, 3, true)), r.send(add(5, 3, 2))
		for len(r.appends)+len(r.requests) > 0 && path.Pick(2) == 0 {
			if len(r.appends) > 0 {
				r.appended(kafka.NoError)
				continue
			}
			i := path.Pick(len(r.requests))
			r.requests[0], r.requests[i] = r.requests[i], r.requests[0]
			r.answer(kafka.NoError)
		}
		if len(r.appends) > 0 && path.Pick(2) == 0 {
			r.log = append(r.log, r.appends[0].Batch...)
		}
		promised, before := *ended == "NONE" || len(r.marks)+len(r.requests) > 0, len(r.marks)
		begun := *next == "t-2 NONE"

		r.Coordinator, r.appends, r.requests = New(Config{}, r), nil, nil
		r.Lead(r.now, 0, 8)
		noError(t, r.Load(0, r.log))
		r.Loaded(r.now, 0, true)
		r.take()
		r.finish()
		state := *r.send(describe("id"))
		committed := state == "CompleteCommit 5/3 []" || state == "Ongoing 5/3 [t-2]"
		if !committed && (promised || state != "Ongoing 5/3 [t-0 t-1]") || begun && state != "Ongoing 5/3 [t-2]" {
			t.Fatalf("EndTxn got %s and the next request %s, but the successor has %s", *ended, *next, state)
		}
		want := []string{"[t-0] at 1: commit=true epoch=3 coordinator=8", "[t-1] at 2: commit=true epoch=3 coordinator=8"}
		switch again := r.marks[before:]; {
		case len(again) == 0 && committed == (before == 2):
		case !committed || begun || !slices.Equal(again, want):
			t.Fatalf("the state is %s after the markers %q, of which the first coordinator wrote %d", state, r.marks, before)
		}
	}
}

// A copy of an EndTxn arrives at any step between its answer and the start of the next transaction.
// Kafka refuses it or finds it complete. Waiting must not carry it into the next transaction.
func TestALateEndTxnDoesNotWaitForTheNextTransaction(t *testing.T) {
	for path := range choices.All() {
		r := newRig(t, record(ongoing, 3, tp(0)))
		r.send(end(5, 3, true))
		r.appended(kafka.NoError)
		var next, late *string
		var history []string
		for left := []string{"AddPartitionsToTxn", "EndTxn"}; len(left) > 0 && (next == nil || *next == "waits"); {
			switch {
			case len(r.appends)+len(r.requests) == 0 || path.Pick(2) == 0:
				history = append(history, choices.Take(path, &left))
				if history[len(history)-1] == "EndTxn" {
					late = r.send(end(5, 3, true))
				} else {
					next = r.send(add(5, 3, 1))
				}
			case len(r.requests) > 0:
				history = append(history, "the marker")
				r.answer(kafka.NoError)
			default:
				history = append(history, "an append")
				r.appended(kafka.NoError)
			}
		}
		r.finish()
		if state := *r.send(describe("id")); state != "Ongoing 5/3 [t-1]" || late != nil && *late != ok && *late != concurrent {
			t.Fatalf("after %q the state is %s", history, state)
		}
	}
}
