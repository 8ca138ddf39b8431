package replay

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const statePath = "/brokers/topics/orders/partitions/0/state"

func playedMove() timeline.Event {
	return changing(watch(1, 0, "ZkPartitionReassignment", zkpaths.ReassignPartitions), timeline.CauseEpochBump, 1, 1, ids{1, 2}, ids{1, 2})
}

// A leader's lines can reach the timeline anywhere among the controller's events, with any time.
func TestVersionsOrderALeadersOwnWrite(t *testing.T) {
	const znode = zkpaths.ISRNotifications + "/isr_change_0000000000"
	notified := watch(3, 7, "IsrChangeNotification", zkpaths.ISRNotifications)
	notified.Values = []timeline.Value{{Path: znode}}
	notified.Requests = []timeline.Request{{Kind: "UpdateMetadata", To: 2, Partitions: []string{"orders-0"}, Order: 1}}
	events := []any{playedMove(),
		changing(watch(2, 0.1, "PartitionReassignmentIsrChange", statePath), timeline.CauseReplicaOffline, 3, 2, ids{1, 2, 3}, ids{1, 3}), notified}
	for written := range len(events) + 1 {
		for announced := max(written, 2); announced <= len(events); announced++ {
			t.Run(fmt.Sprint(written, announced), func(t *testing.T) {
				skew := float64(written-1) * 3
				change := proposal(skew, eventlog.ViaZnode, 1, 1, ids{1, 2}, ids{1, 2, 3})
				batch := eventlog.Announcement{Time: at(skew + 7), Broker: 1, Changes: 1, ReleasedBy: isrnotify.ByLinger,
					Batch: &eventlog.Batch{Znodes: []string{znode}, Partitions: []kafka.TopicPartition{{Topic: "orders"}}, Clocks: *change.Proposal.Clocks}}
				r := latest(t, ringOf(slices.Insert(slices.Insert(slices.Clone(events), announced, any(batch)), written, any(change))...))
				wantSteps(t, r, "queues ZkPartitionReassignment", "raises the leader epoch", "proposes the ISR [1,2,3]", "Broker 1 writes the ISR [1,2,3] itself",
					"queues PartitionReassignmentIsrChange", "removes broker 2 from the ISR", "(the linger), so it announces 1 ISR change",
					"queues IsrChangeNotification", "sends UpdateMetadata")
				for i, want := range map[int]string{0: "[1,2] ", 2: "[1,2] [1,2,3]", 3: "[1,2,3] "} {
					if b := r.Steps[i].Brokers[0]; b.ISR+" "+b.Proposed != want {
						t.Errorf("in step %d the leader has the ISR %s and proposes %s, want %s", i+1, b.ISR, b.Proposed, want)
					}
				}
				for i, want := range map[int]string{3: "orders-0 0 of 5 s", 6: "orders-0 5 of 5 s"} {
					if b := r.Steps[i].Brokers[0].Batch; b.Partitions+" "+b.Clocks[0].Says != want || !b.Clocks[0].Lit || b.Clocks[1].Lit {
						t.Errorf("step %d has the batch %+v, want %s", i+1, b, want)
					}
				}
				if before, after := r.Steps[0].Brokers[0].Batch, r.Steps[7].Brokers[0].Batch; before != nil || after.Clocks != nil {
					t.Errorf("the batch is %+v at first, and %+v after its announcement", before, after)
				}
			})
		}
	}
}

