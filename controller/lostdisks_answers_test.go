package controller_test

import (
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	noLeader      kafka.BrokerID = -1
	disksPatience                = 10 * time.Second
)

// emptyLastMember makes broker 1 the only member of the ISRs, and restarts it without the folder of gone-0. The other
// brokers are up, and have yet to say whether they have records.
func (s *scripted) emptyLastMember(others ...kafka.BrokerID) {
	s.killInTurn(others...)
	s.killInTurn(1)
	s.disks.lostGone[1] = true
	s.startInTurn(others...)
	s.Notes = nil
	s.startInTurn(1)
}

func TestBrokerThatAnswersPromptlyLeadsAtOnce(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(3, 2, 1)
	s.startInTurn(1)
	s.wantState("after the start", gone0, 1, 1)
}

func TestBrokerThatAnswersLateLeadsOnlyThen(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(3, 2, 1)
	s.disks.slow[1] = true
	s.Notes = nil
	s.startInTurn(1)
	s.wantState("before the answer", gone0, noLeader, 1)
	if s.sentLeaderAndISR(1, gone0) {
		t.Error("an unverified broker has got a LeaderAndIsr")
	}
	s.describeDisksLate(1)
	s.wantState("after the answer", gone0, 1, 1)
}

// The broker may have lost its disk between the two starts.
func TestAnswerFromBeforeASecondRestartDoesNotCount(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(3, 2, 1)
	s.disks.slow[1] = true
	s.startInTurn(1)
	s.disks.answer(1)
	s.disks.lostGone[1] = true
	s.startInTurn(1)
	s.handle(s.disks.late)
	s.wantState("after the first answer", kept0, noLeader, 1)

	s.describeDisksLate(1)
	s.wantState("after the second answer", kept0, 1, 1)
	s.wantState("after the second answer", gone0, noLeader, 1)
}

func TestReplicaWithoutAFolderLeavesTheISRAndWaitsForAVerifiedLeader(t *testing.T) {
	for name, late := range map[string]bool{"prompt answer": false, "late answer": true} {
		t.Run(name, func(t *testing.T) {
			s := newScripted(t)
			s.disks.lostGone[2] = true
			s.disks.slow[1], s.disks.slow[2] = true, late
			s.replaceController()
			s.must(s.Bounce(2))
			s.must(s.Stabilize())
			if late {
				s.describeDisksLate(2)
			}
			s.wantState("while the leader is unverified", gone0, 1, 1, 3)
			s.wantState("while the leader is unverified", kept0, 1, 1, 2, 3)
			if s.sentLeaderAndISR(2, gone0) {
				t.Error("the replica without a folder has got a LeaderAndIsr")
			}
			s.describeDisksLate(1)
			s.wantState("behind a verified leader", gone0, 1, 1, 2, 3)
		})
	}
}

func TestLeaderWithoutAFolderIsReplacedAndThenFollows(t *testing.T) {
	s := newScripted(t)
	s.disks.lostGone[1] = true
	s.replaceController()
	s.must(s.Bounce(1))
	s.must(s.Stabilize())
	s.wantState("after the failover", gone0, 2, 1, 2, 3)
	s.wantState("after the failover", kept0, 1, 1, 2, 3)
}

func TestPartitionStartsEmptyOnlyWhenAllOtherReplicasHaveDeniedRecords(t *testing.T) {
	s := newScripted(t)
	s.startInTurn(4)
	s.reassignGone(1, 2, 3, 4)
	s.emptyLastMember(2, 3, 4)
	s.describeDisksLate(3)
	s.wantState("after one answer of three", gone0, noLeader, 1)
	if s.sentLeaderAndISR(1, gone0) {
		t.Error("the replica without a folder has got a LeaderAndIsr")
	}
	s.describeDisksLate(2, 4)
	s.wantState("after all answers", gone0, 1, 1, 2, 3, 4)
	if !s.logged("partitions start empty") {
		t.Error("the empty start is not reported")
	}
}

