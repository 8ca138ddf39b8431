package history

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type ids = []kafka.BrokerID

var orders0 = kafka.TopicPartition{Topic: "orders"}

func at(second int) time.Time { return time.Unix(int64(second), 0) }

func change(cause string, from *timeline.State, to timeline.State) []timeline.Change {
	return []timeline.Change{{Topic: "orders", Replicas: ids{1, 2}, Cause: cause, From: from, To: to}}
}

// incident returns events in which broker 2 falls behind, its leader dies and returns, and the controller is fenced.
func incident() *Chronicle {
	ring := timeline.NewRing()
	first, alone := timeline.State{Leader: 1, ISR: ids{1, 2}}, timeline.State{Leader: 1, ISR: ids{1}, Version: 1}
	none, back := timeline.State{Leader: -1, Epoch: 1, ISR: ids{1}, Version: 2}, timeline.State{Leader: 1, Epoch: 2, ISR: ids{1}, Version: 3}
	watch := &cause.Cause{Notice: "children", Path: zkpaths.BrokerIDs}
	ring.Add(timeline.Event{Seq: 1, Time: at(0), Name: "TopicChange", Changes: change("new", nil, first)})
	ring.Add(timeline.Event{Seq: 2, Time: at(1), Name: "LeaderAndIsrResponseReceived", Brokers: ids{1}})
	ring.Add(timeline.Event{Seq: 3, Time: at(10), Name: "AlterPartitionReceived", Changes: change("alter-partition", &first, alone)})
	ring.ISRChanged(eventlog.ISRChange{Time: at(10), Broker: 1, Topic: "orders", From: ids{1, 2}, To: ids{1}, Cause: "broker 2 last caught up 3.0 s ago"})
	ring.Add(timeline.Event{Seq: 4, Time: at(20), Name: "BrokerChange", Cause: watch, Because: "broker 1 left: children of /brokers/ids changed",
		Brokers: ids{1}, Left: ids{1}, Changes: change("replica-offline", &alone, none)})
	ring.Add(timeline.Event{Seq: 5, Time: at(25), Name: "BrokerChange", Because: "broker 7 left", Brokers: ids{7}, Left: ids{7}})
	ring.Add(timeline.Event{Seq: 6, Time: at(80), Name: "BrokerChange", Because: "broker 1 joined", Brokers: ids{1}, Joined: ids{1}, Changes: change("offline", &none, back)})
	ring.Add(timeline.Event{Seq: 7, Time: at(90), Name: "CreatePartitions", Controller: 3, Error: zkpaths.ErrControllerMoved.Error(), Resigned: true})
	return New(ring)
}

func sentences(c *Chronicle, f Filter, limit int) (all []string) {
	for next := uint64(math.MaxUint64); next > 0; {
		var lines []*Line
		lines, next = c.Lines(f, next, limit)
		for _, l := range lines {
			all = append(all, strings.TrimSuffix(l.Reason()+" → "+l.Effects(), " → "))
		}
	}
	return all
}

func TestSentencesAndFilters(t *testing.T) {
	all := []string{
		"a client asked for more partitions → ZooKeeper refused the writes of controller 3, because a newer one was elected; controller 3 resigned",
		"broker 1 joined the cluster → 1 partition has a leader again",
		"broker 7 left the cluster",
		"broker 1 left the cluster → 1 partition has no leader",
		"broker 2 fell behind → 1 ISR shrank",
		"broker 2 fell behind → 1 ISR shrank", // the controller's account of the same
		"broker 1 answered LeaderAndIsr",
		"a topic was created → 1 partition got its first leader",
	}
	for _, tc := range []struct {
		filter Filter
		want   []int
	}{
		{Filter{}, []int{0, 1, 2, 3, 4, 7}},
		{Filter{Kind: "all"}, []int{0, 1, 2, 3, 4, 5, 6, 7}},
		{Filter{Kind: "leader"}, []int{1, 3, 7}},
		{Filter{Kind: "isr"}, []int{4}},
		{Filter{Kind: "outage"}, []int{1, 3}},
		{Filter{Kind: "broker"}, []int{1, 2, 3}},
		{Filter{Kind: "controller"}, []int{0}},
		{Filter{Kind: "error"}, []int{0, 3}},
		{Filter{Scope: timeline.ScopeOf(orders0), Until: at(20)}, []int{3, 4, 7}},
		{Filter{Scope: timeline.Scope{Topic: "other"}}, nil},
		{Filter{Scope: timeline.Scope{Topic: "other"}, Surroundings: true, Since: 7}, []int{0}},
		{Filter{Scope: timeline.Scope{Topic: "other"}, Surroundings: true, Since: 5, Until: at(25)}, []int{2}},
		{Filter{Broker: new(kafka.BrokerID(7))}, []int{2}},
	} {
		var want []string
		for _, i := range tc.want {
			want = append(want, all[i])
		}
		for _, limit := range []int{1, 100} {
			if diff := cmp.Diff(want, sentences(incident(), tc.filter, limit)); diff != "" {
				t.Errorf("%+v in pages of %d: %s", tc.filter, limit, diff)
			}
		}
	}
}