func TestVersionsPutAlterPartitionAroundItsEvent(t *testing.T) {
	granted := changing(watch(2, 0.1, "AlterPartitionReceived", ""), timeline.CauseAlterPartition, 2, 1, ids{1, 2}, ids{1, 2, 3})
	granted.Cause = &cause.Cause{Request: "AlterPartition"}
	for place := range 3 {
		change := proposal(0, eventlog.ViaAlterPartition, 1, 1, ids{1, 2}, ids{1, 2, 3})
		r := latest(t, ringOf(slices.Insert([]any{playedMove(), granted}, place, any(change))...))
		wantSteps(t, r, "queues ZkPartitionReassignment", "raises the leader epoch", "asks the controller for the ISR [1,2,3]",
			"takes the AlterPartition request of broker 1", "writes the ISR [1,2,3]", "answer confirms")
		written, confirmed := r.Steps[4].Brokers[0], r.Steps[5].Brokers[0]
		if written.ISR != "[1,2]" || written.Maximal != "[1,2,3]" || confirmed.ISR != "[1,2,3]" || confirmed.Maximal != "" || confirmed.Batch != nil {
			t.Errorf("the leader is %+v after the write, and %+v after the answer", written, confirmed)
		}
	}
}

func TestOfLargeBatchesOnlyTheLeadersIsTold(t *testing.T) {
	lines := []any{playedMove(), proposal(1, eventlog.ViaZnode, 1, 1, ids{1, 2}, ids{1, 2, 3})}
	for id := range kafka.BrokerID(3) {
		znode := fmt.Sprint(zkpaths.ISRNotifications, "/", id)
		notified := watch(uint64(id+2), 7, "IsrChangeNotification", zkpaths.ISRNotifications)
		notified.Values, notified.Requests = []timeline.Value{{Path: znode}}, []timeline.Request{{Kind: "UpdateMetadata", To: id, Omitted: 500, Order: 1}}
		lines = append(lines, eventlog.Announcement{Time: at(7), Broker: id, Changes: 500, Batch: &eventlog.Batch{Znodes: []string{znode}}}, notified)
	}
	wantSteps(t, latest(t, ringOf(lines...)), "queues ZkPartitionReassignment", "raises the leader epoch", "proposes the ISR", "writes the ISR",
		"Broker 1 checks", "queues IsrChangeNotification", "UpdateMetadata to broker 1")
}

func TestLineOfAnOldLogFollowsTheEventOfItsMillisecond(t *testing.T) {
	line, event := proposal(0, "", 0, 0, ids{1, 2}, ids{1, 2, 3}), playedMove()
	line.Proposal, event.Time = nil, at(0.0004)
	wantSteps(t, latest(t, ringOf(line, event)), "queues ZkPartitionReassignment", "raises the leader epoch", "changes the ISR of orders-0 to [1,2,3]")
}

func TestLastingProposalIsDrawnUntilItsAnswer(t *testing.T) {
	ended := proposal(60, eventlog.ViaAlterPartition, 1, 1, ids{1, 2}, ids{1, 2, 3})
	waits := ended
	waits.Time, waits.Proposal = at(11), new(*ended.Proposal)
	ended.Proposal.Began, waits.Proposal.Began, waits.Proposal.Waits, waits.Proposal.Result = at(10), at(10), true, "no answer"
	lines := []any{playedMove(), fault(10, "broker 3 resumed"), waits}
	r := latest(t, ringOf(lines...))
	wantSteps(t, r, "Broker 3 resumed", "asks the controller", "still unconfirmed")
	later := latest(t, ringOf(append(lines, fault(59, "broker 1 healed"), ended)...))
	wantSteps(t, later, "Broker 1 healed", "answer confirms")
	for i, s := range []Step{r.Steps[2], later.Steps[0], later.Steps[1]} {
		if got, want := s.Brokers[0].Maximal, []string{"[1,2,3]", "[1,2,3]", ""}[i]; got != want {
			t.Errorf("at %q the maximal ISR is %q, want %q", s.Says, got, want)
		}
	}
}

func TestMaximalISRKeepsALeavingFollower(t *testing.T) {
	r := latest(t, ringOf(proposal(30, eventlog.ViaAlterPartition, 1, 1, ids{1, 2}, ids{1})))
	wantSteps(t, r, "without broker 2", "answer confirms")
	if b := r.Steps[0].Brokers[0]; b.Maximal != "[1,2]" {
		t.Errorf("the leader is %+v", b)
	}
}

