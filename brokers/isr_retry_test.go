package brokers_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// These tests let the same ISR change fail more than once, or fail late. A leader that gave up then would leave a
// follower outside the ISR, or let a stalled one block acks=all and the consumers.

const failuresInARow = 3

// forEachKind runs a test with a leader of a-0 that is about to shrink its ISR, and with one that is about to expand it.
func forEachKind(t *testing.T, version kafka.ProtocolVersion, test func(*testing.T, *batchLeader)) {
	for _, kind := range []string{"shrink", "expand"} {
		t.Run(kind, func(t *testing.T) {
			c := batchCase{release: version, shrinks: kind == "shrink"}
			test(t, newBatchLeader(t, c, brokers.Options{Version: version}, batchPartitions[:1]))
		})
	}
}

// answerHeld gives the oldest held AlterPartition an answer of the test's choice.
func (s *stepper) answerHeld(answer seededAnswer) {
	e := s.held[0]
	s.held = s.held[1:]
	s.step(brokers.World{Controller: answer}.Perform(s.t.Context(), e))
}

func refusedAsAWhole(code kafka.ErrorCode) seededAnswer {
	return seededAnswer{answer: brokers.AlterPartitionAnswer{Error: code}}
}

func answerFor(tp kafka.TopicPartition, result brokers.AlterPartitionResult) seededAnswer {
	partitions := map[kafka.TopicPartition]brokers.AlterPartitionResult{tp: result}
	return seededAnswer{answer: brokers.AlterPartitionAnswer{Partitions: partitions}}
}

// Before 2.8, each check or fetch repeats a write that has failed (spec/broker.md §5.2).
func TestISRWriteIsTriedAgainAfterEachRefusal(t *testing.T) {
	forEachKind(t, kafka.V2_6IV0, func(t *testing.T, l *batchLeader) {
		tp := l.led[0]
		for range failuresInARow {
			l.trigger()
			l.wantSent(tp)
			l.refuseWrite(tp)
			l.step(l.performHeld())
			l.wantState(l.unchanged(), tp)
		}
		l.trigger()
		l.step(l.performHeld())
		l.wantWritten(tp)
		l.wantAnnounced(tp)
	})
}

// A check that passes during the write has nothing to propose. It must not take the partition off the timer's list,
// since no append or LeaderAndIsr need follow.
func TestSlowShrinkThatFailsIsTriedAgain(t *testing.T) {
	c := batchCase{release: kafka.V2_6IV0, shrinks: true}
	l := newBatchLeader(t, c, brokers.Options{Version: c.release}, batchPartitions[:1])
	l.trigger()
	l.trigger() // a check passes while the write is in flight
	l.refuseWrite(l.led[0])
	l.step(l.performHeld())
	l.trigger()
	l.wantSent(l.led[0])
}

// From 2.8, the first refused shrink of a round stays in flight, and the others wait for the next round. So each round
// leaves one partition fewer to try (spec/broker.md §3.1, §5.2).
func TestEachRoundOfRefusedShrinksGoesOnePartitionFurther(t *testing.T) {
	c := batchCase{release: kafka.V3_9IV0, shrinks: true}
	l := newBatchLeader(t, c, brokers.Options{Version: c.directVersion()}, batchPartitions)
	for round := range batchPartitions {
		l.trigger()
		l.wantSent(batchPartitions[round:]...)
		for _, tp := range batchPartitions[round:] {
			l.refuseWrite(tp)
		}
		l.step(l.performHeld())
	}
	l.trigger()
	l.wantSent()
	l.wantState(l.pending(), batchPartitions...)
}

// Several refusals in a row are ordinary, for example while a broker registers again. The pauses are those of
// spec/broker.md §5.3 and §5.4.
func TestAlterPartitionIsSentAgainAfterEachRefusal(t *testing.T) {
	tp := batchPartitions[0]
	for _, refusal := range []struct {
		name   string
		answer seededAnswer
		pause  time.Duration
	}{
		{"as a whole", refusedAsAWhole(kafka.StaleBrokerEpoch), 50 * time.Millisecond},
		{"wrong controller", refusedAsAWhole(kafka.NotController), 100 * time.Millisecond},
		{"wrong controller for the partition", answerFor(tp, brokers.AlterPartitionResult{Error: kafka.NotController}), 100 * time.Millisecond},
		{"no answer", seededAnswer{err: errors.New("connection reset")}, 100 * time.Millisecond},
		{"error for the partition", answerFor(tp, brokers.AlterPartitionResult{Error: kafka.UnknownServerError}), 0},
		{"partition left out", seededAnswer{}, 0},
	} {
		t.Run(refusal.name, func(t *testing.T) {
			forEachKind(t, kafka.V3_9IV0, func(t *testing.T, l *batchLeader) {
				l.trigger()
				want := []brokers.AlterPartitionRow{{Partition: tp, ISR: l.new, PartitionEpoch: l.version}}
				for range failuresInARow {
					l.answerHeld(refusal.answer)
					if refusal.pause > 0 {
						l.pass(refusal.pause - time.Millisecond)
						l.wantSent()
						l.pass(time.Millisecond)
					}
					l.wantSent(tp)
					if got := l.held[0].(brokers.AskAlterPartition).Request.Partitions; fmt.Sprint(got) != fmt.Sprint(want) {
						t.Fatalf("the leader asks for %+v, want %+v", got, want)
					}
					l.wantState(l.pending(), tp)
				}
				l.step(l.performHeld())
				l.wantAccepted(tp)
				l.pass(time.Second)
				l.wantSent()
			})
		})
	}
}

