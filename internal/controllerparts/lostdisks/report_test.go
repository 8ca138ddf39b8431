package lostdisks_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/lostdisks"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
)

// wantProblems takes a part of each row's sentence. It ends the test, so that callers can look at the rows.
func wantProblems(t *testing.T, rows []problem.Problem, want ...string) {
	t.Helper()
	if !slices.EqualFunc(rows, want, func(p problem.Problem, part string) bool { return strings.Contains(p.String(), part) }) {
		t.Fatalf("the problems are %q, want %q", rows, want)
	}
}

func (f *fixture) reportWaits(answersExpected bool) []problem.Problem {
	return f.event(func() {
		f.review()
		f.ReportWaits(answersExpected)
	})
}

func TestMissingFoldersAreCountedByBrokerAndTopic(t *testing.T) {
	t.Parallel()
	f := newFixture(3)
	led, deleted := f.addPartition("t", 0, replicas, 3, 3), f.addPartition("u", 0, replicas, none, 1)
	offline, alsoOffline := f.addPartition("t", 1, replicas, none, 1), f.addPartition("t", 2, replicas, none, 1)
	f.state.Queue("u")
	f.state.SetShuttingDown(3) // it still leads
	f.restartWithout(1, led, offline, alsoOffline, deleted)
	f.restartWithout(2, led, offline)
	want := []diskcheck.MissingReplicas{
		{Broker: 1, Topic: "t", Replicas: 3, Leaderless: 2},
		{Broker: 2, Topic: "t", Replicas: 2, Leaderless: 1},
		{Broker: 1, Topic: "u", Replicas: 1},
	}
	if got := f.CountMissing(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestABrokerIsNotBlamedForTopicsThatAreYoungerThanItsRegistration(t *testing.T) {
	t.Parallel()
	f := newFixture()
	old, young := f.addPartition("old", 0, ids{1}, none, 1), f.addPartition("young", 0, ids{1}, none, 1)
	justCreated := f.addPartition("just-created", 0, ids{1}, none, 1)
	old.Topic.Czxid, young.Topic.Czxid = f.zxid-50, f.zxid+50
	wantProblems(t, f.event(func() { f.restartWithout(1, young, justCreated) }))
	wantReplicas(t, "missing all the same", f.state.MissingFolders(), "just-created-0@1", "young-0@1")

	rows := f.event(func() { f.restartWithout(1, old, young, justCreated) })
	wantProblems(t, rows, "broker 1 waits: it has no folder for 1 of its 3 replicas (old-0)")
	wantBrokers(t, "concerned", rows[0].Brokers, 1)
}

func TestAnEmptyStartIsReported(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.restartWithout(1, f.addPartition("t", 0, ids{1}, none, 1), f.addPartition("t", 1, ids{1}, none, 1))
	rows := f.event(func() { f.ReportEmptyStart(f.review().startEmpty) })
	wantProblems(t, rows, "t-1 accepted, although the folder is missing on broker 1:")
	wantBrokers(t, "concerned", rows[0].Brokers, 1)
}

func TestTheReportOfAWaitFollowsTheAnswers(t *testing.T) {
	t.Parallel()
	const ended = "election of t-0 no longer waits"
	f := newFixture(2, 3)
	p := f.addPartition("t", 0, replicas, none, 1)
	wantProblems(t, f.reportWaits(true))
	f.restartWithout(1, p)
	wantProblems(t, f.reportWaits(true))
	wantProblems(t, f.reportWaits(false),
		"election of t-0 waits: broker 1 was the last in sync and has no folder for it, and there may be records on brokers 2")
	wantProblems(t, f.reportWaits(false))

	f.SetRecords(3, lacks(3))
	rows := f.reportWaits(false)
	wantProblems(t, rows, ended, "there are records on broker 3")
	wantBrokers(t, "concerned", rows[1].Brokers, 1, 3, 2)

	f.SetRecords(2, lacks(2, p))
	rows = f.reportWaits(true)
	wantProblems(t, rows, ended, "there are records on broker 3")
	wantBrokers(t, "concerned", rows[1].Brokers, 1, 3)

	// Broker 3 cannot be elected like this, so the remedy must not count on it.
	f.state.SetReplicaFailed(3, p.TopicPartition, true)
	wantProblems(t, f.reportWaits(true), ended, "there may be records on broker 3")
	f.remove(3)
	wantProblems(t, f.reportWaits(true))

	lead(p, 2, 2)
	wantProblems(t, f.reportWaits(true), ended)
}

func TestPartitionsOfATopicThatWaitForTheSameBrokersShareAReport(t *testing.T) {
	t.Parallel()
	f := newFixture(4)
	all := ids{1, 2, 3, 4}
	unreadable := f.addPartition("v", 3, all, none, 2)
	f.restartWithout(1,
		f.addPartition("t", 0, all, none, 2),
		f.addPartition("t", 1, all, none, 3, 4),
		f.addPartition("t", 2, all, none, 2),
		f.addPartition("u", 0, all, none, 2),
		// These do not wait because of the folder.
		f.addPartition("v", 0, all, 4, 4, 2),
		f.addPartition("v", 1, all, none, 4),
		f.addPartition("deleted", 0, all, none, 2),
		unreadable)
	f.state.Queue("deleted")
	unreadable.HasLeadership = false

	rows := f.event(func() { f.ReportWaits(true) })
	const reason = " waits: broker 1 has no folder for it, and the records are on broker "
	wantProblems(t, rows, "t-2"+reason+"2 ", "election of t-1"+reason+"3 ", "election of u-0"+reason+"2 ")
	if p := rows[0]; p.Topic != "t" || !slices.Equal(p.Partitions, []int32{0, 2}) || !strings.HasPrefix(p.Remedy, "start broker 2") {
		t.Errorf("the first problem is %#v", p)
	}
	wantBrokers(t, "concerned", rows[0].Brokers, 1, 2)

	f.register(2)
	wantProblems(t, f.event(func() { f.ReportWaits(true) }), "t-2 no longer waits", "u-0 no longer waits")
}

func TestASilentBrokerIsReportedUntilItAnswersOrDies(t *testing.T) {
	t.Parallel()
	f := newFixture(1)
	f.register(2)
	f.register(3)
	wantProblems(t, f.event(f.ReportUnverified), "broker 2 waits: it has not answered", "broker 3 waits: it has not answered")
	wantProblems(t, f.event(f.ReportUnverified))
	wantProblems(t, f.event(func() { f.SetFolders(2, nil, lacks(2)) }), "broker 2 no longer waits")
	wantProblems(t, f.event(func() { f.remove(3) }), "broker 3 no longer waits")
}

func TestEachBrokerThatRefusesIsReportedOnce(t *testing.T) {
	t.Parallel()
	f := newFixture()
	var unaskable lostdisks.Unaskable
	report := func(answers ...diskcheck.DiskAnswer) []problem.Problem {
		return f.event(func() { unaskable.Report(f.problems, answers) })
	}
	denies, tooOld := diskcheck.DiskAnswer{Broker: 2, Refusal: "denies it"}, diskcheck.DiskAnswer{Broker: 3, Refusal: "is too old"}
	wantProblems(t, report(lacks(1), lacks(3)))
	wantProblems(t, report(lacks(1), denies), "broker 2 accepted, although a lost disk would go unnoticed: broker 2 denies it")
	wantProblems(t, report(denies, tooOld), "broker 3 accepted, although a lost disk would go unnoticed: broker 3 is too old")
	wantProblems(t, report(denies, tooOld))
}
