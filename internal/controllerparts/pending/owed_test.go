package pending

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestADeletionGoesOnlyToTheRegistrationThatItWasMeantFor(t *testing.T) {
	t.Parallel()
	const epoch, wasDown = 13, 0
	stop := func(f *fixture) { f.state.RemoveBroker(3) }
	for _, tc := range []struct {
		name        string
		brokerEpoch int64
		change      func(*fixture)
		worth, sent bool
		warning     string
	}{
		{"the same registration", epoch, func(*fixture) {}, true, true, ""},
		{"restarted", epoch, func(f *fixture) { f.register(3) }, false, false, "has been down"},
		{"stopped", epoch, stop, false, false, "has been down"},
		{"started since", wasDown, func(*fixture) {}, false, false, "has been down"},
		{"never seen", wasDown, stop, false, false, "if it has never run"},
		{"assigned again", epoch, func(f *fixture) { f.p.Assignment.Replicas = ids{1, 3} }, true, false, ""},
		{"the topic is gone", epoch, func(f *fixture) { f.state.ForgetTopic("t") }, true, false, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := withLog()
			d := deletionOf(f.p, 3)
			f.note(d)
			tc.change(f)
			if got := f.WorthNoting(d, tc.brokerEpoch); got != tc.worth {
				t.Errorf("WorthNoting is %t", got)
			}
			if got := f.MayDelete(d.PartitionReplica, tc.brokerEpoch); got != tc.sent {
				t.Errorf("MayDelete is %t", got)
			}
			f.wantWarnings(t, tc.warning)
			f.wantNote(t, tc.sent)
		})
	}
}

func TestOnlyALeaderEpochThatBrokersCheckIsNoted(t *testing.T) {
	t.Parallel()
	f := newFixture(quiet)
	for epoch, want := range map[int32]bool{0: true, kafka.NoEpoch: false, kafka.EpochDuringDelete: false} {
		f.p.LeaderEpoch = epoch
		if got := f.WorthNoting(deletionOf(f.p, 3), 13); got != want {
			t.Errorf("leader epoch %d: got %t", epoch, got)
		}
	}
}

func TestWhichAnswersSettleADeletion(t *testing.T) {
	t.Parallel()
	type answer = events.StopReplicaResponse
	tp := kafka.TopicPartition{Topic: "t"}
	for _, tc := range []struct {
		name    string
		change  func(*answer)
		settles bool
		warning string
	}{
		{"deleted", func(*answer) {}, true, ""},
		{"the partition is refused", func(a *answer) { a.Errors[tp] = kafka.FencedLeaderEpoch }, true, kafka.FencedLeaderEpoch.String()},
		{"the request is refused", func(a *answer) { a.Error = kafka.StaleControllerEpoch }, false, ""},
		{"the partition is left out", func(a *answer) { clear(a.Errors) }, false, ""},
		{"only stopped", func(a *answer) { a.Request.Partitions[0].Delete = false }, false, ""},
		{"of an earlier removal", func(a *answer) { a.Request.Partitions[0].LeaderEpoch-- }, false, ""},
		{"of another broker", func(a *answer) {
			a.Broker, a.Errors[tp] = 4, kafka.FencedLeaderEpoch
			a.Request.Partitions[0].LeaderEpoch = 0
		}, false, ""},
		{"about another topic", func(a *answer) { a.Request.Partitions[0].Topic = "u" }, false, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := withLog()
			d := deletionOf(f.p, 3)
			f.note(d)
			a := answerTo(d)
			tc.change(&a)
			for range 2 { // a second answer changes nothing
				f.Confirm(a)
				f.wantNote(t, !tc.settles)
			}
			f.wantWarnings(t, tc.warning)
		})
	}
}

func TestAnAnswerMayMixDeletionsWithOtherPartitions(t *testing.T) {
	t.Parallel()
	f := withLog()
	notOwed := []Deletion{deletionOf(f.addPartition("a", 0), 3), deletionOf(f.addPartition("t", 3), 3)}
	owed := []Deletion{deletionOf(f.p, 3), deletionOf(f.addPartition("t", 1), 3), deletionOf(f.addPartition("t", 2), 3)}
	f.note(owed...)
	a := answerTo(append(notOwed, owed...)...)
	for tp := range a.Errors {
		a.Errors[tp] = kafka.FencedLeaderEpoch
	}
	a.Errors[owed[1].TopicPartition] = kafka.KafkaStorageError
	f.Confirm(a)
	f.wantWarnings(t, "partitions:t-1 ", "partitions:t-0, t-2 ")
	f.wantNote(t, false)
}

// A leaving replica is noted, but its deletion has not been sent. MayDelete decides about it later.
func TestOnlyDeletionsThatWereSentAreUnanswered(t *testing.T) {
	t.Parallel()
	f := withLog()
	leaving := deletionOf(f.addPartition("t", 1), 3)
	f.leaving = append(f.leaving, leaving.PartitionReplica)
	sent := []Deletion{deletionOf(f.p, 3), deletionOf(f.p, 4), deletionOf(f.addPartition("u", 0), 3)}
	f.state.RemoveBroker(2) // no successor would repeat them, but they are owed all the same
	f.note(sent[2], sent[1], leaving, sent[0])
	f.WarnOfUnanswered()
	f.wantWarnings(t, "replicas:"+sent[0].String()+", "+sent[1].String()+", "+sent[2].String()+"]")

	f.BrokerGone(3)
	if line := f.lines.LastEntry(); line == nil || line.Data["broker"] != kafka.BrokerID(3) || line.Data["remedy"] == nil {
		t.Errorf("want the broker and a remedy in %v", line)
	}
	f.wantWarnings(t, "topic:t", "topic:u")
	f.WarnOfUnanswered()
	f.wantWarnings(t, "replicas:"+sent[1].String()+"]")

	f.Forget(sent[1].PartitionReplica)
	f.WarnOfUnanswered()
	f.wantWarnings(t)
	f.wantNote(t, true)
}