// The controller's event is recorded at its end, when the leader may have acted on its requests already.
func TestQuickLeaderOfAnEarlierChangeKeepsItsISR(t *testing.T) {
	grown := proposal(0, eventlog.ViaZnode, 1, 1, ids{1, 2}, ids{1, 2, 3})
	r := Build(ringOf(grown, playedMove(), fault(10, "broker 2 resumed")), Query{Event: 3, Follow: &kafka.TopicPartition{Topic: "orders"}})
	if got := r.Steps[0].Own[1].Says; got != "leader 1, ISR [1,2,3], leader epoch 1" {
		t.Errorf("the state znode has %s", got)
	}
}

func TestFollowerCatchesUpAfterItHasRegistered(t *testing.T) {
	joined := sending(watch(1, 0.1, "BrokerChange", zkpaths.BrokerIDs), "LeaderAndIsr", 2)
	joined.Brokers, joined.Joined = ids{2}, ids{2}
	r := latest(t, ringOf(fault(0, "broker 2 started"), proposal(0.2, eventlog.ViaZnode, 1, 1, ids{1}, ids{1, 2}), joined))
	wantSteps(t, r, "started", "broker 2 joined", "sends LeaderAndIsr", "has caught up", "writes the ISR")
}

func TestLineOfAnotherPartitionLeavesTheOrderAlone(t *testing.T) {
	joined := sending(watch(1, 0.1, "BrokerChange", zkpaths.BrokerIDs), "LeaderAndIsr", 2)
	joined.Brokers, joined.Joined = ids{2}, ids{2}
	own := proposal(0.2, eventlog.ViaZnode, 1, 1, ids{1}, ids{1, 2})
	other := own
	other.Partition = 1
	r := Build(ringOf(fault(0, "broker 2 started"), own, other, joined), Query{Event: 1, Follow: &kafka.TopicPartition{Topic: "orders"}})
	wantSteps(t, r, "started", "broker 2 joined", "sends LeaderAndIsr", "has caught up", "writes the ISR")
}

func TestReplacedLeadersProposalKeepsItsPlace(t *testing.T) {
	stuck := proposal(8, eventlog.ViaAlterPartition, 0, 0, ids{1, 2}, ids{1})
	stuck.Proposal.Waits, stuck.Proposal.Result = true, "it has had no answer for a second"
	later := changing(watch(1, 0, "ZkPartitionReassignment", zkpaths.ReassignPartitions), timeline.CauseEpochBump, 5, 5, ids{1, 2}, ids{1, 2})
	r := Build(ringOf(later, stuck), Query{From: 1})
	wantSteps(t, r, "queues ZkPartitionReassignment", "raises the leader epoch", "asks the controller", "still unconfirmed")
}

// A BrokerChange that resumes a reassignment reads the state znode after it has sent its requests. By then the broker
// can be in the ISR, so the leader's steps come first.
func TestBrokerThatCatchesUpDuringItsBrokerChangeIsRegistered(t *testing.T) {
	left := changing(watch(1, 0, "BrokerChange", zkpaths.BrokerIDs), timeline.CauseReplicaOffline, 1, 1, ids{1, 2}, ids{1})
	left.Left, left.Values = ids{2}, []timeline.Value{{Path: zkpaths.BrokerIDs, Listed: true, Children: []string{"1", "3"}, Count: 2}}
	started := fault(10, "broker 2 started")
	started.Brokers, started.Fault = ids{2}, &eventlog.Fault{Op: "start"}
	joined := changing(watch(2, 10, "BrokerChange", zkpaths.BrokerIDs), timeline.CauseEpochBump, 3, 2, ids{1, 2}, ids{1, 2})
	joined.Joined = ids{2}
	s := latest(t, ringOf(left, started, joined, proposal(10, eventlog.ViaZnode, 1, 1, ids{1}, ids{1, 2}))).Steps[1]
	if box, registered := s.Brokers[1].Says, s.Watchers[0].Says; box == "starting" || registered != "1, 2, 3" {
		t.Errorf("%q draws broker 2 as %q, and /brokers/ids as %s", s.Says, box, registered)
	}
}

