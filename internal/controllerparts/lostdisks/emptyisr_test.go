package lostdisks_test

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// restartWithFailedDir is restartWithout for a broker whose log directory /b has failed.
func (f *fixture) restartWithFailedDir(id kafka.BrokerID, ps ...partition) {
	f.register(id)
	about, _ := f.FolderQuestion(id)
	answer := lacks(id, ps...)
	answer.FailedDirs = []string{"/b"}
	f.SetFolders(id, about, answer)
}

func (f *fixture) leavingISRs() []statemachine.Replica { return f.LeavingISRs(f.Review()) }

func TestOnlyALastMemberBesideRecordsLeavesItsISR(t *testing.T) {
	t.Parallel()
	f := newFixture(2, 3)
	written, idle := f.addPartition("written", 0, replicas, none, 1), f.addPartition("idle", 0, replicas, none, 1)
	notLast, emptied := f.addPartition("not-last", 0, replicas, none, 1, 9), f.addPartition("emptied", 0, replicas, none)
	damaged, deleted := f.addPartition("damaged", 0, replicas, none, 1), f.addPartition("deleted", 0, replicas, none, 1)
	f.restartWithout(1, written, idle, notLast, emptied, damaged, deleted)
	wantReplicas(t, "before any answer", f.leavingISRs())

	f.damage.ReportUnusable(zkpaths.PartitionStatePath(damaged.TopicPartition), "is not JSON", "")
	f.state.Queue("deleted")
	f.SetRecords(2, lacks(2, idle))
	wantReplicas(t, "after one answer", f.leavingISRs(), "written-0@1")
}

func TestAFailedDirectoryIsNamedAndStartsNothingEmpty(t *testing.T) {
	t.Parallel()
	f := newFixture()
	p := f.addPartition("t", 0, ids{1}, none, 1)
	p.Topic.Czxid = 1
	wantProblems(t, f.event(func() { f.restartWithFailedDir(1, p) }), "(t-0): its log directory /b has failed")
	rows := f.reportWaits(false)
	wantProblems(t, rows, "broker 1 was the last in sync, and its log directory /b has failed")
	const remedy = "repair /b and restart broker 1, which loses nothing; " +
		"if the disk is lost, replace it and restart the broker, and the partition starts empty"
	if rows[0].Remedy != remedy {
		t.Errorf("the remedy is %q", rows[0].Remedy)
	}
	wantProblems(t, f.event(f.WarnOfLeaving)) // there is no other replica to erase

	f.restartWithout(1, p)
	wantReplicas(t, "with a new disk", f.review().startEmpty, "t-0@1")
}

func TestTheRemedyForAFailedDirectoryKeepsTheGuard(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.restartWithFailedDir(1, f.addPartition("t", 0, ids{1, 2}, none, 1))
	rows := f.reportWaits(false)
	wantProblems(t, rows, "has failed, and there may be records on broker 2")
	if remedy := rows[0].Remedy; !strings.HasSuffix(remedy, "keep this controller running") || strings.Contains(remedy, "start empty") {
		t.Errorf("the remedy is %q", remedy)
	}
}

func TestAnInheritedEmptyISRNeedsAnElectionUnlessNoReplicaHasRecords(t *testing.T) {
	t.Parallel()
	f := newFixture(3)
	written, idle := f.addPartition("written", 0, ids{1, 3}, none), f.addPartition("idle", 0, replicas, none)
	f.restartWithout(1, written, idle)
	f.restartWithout(2, idle)
	f.review()
	f.SetRecords(1, lacks(1, idle))
	f.SetRecords(2, lacks(2, idle))
	f.SetRecords(3, lacks(3, idle))
	wantReplicas(t, "start empty", f.review().startEmpty, "idle-0@1")
	wantBrokers(t, "in sync", idle.InSync(idle.ISR), 1)

	rows := f.reportWaits(false)
	wantProblems(t, rows, "written-0 waits: its ISR is empty, broker 1 has no folder for it, and there are records on broker 3")
	const elect = "run zkcontroller elect unclean --partition written-0 --bootstrap-server HOST:PORT"
	const remedy = "if broker 1 still has its disk, mount it and restart the broker, then " + elect +
		"; if the disk is lost, " + elect + "; if broker 1 alone had some records, those are lost"
	if rows[0].Remedy != remedy {
		t.Errorf("the remedy is %q", rows[0].Remedy)
	}
}

func TestAPartitionThatStillNeedsTheGuardHasAReportOfItsOwn(t *testing.T) {
	t.Parallel()
	f := newFixture()
	emptied := f.addPartition("t", 0, ids{1, 2}, none)
	emptied.SetLastMember(1)
	f.restartWithout(1, emptied, f.addPartition("t", 1, ids{1, 2}, none, 1))
	rows := f.reportWaits(false)
	wantProblems(t, rows, "election of t-0 waits", "election of t-1 waits")
	for i, row := range rows {
		if needsGuard := i == 1; strings.Contains(row.Remedy, "keep this controller running") != needsGuard {
			t.Errorf("the remedy of the %s is %q", row.Subject, row.Remedy)
		}
	}
}
