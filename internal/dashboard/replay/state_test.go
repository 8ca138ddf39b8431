package replay

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// sending adds a request for orders-0 to some brokers, after the event's other rows.
func sending(e timeline.Event, kind string, to ...kafka.BrokerID) timeline.Event {
	for _, id := range to {
		e.Requests = append(e.Requests, timeline.Request{Kind: kind, To: id, Partitions: []string{"orders-0"}, Order: 9})
	}
	return e
}

// wantRoles checks the boxes of the brokers 1, 2 and so on in the last step.
func wantRoles(t *testing.T, ring *timeline.Ring, want ...string) {
	t.Helper()
	last, _ := ring.Extent()
	r := Build(ring, Query{Event: last, Follow: &kafka.TopicPartition{Topic: "orders"}})
	got := make([]string, len(want))
	for _, b := range r.Steps[len(r.Steps)-1].Brokers {
		if int(b.ID) <= len(got) {
			got[b.ID-1] = b.Says
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("the brokers are %q, want %q", got, want)
	}
}

func TestRolesDoNotOutliveMissingEvents(t *testing.T) {
	led := sending(playedMove(), "LeaderAndIsr", 1, 2)
	wantRoles(t, ringOf(led), "leader", "in sync")

	again := sending(watch(2, 500, "Reelect", zkpaths.Controller), "UpdateMetadata", 1, 2)
	again.TookOver, again.Epoch = true, 2
	wantRoles(t, ringOf(led, again), "leader", "in sync")
	again.Epoch = 3 // another process had the role meanwhile
	wantRoles(t, ringOf(led, again), "", "")

	first, second := proposal(0, eventlog.ViaAlterPartition, 0, 0, ids{1}, ids{1, 2}), proposal(500, eventlog.ViaAlterPartition, 2, 1, ids{2}, ids{2, 1})
	second.Broker = 2
	wantRoles(t, ringOf(first, second), "", "leader")
}

func TestNoReplicaMeansThatItWasDeleted(t *testing.T) {
	led := sending(playedMove(), "LeaderAndIsr", 1, 2)
	gone := sending(watch(2, 500, "TopicDeletion", zkpaths.DeleteTopics), "StopReplica", 1)
	gone.Requests[0].Deletes = 1
	gone.Writes = []timeline.Write{{Op: "delete", Path: zkpaths.TopicPath("orders"), Order: 10}}
	wantRoles(t, ringOf(led, gone), "no replica", "")
}

func TestLargeRequestGivesNoRoleToAReplicaOfUnknownState(t *testing.T) {
	large := changing(watch(2, 500, "ZkPartitionReassignment", zkpaths.ReassignPartitions), timeline.CauseReplicaOffline, 2, 2, ids{1, 2}, ids{1})
	large.Requests = []timeline.Request{{Kind: "LeaderAndIsr", To: 2, Omitted: 2000, Order: 9}}
	wantRoles(t, ringOf(sending(playedMove(), "LeaderAndIsr", 1, 2), large), "leader", "")
}

func TestUnregisteredBrokerIsDown(t *testing.T) {
	e := sending(playedMove(), "LeaderAndIsr", 1, 2)
	listed := watch(0, -500, "BrokerChange", zkpaths.BrokerIDs)
	listed.Values = []timeline.Value{{Path: zkpaths.BrokerIDs, Listed: true, Children: []string{"1", "2"}, Count: 2}}
	wantRoles(t, ringOf(listed, e), "leader", "in sync", "down")
}

func TestLateNoteOfAStartDoesNotUndoItsEffects(t *testing.T) {
	joined, started := sending(watch(3, 20, "BrokerChange", zkpaths.BrokerIDs), "LeaderAndIsr", 2), fault(19.9, "broker 2 started")
	joined.Brokers, joined.Joined, started.Fault = ids{2}, ids{2}, &eventlog.Fault{Op: "start"}
	wantRoles(t, ringOf(sending(playedMove(), "LeaderAndIsr", 1, 2), brokerLeft(2, 10), joined, started), "leader", "in sync")
}

// A write searches its parent's names, so all of them would make a replay quadratic in the topics.
func TestLongListKeepsItsCountAndFewNames(t *testing.T) {
	const topics = 1000
	w := newClusterState(nil)
	w.setZnode(timeline.Value{Path: zkpaths.BrokerTopics, Listed: true})
	write := func(op string, n int) {
		w.write(timeline.Write{Op: op, Path: zkpaths.TopicPath(fmt.Sprint("topic-", n))})
	}
	for n := range topics {
		write("create", n)
	}
	write("create", 0) // is listed already
	if v := w.znodes[zkpaths.BrokerTopics]; v.Count != topics || len(v.Children) != namedChildren {
		t.Errorf("%d children with %d names, want %d with %d", v.Count, len(v.Children), topics, namedChildren)
	}
	for n := range topics {
		write("delete", n)
		if got, want := w.znodes[zkpaths.BrokerTopics].Count, topics-n-1; got != want {
			t.Fatalf("%d children after deleting topic %d, want %d", got, n, want)
		}
	}
}