func bounce(seconds float64) timeline.Event {
	e := fault(seconds, "broker 2 killed and started again")
	e.Fault = &eventlog.Fault{Op: "bounce"}
	return e
}

// wantFollower checks that broker 2 follows broker 1 in some steps.
func wantFollower(t *testing.T, steps []Step) {
	t.Helper()
	for _, s := range steps {
		if box := s.Brokers[1]; box.Follows != "broker 1" || box.Caveat == NotRegistered {
			t.Errorf("%q draws broker 2 as %+v", s.Says, box)
		}
	}
}

// After a quick restart, /brokers/ids has listed the broker all along.
func TestBouncedBrokerThatCatchesUpDuringItsBrokerChangeFollows(t *testing.T) {
	joined := changing(watch(1, 10, "BrokerChange", zkpaths.BrokerIDs), timeline.CauseEpochBump, 3, 2, ids{1, 2}, ids{1, 2})
	joined.Joined = ids{2}
	r := latest(t, ringOf(bounce(10), joined, proposal(10, eventlog.ViaZnode, 1, 1, ids{1}, ids{1, 2})))
	wantSteps(t, r, "started again", "has caught up", "writes the ISR", "broker 2 joined", "raises the leader epoch")
	wantFollower(t, r.Steps[1:])
}

func TestFetchBeforeABounceSaysNothingOfTheNewProcess(t *testing.T) {
	caughtUp := proposal(10.05, eventlog.ViaZnode, 1, 1, ids{1}, ids{1, 2})
	caughtUp.Proposal.Began = at(9.95)
	r := latest(t, ringOf(bounce(10), caughtUp))
	wantSteps(t, r, "started again", "has caught up", "writes the ISR")
	if box := r.Steps[2].Brokers[1]; box.Says != "starting" {
		t.Errorf("broker 2 is drawn as %+v", box)
	}
}

func TestOldLeaderThatCatchesUpDuringItsBrokerChangeFollows(t *testing.T) {
	led := proposal(0, eventlog.ViaZnode, 0, 0, ids{2}, ids{2, 1})
	led.Broker = 2
	cut := fault(1, "broker 2 cut off from ZooKeeper")
	cut.Fault = &eventlog.Fault{Op: "cut-zookeeper"}
	left := changing(brokerLeft(1, 20), timeline.CauseReplicaOffline, 2, 1, ids{2, 1}, ids{1})
	left.Changes[0].From.Leader = 2
	left.Values = []timeline.Value{{Path: zkpaths.BrokerIDs, Listed: true, Children: []string{"1", "3"}, Count: 2}}
	caughtUp := proposal(30, eventlog.ViaZnode, 2, 1, ids{1}, ids{1, 2})
	joined := changing(watch(2, 30, "BrokerChange", zkpaths.BrokerIDs), timeline.CauseEpochBump, 4, 2, ids{1, 2}, ids{1, 2})
	joined.Joined = ids{2}
	r := latest(t, ringOf(led, cut, left, fault(30, "broker 2 reconnected"), joined, caughtUp))
	wantSteps(t, r, "reconnected", "has caught up", "writes the ISR", "broker 2 joined", "raises the leader epoch")
	if box := r.Steps[0].Brokers[1]; box.Says != "leader" || box.Caveat != NotRegistered {
		t.Errorf("at first broker 2 is drawn as %+v", box)
	}
	wantFollower(t, r.Steps[1:])
	if r.Steps[4].Brokers[1].Batch == nil {
		t.Error("broker 2 has lost its batch, although it has not restarted")
	}
}
