package controller_test

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
)

// withEmptyISR returns a cluster in which broker 1 was the last in sync and has no folder of gone-0, broker 3 has
// records, and broker 2 has none.
func withEmptyISR(t *testing.T) *scripted {
	s := newScripted(t)
	s.disks.hasRecords[3] = true
	s.emptyLastMember(2, 3)
	s.describeDisksLate(2, 3)
	s.wantState("after all answers", gone0, noLeader)
	return s
}

func (s *scripted) uncleanElections() (n int) {
	for _, r := range s.records {
		for _, d := range r.Transitions {
			if d.Unclean {
				n++
			}
		}
	}
	return n
}

func TestOneAnswerWithRecordsEmptiesTheISR(t *testing.T) {
	s := newScripted(t)
	s.disks.hasRecords[3] = true
	s.emptyLastMember(2, 3)
	s.wantState("before any answer", gone0, noLeader, 1)
	s.describeDisksLate(3)
	s.wantState("while broker 2 has yet to answer", gone0, noLeader)
	s.wantState("beside it", kept0, 1, 1, 2, 3)
	if s.sentLeaderAndISR(1, gone0) {
		t.Error("the replica without a folder has got a LeaderAndIsr")
	}
}

func TestEmptyISRIsWrittenOnce(t *testing.T) {
	s := withEmptyISR(t)
	before, _ := s.Leadership(gone0)
	s.handle(events.BrokerChange{})
	s.startInTurn(1)
	s.describeDisksLate(2, 3)
	if after, _ := s.Leadership(gone0); after.ZKVersion != before.ZKVersion {
		t.Errorf("the state went from %+v to %+v", before, after)
	}
}

func TestLastMemberLeadsCleanlyWhenItsFolderReturns(t *testing.T) {
	s := withEmptyISR(t)
	s.disks.lostGone[1] = false
	s.startInTurn(1)
	s.wantState("with the folder", gone0, 1, 1, 2, 3)
	if n := s.uncleanElections(); n > 0 {
		t.Errorf("%d elections were unclean", n)
	}
}

// The folder may be back, so its records must not be given up.
func TestUnverifiedLastMemberPreventsAnUncleanElection(t *testing.T) {
	s := withEmptyISR(t)
	s.disks.lostGone[1], s.disks.slow[1] = false, true
	s.startInTurn(1)
	s.handle(events.ElectLeaders{Partitions: []kafka.TopicPartition{gone0}, Unclean: true, Reply: func(kafka.ErrorCode, []events.ElectionResult) {}})
	s.wantState("before its answer", gone0, noLeader)
	s.describeDisksLate(1)
	s.wantState("after its answer", gone0, 1, 1, 2, 3)
}

// A controller without the guard may have had the role in between, and let the broker create an empty folder.
func TestNextTermDoesNotElectTheLastMember(t *testing.T) {
	s := withEmptyISR(t)
	s.disks.lostGone[1] = false
	s.failOver()
	s.startInTurn(1)
	s.wantState("in the next term", gone0, noLeader)
	if remedy := s.remedyOf("state change failed"); !strings.Contains(remedy, "zkcontroller elect unclean") {
		t.Errorf("the remedy is %q", remedy)
	}
}

func TestLastMemberIsForgottenOnceAnotherHasLed(t *testing.T) {
	s := withEmptyISR(t)
	s.Lagging[1], s.Lagging[3] = true, true
	s.handle(events.ElectLeaders{Partitions: []kafka.TopicPartition{gone0}, Unclean: true, Reply: func(kafka.ErrorCode, []events.ElectionResult) {}})
	s.wantState("after the unclean election", gone0, 2, 2)
	if p := s.Active().Controller().State().Partition(gone0); len(p.InSync(nil)) > 0 {
		t.Errorf("%v still count as in sync", p.InSync(nil))
	}
}

func TestUnverifiedLastMemberStaysInTheISR(t *testing.T) {
	s := newScripted(t)
	s.disks.hasRecords[3], s.disks.slow[1] = true, true
	s.emptyLastMember(2, 3)
	s.describeDisksLate(2, 3)
	s.wantState("while broker 1 has yet to answer", gone0, noLeader, 1)
}

func TestLeavingTheRoleWithAnEmptyISRWarnsOfNothing(t *testing.T) {
	s := withEmptyISR(t)
	if doubtful := s.doubtful(); len(doubtful) > 0 {
		t.Errorf("the guard is needed for %+v", doubtful)
	}
	if remedy := s.remedyOf("partitions stay offline"); remedy == "" || strings.Contains(remedy, "this controller") {
		t.Errorf("the remedy is %q", remedy)
	}
	s.handle(events.Shutdown{})
	if s.logged("leaving the role") {
		t.Error("the controller warns of its successor")
	}
}

func TestWayOutOfAnEmptyISRWithoutRecordsHasAnElection(t *testing.T) {
	s := withEmptyISR(t)
	s.Notes = nil
	s.killInTurn(3)
	if remedy := s.remedyOf("partitions stay offline"); !strings.Contains(remedy, "--guard-lost-disks=false, then run zkcontroller elect unclean") {
		t.Errorf("the remedy is %q", remedy)
	}
}

func TestLastMemberWithAFailedDirectoryStaysInTheISR(t *testing.T) {
	for _, othersHaveRecords := range []bool{true, false} {
		s := newScripted(t)
		s.disks.hasRecords[3] = othersHaveRecords
		s.disks.failedDirs[1] = []string{"/disk2/kafka"}
		s.emptyLastMember(2, 3)
		s.describeDisksLate(2, 3)
		s.wantState("with the failed directory", gone0, noLeader, 1)
		remedy := s.remedyOf("partitions stay offline, because a log directory has failed")
		needsGuard := strings.Contains(remedy, "keep this controller running")
		if !strings.HasPrefix(remedy, "repair /disk2/kafka and restart broker 1") || needsGuard != othersHaveRecords {
			t.Errorf("the remedy is %q", remedy)
		}
		if s.logged("partitions start empty") {
			t.Error("an empty start is reported")
		}

		delete(s.disks.failedDirs, 1) // the disk is replaced
		s.startInTurn(1)
		s.describeDisksLate(2, 3)
		if othersHaveRecords {
			s.wantState("with a new disk", gone0, noLeader)
		} else {
			s.wantState("with a new disk", gone0, 1, 1, 2, 3)
		}
	}
}

// Broker 4 may have the last copy, although the reassignment is still adding it.
func TestNoReplicaIsDeletedWhileTheISRIsEmpty(t *testing.T) {
	s := newScripted(t)
	s.startInTurn(4)
	s.Lagging[4] = true
	s.reassignGone(1, 2, 3, 4)
	s.disks.hasRecords[4] = true
	s.emptyLastMember(2, 3, 4)
	s.describeDisksLate(2, 3, 4)
	s.wantState("after all answers", gone0, noLeader)

	_, err := reassign.FromRequest(s.Active().Controller().State(), gone0, nil, true)
	if err == nil || !strings.Contains(err.Error(), "the ISR is empty") {
		t.Errorf("the cancellation gets the error %v", err)
	}
}
