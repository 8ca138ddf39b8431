package lostdisks_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestTheGuardIsNeededWhileAMemberThatMayBeEmptyCouldBeElected(t *testing.T) {
	t.Parallel()
	// Each of these happens to broker 1.
	intact := func(*fixture, partition) {}
	empty := func(f *fixture, p partition) { f.restartWithout(1, p) }
	unverified := func(f *fixture, _ partition) { f.register(1) }
	stateWrittenAt := func(sinceRegistration int64) func(*fixture, partition) {
		return func(f *fixture, p partition) {
			f.register(1)
			f.StateRead(p, zkpaths.Stat{Mzxid: f.zxid + sinceRegistration})
		}
	}
	const notNeeded, isEmpty, mayBeEmpty = "", "empty", "unverified"
	for _, tc := range []struct {
		name   string
		leader kafka.BrokerID
		isr    ids
		change func(*fixture, partition)
		want   string
	}{
		{"intact", none, ids{1, 2}, intact, notNeeded},
		{"empty", none, ids{2, 1}, empty, isEmpty},
		{"unverified", none, ids{2, 1}, unverified, mayBeEmpty},
		{"empty, but out of sync", none, ids{2}, empty, notNeeded},
		{"empty, but another leads", 2, ids{1, 2}, empty, notNeeded},
		{"empty, and the leader is shutting down", 2, ids{1, 2}, func(f *fixture, p partition) {
			empty(f, p)
			f.state.SetShuttingDown(2)
		}, notNeeded},
		{"empty, and named as the leader", 1, ids{1, 2}, empty, isEmpty},
		{"the only replica", none, ids{1}, func(f *fixture, p partition) {
			p.Assignment.Replicas = ids{1}
			empty(f, p)
		}, notNeeded},
		{"of a topic that is being deleted", none, ids{1}, func(f *fixture, p partition) {
			f.state.Queue("t")
			empty(f, p)
		}, notNeeded},
		{"died unverified", none, ids{1}, func(f *fixture, _ partition) {
			f.register(1)
			f.remove(1)
			f.register(3)
		}, notNeeded},
		{"an unverified leader, elected since it registered", 1, ids{1, 2}, stateWrittenAt(+1), notNeeded},
		{"an unverified leader, elected before it registered", 1, ids{1, 2}, stateWrittenAt(-1), mayBeEmpty},
		{"that leader has its folder", 1, ids{1, 2}, func(f *fixture, p partition) {
			stateWrittenAt(-1)(f, p)
			f.SetFolders(1, nil, lacks(1))
			f.register(2)
		}, notNeeded},
		{"a leader whose restart waits for a witness", 1, ids{1, 2}, func(f *fixture, _ partition) {
			f.Registered([]kafka.Broker{f.nextRegistration(1)})
		}, mayBeEmpty},
	} {
		f := newFixture(1, 2)
		p := f.addPartition("t", 0, ids{1, 2}, tc.leader, tc.isr...)
		tc.change(f, p)
		var want []diskcheck.DoubtfulMember
		if tc.want != notNeeded {
			want = append(want, diskcheck.DoubtfulMember{Broker: 1, Partition: p.TopicPartition, Empty: tc.want == isEmpty})
		}
		if got := f.DoubtfulMembers(); !slices.Equal(got, want) {
			t.Errorf("%s: got %+v, want %+v", tc.name, got, want)
		}
	}
}

func TestEachDoubtfulBrokerIsListedOnce(t *testing.T) {
	t.Parallel()
	f := newFixture()
	first, second := f.addPartition("t", 0, replicas, none, 1, 2), f.addPartition("t", 1, replicas, none, 1, 2, 3)
	f.restartWithout(1, first, second)
	f.register(2)
	f.restartWithout(3, first, second)
	want := []diskcheck.DoubtfulMember{
		{Broker: 1, Partition: first.TopicPartition, Empty: true},
		{Broker: 2, Partition: first.TopicPartition},
		{Broker: 3, Partition: second.TopicPartition, Empty: true},
	}
	if got := f.DoubtfulMembers(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestLeavingNamesThePartitionsThatASuccessorWouldErase(t *testing.T) {
	t.Parallel()
	f := newFixture(2)
	p := f.addPartition("t", 0, ids{1, 2}, 2, 1, 2)
	f.restartWithout(1, p, f.addPartition("out-of-sync", 0, ids{1, 3}, none, 3), f.addPartition("deleted", 0, ids{1, 3}, none, 1))
	f.state.Queue("deleted")
	if rows := f.event(f.WarnOfLeaving); len(rows) > 0 {
		t.Fatalf("nothing is at risk, but it reports %v", rows)
	}
	lead(p, none, 1)
	if rows := f.event(f.WarnOfLeaving); len(rows) != 1 || !strings.Contains(rows[0].Reason, "replica of t-0, which") {
		t.Errorf("want a problem of t-0, got %v", rows)
	}
}