// A change that was certainly not stored is given up, and each check or fetch proposes it afresh (spec/broker.md §5.4).
func TestISRChangeIsProposedAgainAfterEachRollback(t *testing.T) {
	forEachKind(t, kafka.V3_9IV0, func(t *testing.T, l *batchLeader) {
		tp := l.led[0]
		for range failuresInARow {
			l.trigger()
			l.trigger() // it finds the change in flight
			l.wantSent(tp)
			l.answerWith(tp, kafka.OperationNotAttempted)
			l.wantSent()
			l.wantState(l.unchanged(), tp)
		}
		l.trigger()
		l.step(l.performHeld())
		l.wantAccepted(tp)
		l.wantMeters(1, failuresInARow)
	})
}

// After a LeaderAndIsr, the leader itself refuses each new change until the old one has its answer (spec/broker.md §5.6).
func TestISRChangeIsProposedAgainAfterEachWaitForAnOlderOne(t *testing.T) {
	forEachKind(t, kafka.V3_9IV0, func(t *testing.T, l *batchLeader) {
		tp := l.led[0]
		l.trigger()
		l.version = 3
		l.sendLeaderAndISR(tp, l.version)
		for range failuresInARow {
			l.trigger()
			l.wantState(l.unchanged(), tp)
		}
		l.wantMeters(0, failuresInARow)
		l.answerWith(tp, kafka.FencedLeaderEpoch)
		l.wantSent()

		l.trigger()
		l.step(l.performHeld())
		l.wantAccepted(tp)
	})
}

// After a refusal as a whole, the next request has all that is queued by then (spec/broker.md §5.3).
func TestRepeatedAlterPartitionTakesLaterChangesAlong(t *testing.T) {
	c := batchCase{release: kafka.V3_9IV0}
	l := newBatchLeader(t, c, brokers.Options{Version: c.release}, batchPartitions)
	l.trigger() // the first change goes alone
	for range failuresInARow {
		l.answerHeld(refusedAsAWhole(kafka.StaleBrokerEpoch))
		l.pass(50 * time.Millisecond)
		l.wantSent(batchPartitions...)
	}
	l.step(l.performHeld())
	l.wantAccepted(batchPartitions...)
}

// One request is in flight at a time (spec/broker.md §5.3), so only its own answer may make room for the next.
func TestAnswerToAnEarlierAlterPartitionIsIgnored(t *testing.T) {
	c := batchCase{release: kafka.V3_9IV0}
	l := newBatchLeader(t, c, brokers.Options{Version: c.release}, batchPartitions)
	l.trigger()
	first := l.performHeld()
	for range 2 {
		l.step(first)
		l.wantSent(batchPartitions[1:]...)
	}
}

// A failed announcement restarts neither the linger nor the max delay, so each check tries again (spec/broker.md §6.5).
func TestAnnouncementIsTriedAgainAfterEachRefusal(t *testing.T) {
	forEachKind(t, kafka.V2_6IV0, func(t *testing.T, l *batchLeader) {
		l.trigger()
		l.step(l.performHeld())
		l.store.Inject(sim.Fault{Op: "create", Effect: sim.FailWith, Code: zkpaths.NoAuth, Times: failuresInARow})
		l.wantAnnounced()
		for range failuresInARow - 1 {
			l.pass(isrnotify.DefaultCheckPeriod)
		}
		if got := l.takeAnnounced(); len(got) > 0 {
			t.Fatalf("the leader announces %v between two checks", got)
		}
		l.pass(isrnotify.DefaultCheckPeriod)
		if got := l.takeAnnounced(); !slices.Equal(got, l.led) {
			t.Fatalf("the check after the last refusal announces %v, want %v", got, l.led)
		}
		l.wantAnnounced()
	})
}