func TestPartitionStaysOfflineIfAnotherReplicaHasRecords(t *testing.T) {
	s := newScripted(t)
	s.disks.hasRecords[3] = true
	s.emptyLastMember(2, 3)
	s.describeDisksLate(2, 3)
	s.wantState("after all answers", gone0, noLeader)
	if !s.logged("partitions stay offline") {
		t.Error("the wait is not reported")
	}
}

// In a quiet cluster, no later event may come.
func TestOtherEmptyReplicasAreReleasedInTheEventOfAnEmptyStart(t *testing.T) {
	s := newScripted(t)
	s.disks.lostGone[2] = true
	s.emptyLastMember(2, 3)
	s.disks.answer(2)
	s.disks.answer(3)
	s.Active().Put(s.disks.late)
	s.Active().Step()
	if !s.sentLeaderAndISR(2, gone0) {
		t.Error("broker 2 has got no LeaderAndIsr")
	}
}

// Until then, the absent member may have the last copy.
func TestAbsentMemberLeavesTheISRAfterALateAnswer(t *testing.T) {
	s := newScripted(t)
	s.disks.slow[1], s.disks.slow[2] = true, true
	s.replaceController()
	s.Kill(3)
	s.must(s.Stabilize())
	s.wantState("while the others are unverified", gone0, 1, 1, 2, 3)
	s.describeDisksLate(1)
	s.wantState("after the answer", gone0, 1, 1, 2)
}

// In a large cluster, each late answer would otherwise go through all replicas of the absent brokers again.
func TestLateAnswerLeavesAloneTheAbsentReplicasThatCannotLeaveAnISR(t *testing.T) {
	s := newScripted(t)
	s.createTopic("last-member", 3, 2)
	s.createTopic("unrelated", 1, 3)
	s.Lagging[2], s.Lagging[3] = true, true
	s.ChangeISR(s.Brokers[3], kafka.TopicPartition{Topic: "last-member"}, []kafka.BrokerID{3})
	s.ChangeISR(s.Brokers[1], kept0, []kafka.BrokerID{1, 2})
	s.ChangeISR(s.Brokers[1], gone0, []kafka.BrokerID{1, 2})
	s.must(s.Stabilize())
	s.disks.slow[1], s.disks.slow[2] = true, true
	s.replaceController()
	s.killInTurn(3)

	s.records = nil
	s.describeDisksLate(2)
	if got := s.transitionsOn(3); len(got) > 0 {
		t.Errorf("the answer of broker 2 has caused the transitions %+v", got)
	}
}

func TestReplicaWithoutAFolderLeavesTheISRWhenTheFailoverGetsItsWitness(t *testing.T) {
	s := newScripted(t)
	s.startInTurn(4)
	s.reassignGone(1, 2, 3, 4)
	s.disks.lostGone[2] = true
	s.Lagging[2] = true
	s.witnesses.silent = true
	s.replaceController()
	s.killInTurn(4)
	s.wantState("without a witness", gone0, 1, 1, 2, 3, 4)
	s.witnessLate()
	s.wantState("with a witness", gone0, 1, 1, 3)
}

func TestReassignmentWaitsForTheAnswerOfItsTargetAndOfItsLeader(t *testing.T) {
	for name, slow := range map[string]kafka.BrokerID{"leader": 1, "target": 3} {
		t.Run(name, func(t *testing.T) {
			s := newScripted(t)
			s.disks.slow[slow] = true
			s.failOver()
			s.reassignGone(2, 3)
			s.wantReplicasOfGone("before the answer", 1, 2, 3)
			s.describeDisksLate(slow)
			s.wantReplicasOfGone("after the answer", 2, 3)
		})
	}
}

func TestReassignmentEndsWhenItsUnverifiedLeaderFails(t *testing.T) {
	s := newScripted(t)
	s.disks.slow[1] = true
	s.failOver()
	s.reassignGone(2)
	s.killInTurn(1)
	s.wantReplicasOfGone("after the failure", 2)
}

