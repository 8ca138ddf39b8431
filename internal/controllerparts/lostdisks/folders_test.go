package lostdisks_test

import (
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestEachRegistrationIsAskedOnce(t *testing.T) {
	t.Parallel()
	f := newFixture()
	p := f.addPartition("t", 0, ids{1, 2}, none, 1)
	listed := []kafka.Broker{{ID: 1}, {ID: 2, Epoch: 5}}
	if ask := f.Registered(listed); len(ask) != 2 || !f.state.Unverified(1) || !f.state.Unverified(2) {
		t.Fatalf("want both brokers to be unverified and asked, got %v", ask)
	}
	f.SetFolders(1, nil, lacks(1, p))

	// A BrokerChange that has waited finds the same registrations again.
	if ask := f.Registered(listed); len(ask) > 0 || f.state.Unverified(1) || !f.state.Unverified(2) {
		t.Errorf("the same registrations count as new: %v", ask)
	}
	wantReplicas(t, "missing", f.state.MissingFolders(), "t-0@1")

	listed[1].Epoch++
	if ask := f.Registered(listed); len(ask) != 1 || ask[0].ID != 2 || ask[0].Epoch != 6 {
		t.Errorf("after a restart of broker 2, %v are asked", ask)
	}
	wantReplicas(t, "missing after the restart of another broker", f.state.MissingFolders(), "t-0@1")
	f.register(1)
	wantReplicas(t, "missing after its own restart", f.state.MissingFolders())
}

func TestARegistrationByHandIsNeverAsked(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.register(2) // a process that has not answered
	f.byHand = ids{2}
	if f.register(2) || f.state.Unverified(2) {
		t.Error("it is asked for its folders, or is unverified")
	}
	f.restartWithout(1, f.addPartition("t", 0, ids{1, 2}, none, 1))
	o := f.review()
	wantBrokers(t, "asked for records", o.asked)
	wantReplicas(t, "released", o.released)
}

func TestABrokerShouldHaveTheFoldersOfPartitionsThatWereEverLed(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.register(1)
	if about, open := f.FolderQuestion(1); !open || about == nil {
		t.Errorf("without partitions the question is %#v, %t, want an empty list", about, open)
	}
	f.addPartition("led", 0, ids{2, 1}, 2, 2)
	f.addPartition("offline", 0, ids{1}, none, 1)
	f.addPartition("of-others", 0, ids{2}, 2, 2)
	f.addPartition("new", 0, ids{1}, none).ClearLeadership()
	unreadable := f.addPartition("unreadable", 0, ids{1}, none)
	unreadable.ClearLeadership()
	f.damage.ReportUnusable(zkpaths.PartitionStatePath(unreadable.TopicPartition), "is not JSON", "")
	about, _ := f.FolderQuestion(1)
	if got := fmt.Sprint(about); got != "[led-0 offline-0 unreadable-0]" {
		t.Errorf("the question is about %s", got)
	}

	answer := lacks(1, unreadable)
	answer.Lacking = append(answer.Lacking, kafka.TopicPartition{Topic: "deleted-meanwhile"})
	f.SetFolders(1, about, answer)
	f.review()
	wantReplicas(t, "missing", f.state.MissingFolders(), "unreadable-0@1")
	if _, open := f.FolderQuestion(1); open {
		t.Error("the question is open after its answer")
	}
}

// While a broker's failure waits for a witness, memory has its old registration.
func TestAnAnswerWaitsUntilMemoryHasItsRegistration(t *testing.T) {
	t.Parallel()
	f := newFixture(1)
	for _, id := range (ids{1, 2}) {
		b := f.nextRegistration(id)
		f.Registered([]kafka.Broker{b})
		if _, open := f.FolderQuestion(id); open {
			t.Errorf("the answer of broker %d would be taken too early", id)
		}
		f.state.SetBroker(b)
		if _, open := f.FolderQuestion(id); !open {
			t.Errorf("the answer of broker %d is never taken", id)
		}
	}
}

func TestMissingOnLeavesOutOtherBrokersAndDeletedTopics(t *testing.T) {
	t.Parallel()
	f := newFixture()
	kept, deleted := f.addPartition("t", 0, replicas, none, 1), f.addPartition("u", 0, replicas, none, 1)
	f.state.Queue("u")
	for _, id := range replicas {
		f.restartWithout(id, kept, deleted)
	}
	wantReplicas(t, "MissingOn", f.MissingOn(ids{1, 3}), "t-0@1", "t-0@3")
}

func TestAReassignmentDeletesReplicasOnlyIfItsTargetHasFolders(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		change func(*fixture, partition)
		want   bool
	}{
		{"all are verified", func(*fixture, partition) {}, true},
		{"a target is down", func(f *fixture, _ partition) { f.remove(4) }, false},
		{"a target is unverified", func(f *fixture, _ partition) { f.register(3) }, false},
		{"a target has no folder", func(f *fixture, p partition) { f.restartWithout(4, p) }, false},
		{"the old leader is unverified", func(f *fixture, _ partition) { f.register(1) }, false},
		{"an old follower is unverified", func(f *fixture, _ partition) { f.register(2) }, true},
		{"an old follower is down", func(f *fixture, _ partition) { f.remove(2) }, true},
	} {
		f := newFixture(1, 2, 3, 4)
		all := ids{3, 4, 1, 2}
		p := f.addPartition("t", 0, all, 1, all...)
		tc.change(f, p)
		if got := f.AllowsEnd(p, kafka.ReplicaAssignment{Replicas: all, Adding: ids{4}, Removing: ids{1, 2}}); got != tc.want {
			t.Errorf("%s: got %t", tc.name, got)
		}
		if got := f.AllowsEnd(p, kafka.ReplicaAssignment{Replicas: ids{3, 4, 1}, Removing: ids{1}}); got != tc.want {
			t.Errorf("%s: got %t for a single removal", tc.name, got)
		}
		if !f.AllowsEnd(p, kafka.ReplicaAssignment{Replicas: all, Adding: ids{4}}) {
			t.Errorf("%s: a reassignment that deletes nothing has to wait", tc.name)
		}
	}
}
