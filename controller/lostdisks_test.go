package controller_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// fakeDisks answers the guard's questions. A broker has all its folders and no records, unless a test says otherwise.
type fakeDisks struct {
	noFolder map[kafka.BrokerID][]kafka.TopicPartition
	silent   map[kafka.BrokerID]bool

	asked map[kafka.BrokerID]diskcheck.DiskQuestion
	late  events.Event
}

func (d *fakeDisks) AskDisks(b kafka.Broker, q diskcheck.DiskQuestion, late events.Event) {
	d.asked[b.ID], d.late = q, late
}

func (d *fakeDisks) AwaitDisks([]kafka.BrokerID) {}

func (d *fakeDisks) DiskAnswer(id kafka.BrokerID, about []kafka.TopicPartition) (diskcheck.DiskAnswer, bool) {
	if d.asked[id] == diskcheck.WhichLackRecords {
		return diskcheck.DiskAnswer{Broker: id, Lacking: about}, !d.silent[id]
	}
	return diskcheck.DiskAnswer{Broker: id, Lacking: d.noFolder[id]}, !d.silent[id]
}

// guarded is a simulated cluster whose controller has the guard against lost disks.
type guarded struct {
	simulated
	disks *fakeDisks
}

func newGuarded(t *testing.T) guarded { return newGuardedWith(t, controller.Options{}) }

func newGuardedWith(t *testing.T, o controller.Options) guarded {
	disks := &fakeDisks{
		noFolder: map[kafka.BrokerID][]kafka.TopicPartition{},
		silent:   map[kafka.BrokerID]bool{},
		asked:    map[kafka.BrokerID]diskcheck.DiskQuestion{},
	}
	o.Disks = disks
	return guarded{newSimulated(t, o), disks}
}

// loseLastInSyncFolder makes broker 1 the only member of the ISR of gone-0, and restarts it without that folder.
// Brokers 2 and 3 are up. The controller takes their answers about records only when it gets fakeDisks.late.
func (s guarded) loseLastInSyncFolder() {
	for _, id := range []kafka.BrokerID{3, 2, 1} {
		s.Kill(id)
		s.must(s.Stabilize())
	}
	s.disks.noFolder[1] = []kafka.TopicPartition{gone0}
	for _, id := range []kafka.BrokerID{2, 3, 1} {
		s.must(s.Start(id, nil))
		s.must(s.Stabilize())
	}
}

func (s simulated) wantReplicasOfGone(when string, want ...kafka.BrokerID) {
	s.t.Helper()
	got := s.Active().Controller().State().Partition(gone0).Assignment.Replicas
	if !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		s.t.Fatalf("%s, %s has the replicas %v, want %v", when, gone0, got, want)
	}
}

// An empty start is followed by the elections of all leaderless partitions, which would shrink their ISRs.
func TestNoPartitionStartsEmptyWhileTheFailoverWaitsForAWitness(t *testing.T) {
	s := newGuarded(t)
	s.reassignGone(2)
	s.Crash(100)
	s.disks.noFolder[2] = []kafka.TopicPartition{gone0}
	s.killAll()(1)
	s.Candidate(101).Put(events.Startup{})
	s.must(s.Stabilize())

	if g := s.Active().Controller().Gauges(); !g.AwaitsWitness || len(g.Missing) != 1 {
		t.Errorf("the failover waits: %t; the missing folders are %+v, want that of %s", g.AwaitsWitness, g.Missing, gone0)
	}
	if l, _ := s.Leadership(kafka.TopicPartition{Topic: "kept"}); l.Leader != 1 || len(l.ISR) != 3 {
		t.Errorf("without a witness, kept-0 has got the leader %d and the ISR %v", l.Leader, l.ISR)
	}
}

// No follower joins the ISR here, so no later event would end the reassignment.
func TestReassignmentEndsWhenItsTargetStartsEmpty(t *testing.T) {
	s := newGuarded(t)
	s.Lagging[2], s.Lagging[3] = true, true
	s.loseLastInSyncFolder()
	s.reassignGone(1)
	s.wantReplicasOfGone("while the old replicas may have records", 1, 2, 3)

	s.Active().Put(s.disks.late)
	s.must(s.Stabilize())
	s.wantReplicasOfGone("after the empty start", 1)
}