func TestTopicWithAMissingFolderCanBeDeleted(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(3)
	s.create(zkpaths.DeleteTopicPath("gone"), nil)
	s.must(s.Stabilize())
	s.disks.lostGone[3] = true
	s.startInTurn(3)
	if !s.deleted() {
		t.Error("the topic is not deleted")
	}
}

func TestUnverifiedBrokersAreReportedWhenTheLastHasHadItsTime(t *testing.T) {
	s := newScripted(t)
	s.disks.slow[2], s.disks.slow[3] = true, true
	s.startInTurn(2)
	s.Advance(disksPatience / 2)
	s.startInTurn(3)
	due := s.ZK.Now + disksPatience
	s.Advance(time.Second)
	s.startInTurn(4) // a prompt answer does not put the report off
	s.wantAt(due, "the report", func() bool { return s.logged("does not list its replicas") })
}

func TestWaitForAnswersAboutRecordsIsReportedWhenTheyAreOverdue(t *testing.T) {
	s := newScripted(t)
	s.emptyLastMember(2, 3)
	s.wantAt(s.ZK.Now+disksPatience, "the report", func() bool { return s.logged("partitions stay offline") })
}

func TestBrokerThatRefusesTheQuestionIsReported(t *testing.T) {
	s := newScripted(t)
	s.disks.refusal = "denies DescribeLogDirs"
	s.startInTurn(3)
	if !s.logged("brokers that cannot be asked") {
		t.Error("the refusal is not reported")
	}
}

func TestLeavingTheRoleWarnsOfAnEmptyLastMember(t *testing.T) {
	s := newScripted(t)
	s.emptyLastMember(2, 3)
	s.handle(events.Shutdown{})
	if !s.logged("unless the next controller has the guard too") {
		t.Error("the controller has left without a warning")
	}
}

func TestUnverifiedLeaderIsDoubtfulOnlyIfItHasRestartedSinceItsElection(t *testing.T) {
	s := newScripted(t)
	s.disks.slow[1] = true
	s.failOver()
	if got := s.doubtful(); len(got) > 0 {
		t.Errorf("without a restart, the doubtful members are %+v", got)
	}
	s.replaceController()
	s.must(s.Bounce(1))
	s.must(s.Stabilize())
	if got := s.doubtful(); len(got) != 1 || got[0].Broker != 1 {
		t.Errorf("after a restart, the doubtful members are %+v, want broker 1", got)
	}
}

func TestMissingFoldersAreCountedUntilTheirBrokerFails(t *testing.T) {
	s := newScripted(t)
	s.emptyLastMember(2, 3)
	want := []diskcheck.MissingReplicas{{Broker: 1, Topic: "gone", Replicas: 1, Leaderless: 1}}
	if g := s.Active().Controller().Gauges(); !g.GuardsLostDisks || !slices.Equal(g.Missing, want) {
		t.Errorf("the guard is on: %t; the missing folders are %+v, want %+v", g.GuardsLostDisks, g.Missing, want)
	}
	s.killInTurn(1)
	if got := s.Active().Controller().Gauges().Missing; len(got) > 0 {
		t.Errorf("after the failure, the missing folders are %+v", got)
	}
}

// A replay has no brokers to ask.
func TestEventLogHasTheAnswersAboutDisks(t *testing.T) {
	s := newScripted(t)
	s.disks.slow[2] = true
	s.failOver()
	s.describeDisksLate(2)
	var got []kafka.BrokerID
	for _, r := range s.records {
		for _, answer := range r.DiskAnswers {
			got = append(got, answer.Broker)
		}
	}
	if want := []kafka.BrokerID{1, 3, 2}; !slices.Equal(got, want) {
		t.Errorf("the event log has the answers of %v, want %v", got, want)
	}
}

// A broker that has just registered would get both questions.
func TestQuestionForAWitnessIsWithdrawnBeforeTheWaitForFolders(t *testing.T) {
	s := newScripted(t)
	var open []bool
	s.disks.onAwait = func() { open = append(open, s.witnesses.asked) }
	s.startInTurn(4)
	if !slices.Equal(open, []bool{false}) {
		t.Errorf("the question was open during the waits: %v, want [false]", open)
	}
}