func TestABurstIsOneLineAndLosesNothing(t *testing.T) {
	ring := timeline.NewRing()
	report := func(second, partition int, from, to ids) {
		ring.ISRChanged(eventlog.ISRChange{Time: at(second), Broker: 1, Topic: "orders", Partition: int32(partition), From: from, To: to})
	}
	for i := range 9001 {
		report(0, i, ids{1, 2}, ids{1})
	}
	for i := range 300 { // two followers at once
		report(10, i, ids{1}, ids{1, kafka.BrokerID(2 + i%2)})
	}
	report(20, 0, ids{1}, ids{1, 3})
	want := []string{"broker 3 caught up → 1 ISR grew", "broker 3 caught up → 150 ISRs grew", "broker 2 caught up → 150 ISRs grew",
		"broker 2 fell behind → 9001 ISRs shrank"}
	c := New(ring)
	for _, f := range []Filter{{}, {}, {Kind: "isr"}} { // the second time from kept blocks, the third without any
		for _, limit := range []int{3, 10} {
			if diff := cmp.Diff(want, sentences(c, f, limit)); diff != "" {
				t.Errorf("%+v in pages of %d: %s", f, limit, diff)
			}
		}
	}
}

func TestHistoryExplainsAnOutage(t *testing.T) {
	h := incident().History(orders0, math.MaxUint64, ids{1, 2}, func(kafka.BrokerID) bool { return false })
	var got []string
	for _, p := range h.Periods {
		got = append(got, fmt.Sprintf("%d: leader %d, ISR %v, down %v, new epoch %t: %s %s", p.Time.Unix(), p.State.Leader, p.State.ISR, p.Down, p.NewEpoch, p.Cause, p.Report))
	}
	want := []string{
		"0: leader 1, ISR [1 2], down [], new epoch true: a topic was created ",
		"10: leader 1, ISR [1], down [], new epoch false: broker 2 fell behind broker 2 last caught up 3.0 s ago",
		"20: leader -1, ISR [1], down [1], new epoch true: broker 1 left the cluster ",
		"80: leader 1, ISR [1], down [], new epoch true: broker 1 joined the cluster ",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatal(diff)
	}
	if o := h.Outages; len(o) != 1 || o[0].Began != h.Periods[2] || o[0].Ended != h.Periods[3] || len(o[0].Missing) != 1 || o[0].Missing[0] != h.Periods[1] {
		t.Errorf("outages: %+v", o)
	}
	if h.Election(1) != h.Periods[3] || h.Election(2) != nil || len(h.ISRChanges) != 1 {
		t.Errorf("elections of 1 and 2: %v, %v; ISR changes: %v", h.Election(1), h.Election(2), h.ISRChanges)
	}
	during := incident().History(orders0, 6, ids{1, 2}, func(id kafka.BrokerID) bool { return id == 1 })
	if o := during.Outages; len(o) != 1 || o[0].Ended != nil || len(during.Periods[0].Down) != 0 {
		t.Errorf("during the outage: %+v, first down: %v", o, during.Periods[0].Down)
	}
}

func TestADeadLeaderIsAnOutageUnlessItIsReplacedAtOnce(t *testing.T) {
	ring := timeline.NewRing()
	first, second := timeline.State{Leader: 1, ISR: ids{1, 2}}, timeline.State{Leader: 2, Epoch: 1, ISR: ids{2}}
	ring.Add(timeline.Event{Seq: 1, Time: at(0), Changes: change("new", nil, first)})
	ring.Add(timeline.Event{Seq: 2, Time: at(5), Writes: []timeline.Write{{Op: "delete", Path: zkpaths.BrokerPath(1)}}})
	ring.Add(timeline.Event{Seq: 3, Time: at(5), Changes: change("offline", &first, second)})
	ring.Add(timeline.Event{Seq: 4, Time: at(9), Writes: []timeline.Write{{Op: "delete", Path: zkpaths.BrokerPath(2)}}})
	ring.Add(timeline.Event{Seq: 5, Time: at(9), Writes: []timeline.Write{{Op: "create", Path: zkpaths.BrokerPath(1)}}})
	h := New(ring).History(orders0, math.MaxUint64, ids{1, 2}, func(kafka.BrokerID) bool { return true })
	if o := h.Outages; len(o) != 1 || o[0].Began.Seq != 4 || o[0].Ended != nil {
		t.Errorf("outages: %+v", o)
	}
}

