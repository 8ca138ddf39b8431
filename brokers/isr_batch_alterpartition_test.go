package brokers_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// batchReaction is what a leader does with a change that the controller has not accepted.
type batchReaction int

const (
	sendsAgain batchReaction = iota
	rollsBack
	awaitsLeaderAndISR
)

// batchRefusal is a row of the table in spec/broker.md §5.4.
type batchRefusal struct {
	code     kafka.ErrorCode // NoError: the answer leaves the partition out (§5.3)
	reaction batchReaction
	since    string // older releases send the change again
}

func TestOnePartitionOfAlterPartitionFails(t *testing.T) {
	for _, refusal := range []batchRefusal{
		{kafka.InvalidUpdateVersion, awaitsLeaderAndISR, "2.7"},
		{kafka.FencedLeaderEpoch, awaitsLeaderAndISR, "2.7"},
		{kafka.UnknownTopicOrPartition, awaitsLeaderAndISR, "2.7"},
		{kafka.InvalidRequest, awaitsLeaderAndISR, "3.2"},
		{kafka.UnknownTopicID, awaitsLeaderAndISR, "3.3"},
		{kafka.IneligibleReplica, rollsBack, "3.3"},
		{kafka.UnknownServerError, sendsAgain, "2.7"},
		{kafka.NoError, sendsAgain, "2.7"},
	} {
		t.Run(refusal.code.String(), func(t *testing.T) {
			forEachBatch(t, "2.7", func(t *testing.T, c batchCase) { refuseOnePartition(t, c, refusal) })
		})
	}
}

func refuseOnePartition(t *testing.T, c batchCase, refusal batchRefusal) {
	// A leader sends its first change at once, and batches those that come while it waits for the answer.
	ahead := kafka.TopicPartition{Topic: "0-ahead"}
	l := newBatchLeader(t, c, brokers.Options{Version: c.release}, append([]kafka.TopicPartition{ahead}, batchPartitions...))
	l.trigger()
	l.wantSent(ahead)
	l.step(l.performHeld())
	l.wantSent(batchPartitions...)
	failed := batchPartitions[c.failing]
	l.answerWith(failed, refusal.code)

	l.wantAccepted(batchWithout(failed)...)
	failures := 1
	if refusal.code == kafka.NoError {
		failures = 0
	}
	l.wantMeters(len(l.led)-1, failures)

	reaction := refusal.reaction
	if !c.from(refusal.since) {
		reaction = sendsAgain
	}
	switch reaction {
	case sendsAgain:
		l.wantState(l.pending(), failed)
	case rollsBack:
		l.wantState(l.unchanged(), failed)
		l.wantSent()
		l.trigger()
	case awaitsLeaderAndISR:
		l.trigger()
		l.wantState(l.pending(), failed)
		l.wantSent()
		l.version = 3
		l.sendLeaderAndISR(failed, l.version)
		l.trigger()
	}
	l.wantSent(failed)
	l.step(l.performHeld())
	l.wantAccepted(failed)
	l.wantSent()
	if got := l.awaitAnnouncement(); len(got) > 0 {
		t.Fatalf("the leader announces %v, which the controller has written", got)
	}
}

// answerWith answers the held request. It accepts all partitions but one.
func (l *batchLeader) answerWith(failed kafka.TopicPartition, code kafka.ErrorCode) {
	e := l.held[0].(brokers.AskAlterPartition)
	l.held = slices.Delete(l.held, 0, 1)
	answer, err := l.AlterPartition(l.t.Context(), e.Controller, e.Request)
	delete(answer.Partitions, failed)
	if code != kafka.NoError {
		answer.Partitions[failed] = brokers.AlterPartitionResult{Error: code}
	}
	l.step(brokers.World{Controller: seededAnswer{answer: answer, err: err}}.Perform(l.t.Context(), e))
}

// wantAccepted checks that the leader has the new ISR. Before 3.1, the high watermark waits for the next append
// or fetch (spec/broker.md §3.4).
func (l *batchLeader) wantAccepted(tps ...kafka.TopicPartition) {
	l.t.Helper()
	want := l.committed()
	if !l.from("3.1") {
		want.highWatermark = 0
	}
	l.wantState(want, tps...)
}