// awaitingUnverifiedLeader returns a cluster in which gone-0 moves to broker 2, but its leader 1 has not answered the guard.
func awaitingUnverifiedLeader(t *testing.T) guarded {
	s := newGuarded(t)
	s.Crash(100)
	s.disks.silent[1] = true
	s.Candidate(101).Put(events.Startup{})
	s.must(s.Stabilize())
	s.reassignGone(2)
	s.wantReplicasOfGone("while the leader is unverified", 1, 2, 3)
	return s
}

func TestReassignmentEndsWhenTheFailureOfItsUnverifiedLeaderGetsAWitness(t *testing.T) {
	s := awaitingUnverifiedLeader(t)
	session := s.Brokers[2].Session
	s.killAll()(1)
	s.wantReplicasOfGone("without a witness", 1, 2, 3)

	s.Brokers[2].Session = session // broker 2 answers again
	s.Active().Put(events.BrokerChange{})
	s.must(s.Stabilize())
	s.wantReplicasOfGone("with a witness", 2)
}

func TestReassignmentEndsWhenItsOldLeaderAnswersLate(t *testing.T) {
	s := awaitingUnverifiedLeader(t)
	s.disks.silent[1] = false
	s.Active().Put(s.disks.late)
	s.must(s.Stabilize())
	s.wantReplicasOfGone("after its answer", 2)
}

// As in Kafka, only the start of a target broker repeats phase A.
func TestStartOfABrokerThatAReassignmentRemovesKeepsTheLeaderEpoch(t *testing.T) {
	s := newGuarded(t)
	s.Kill(2)
	s.Kill(3)
	s.must(s.Stabilize())
	s.reassignGone(1, 2)
	before, _ := s.Leadership(gone0)

	s.must(s.Start(3, nil))
	s.must(s.Stabilize())
	s.wantReplicasOfGone("while a target is down", 1, 2, 3)
	if after, _ := s.Leadership(gone0); after.LeaderEpoch != before.LeaderEpoch {
		t.Errorf("the leader epoch rose from %d to %d", before.LeaderEpoch, after.LeaderEpoch)
	}
}

// A leader that is shutting down has all records, while a follower that has crashed may have lost the end of its log.
func TestRestartedFollowerDoesNotReplaceALeaderThatIsShuttingDown(t *testing.T) {
	var o controller.Options
	o.Version = kafka.V2_6IV0 // such a leader can still add a follower to the ISR
	s := newGuardedWith(t, o)
	s.Kill(2)
	s.Kill(3)
	s.must(s.Stabilize())
	s.Active().Put(events.ControlledShutdown{Broker: 1, BrokerEpoch: s.Brokers[1].Epoch, Reply: func(kafka.ErrorCode, []kafka.TopicPartition) {}})
	s.must(s.Start(3, nil))
	s.must(s.Stabilize())
	if l, _ := s.Leadership(gone0); l.Leader != 1 || !slices.Contains(l.ISR, 3) {
		t.Fatalf("before the restart, the leader is %d and the ISR %v", l.Leader, l.ISR)
	}

	s.Lagging[3] = true
	s.must(s.Bounce(3))
	s.must(s.Stabilize())
	if l, _ := s.Leadership(gone0); l.Leader != 1 || !slices.Equal(l.ISR, []kafka.BrokerID{1}) {
		t.Errorf("the leader is %d and the ISR %v, want broker 1 alone", l.Leader, l.ISR)
	}
}

// Either of them may have the last copy, since the third member may be empty.
func TestMembersThatDieTogetherStayInTheISRBesideAnUnverifiedOne(t *testing.T) {
	s := newGuarded(t)
	s.Crash(100)
	s.disks.silent[3] = true
	s.Candidate(101).Put(events.Startup{})
	s.must(s.Stabilize())
	s.Kill(1)
	s.Kill(2)
	s.must(s.Stabilize())
	if l, _ := s.Leadership(gone0); l.Leader != kafka.NoLeader || len(l.ISR) != 3 {
		t.Errorf("the leader is %d and the ISR %v, want no leader and all three members", l.Leader, l.ISR)
	}
}