func TestADeletionIsNoOutage(t *testing.T) {
	ring := timeline.NewRing()
	first, none := timeline.State{Leader: 1, ISR: ids{1, 2}}, timeline.State{Leader: -1, Epoch: 1, ISR: ids{2}}
	ring.Add(timeline.Event{Seq: 1, Time: at(0), Name: "TopicChange", Changes: change("new", nil, first)})
	ring.Add(timeline.Event{Seq: 2, Time: at(5), Name: "TopicDeletion", Changes: change("replica-offline", &first, none)})
	ring.Add(timeline.Event{Seq: 3, Time: at(7), Name: "BrokerChange", Left: ids{2}})
	ring.Add(timeline.Event{Seq: 4, Time: at(9), Writes: []timeline.Write{{Op: "delete", Path: zkpaths.TopicPath("orders")}}})
	ring.Add(timeline.Event{Seq: 5, Time: at(12), Name: "TopicChange", Changes: change("new", nil, first)})
	c := New(ring)
	h := c.History(orders0, math.MaxUint64, ids{1, 2}, func(id kafka.BrokerID) bool { return id == 2 })
	if len(h.Outages)+len(h.ISRChanges)+len(c.Losses()) > 0 || len(h.Periods) != 5 || h.Periods[4].Deleting {
		t.Errorf("history %+v, losses %v", h, c.Losses())
	}
}

func TestLossesAreFoundOnce(t *testing.T) {
	c := incident()
	for range 2 {
		if losses := c.Losses(); len(losses) != 1 || losses[0].Examples[0].Of() != "orders-0" || !losses[0].Time.Equal(at(20)) {
			t.Errorf("losses: %+v", losses)
		}
	}
}

func TestNoFollowerIsBlamedForTheChangesOfOthers(t *testing.T) {
	ring, all := timeline.NewRing(), timeline.State{Leader: 1, ISR: ids{1, 2, 3}}
	ring.Add(timeline.Event{Seq: 1, Name: "AlterPartitionReceived", Changes: append(
		change("alter-partition", &all, timeline.State{Leader: 1, ISR: ids{1, 2}}), change("alter-partition", &all, timeline.State{Leader: 1, ISR: ids{1, 3}})...)})
	if diff := cmp.Diff([]string{"a leader asked the controller to change an ISR → 2 ISRs shrank"}, sentences(New(ring), Filter{}, 1)); diff != "" {
		t.Error(diff)
	}
}

func TestAnISRThatShrinksInAnElectionIsCounted(t *testing.T) {
	ring, alone := timeline.NewRing(), timeline.State{Leader: 1, ISR: ids{1}}
	ring.Add(timeline.Event{Seq: 1, Name: "BrokerChange", Because: "broker 2 left", Brokers: ids{2}, Left: ids{2}, Changes: append(
		change("offline", &timeline.State{Leader: 2, ISR: ids{2, 1}}, alone), change("replica-offline", &timeline.State{Leader: 1, ISR: ids{1, 2}}, alone)...)})
	if diff := cmp.Diff([]string{"broker 2 left the cluster → 1 leader moved, 2 ISRs shrank"}, sentences(New(ring), Filter{}, 1)); diff != "" {
		t.Error(diff)
	}
}

func TestEpochOfAFollowerThatWasLeftOut(t *testing.T) {
	before, after := timeline.State{Leader: 1, ISR: ids{1}}, timeline.State{Leader: 1, Epoch: 1, ISR: ids{1}, Version: 1}
	c := NewChange(&change(timeline.CauseFollowerLeftOut, &before, after)[0])
	if !strings.HasSuffix(c.Says(), "may not join the ISR [1], leader epoch 0 → 1") || !strings.Contains(c.Why(), "fenced it") {
		t.Errorf("the change says %q, because %q", c.Says(), c.Why())
	}
}

func TestHistoryHasTheEpochOfAFollowerThatWasLeftOut(t *testing.T) {
	first, fenced := timeline.State{Leader: 1, ISR: ids{1}}, timeline.State{Leader: 1, Epoch: 1, ISR: ids{1}, Version: 1}
	ring := timeline.NewRing()
	ring.Add(timeline.Event{Seq: 1, Time: at(0), Name: "TopicChange", Changes: change(timeline.CauseNew, nil, first)})
	ring.Add(timeline.Event{Seq: 2, Time: at(1), Name: "AlterPartitionReceived", Changes: change(timeline.CauseFollowerLeftOut, &first, fenced)})
	ring.ISRChanged(eventlog.ISRChange{Time: at(2), Broker: 1, Topic: "orders", From: ids{1, 2}, To: ids{1}, Cause: "a late report of an earlier change"})
	h := New(ring).History(orders0, math.MaxUint64, ids{1, 2}, func(id kafka.BrokerID) bool { return id == 2 })
	if report := h.Periods[len(h.Periods)-1].Report; report != "" {
		t.Errorf("the new epoch is explained by %q", report)
	}
	if last := h.Periods[len(h.Periods)-1]; len(h.Periods) != 2 || !last.NewEpoch || last.State.Epoch != 1 || len(h.ISRChanges) > 0 {
		t.Errorf("the last of %d periods is %+v, and the ISR changes are %v", len(h.Periods), last, h.ISRChanges)
	}
}
