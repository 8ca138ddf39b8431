package timeline

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// stopped returns the transitions of partitions that lose broker 1 and are deleted from brokers 2 and 3.
func stopped(partitions int32) (l transition.List) {
	for p := range partitions {
		add := func(broker kafka.BrokerID, from, to string) {
			l.Add(transition.Step{Topic: "orders", Partition: p, Broker: broker, Kind: transition.Kind{From: from, To: to}})
		}
		add(3, "OnlineReplica", "OfflineReplica")
		add(2, "OnlineReplica", "OfflineReplica")
		add(1, "OnlineReplica", "OfflineReplica")
		add(transition.NoBroker, "OnlinePartition", "OfflinePartition")
		add(2, "OfflineReplica", "ReplicaDeletionStarted")
		add(3, "OfflineReplica", "ReplicaDeletionStarted")
	}
	return l
}

func TestShowListsOrSummarizesTransitions(t *testing.T) {
	const (
		partition = "orders-0: OnlinePartition -> OfflinePartition"
		one       = "orders-0 replica 1: OnlineReplica -> OfflineReplica"
		others    = "orders-0 replicas 2,3: OnlineReplica -> OfflineReplica -> ReplicaDeletionStarted"
	)
	fromLog := stopped(5)
	fromLog.OmittedTransitions = 70
	for name, tc := range map[string]struct {
		list   transition.List
		filter Filter
		lines  int
		last   []string
	}{
		"small":         {stopped(1), Filter{}, 3, []string{partition, one, others}},
		"a broker":      {stopped(1), Filter{Broker: new(kafka.BrokerID(1))}, 2, []string{partition, one}},
		"another topic": {stopped(1), Filter{Scope: Scope{Topic: "pay"}}, 0, nil},
		"not small": {stopped(5), Filter{}, 4, []string{"OnlineReplica -> OfflineReplica: 15 times", "OnlinePartition -> OfflinePartition: 5 times",
			"OfflineReplica -> ReplicaDeletionStarted: 10 times", "30 transitions (--all lists them)"}},
		"all":       {stopped(5), Filter{All: true}, 15, []string{strings.Replace(others, "-0", "-4", 1)}},
		"large":     {stopped(100_000), Filter{}, 4, []string{"OfflineReplica -> ReplicaDeletionStarted: 200000 times", "600000 transitions (--all lists the first 1000)"}},
		"large all": {stopped(200), Filter{All: true}, 166*3 + 2 + 4, []string{"1200 transitions, of which the first 1000 are listed"}},
		"a partition of a large event": {stopped(200), Filter{Scope: Scope{"orders", new(int32(0))}}, 4,
			[]string{partition, one, others, "the source has no details of 200 more transitions of this event"}},
		"cut by the event log": {fromLog, Filter{}, 5, []string{"OfflineReplica -> ReplicaDeletionStarted: at least 10 times",
			"30 transitions (--all lists them)", "the source has no details of 70 more transitions of this event"}},
	} {
		// The event takes the way of --admin: through a ring and JSON.
		ring := NewRing()
		ring.Add(Event{Seq: 1, Name: "E", List: tc.list})
		kept, _ := ring.After(0, 1)
		sent, received := kept[0].Event(), Event{}
		sent.List = kept[0].Transitions(tc.filter.Scope)
		data, err := json.Marshal(sent)
		if err != nil || json.Unmarshal(data, &received) != nil {
			t.Fatalf("%s: %v", data, err)
		}
		selection, table, out := Selection{Filter: tc.filter}, Table{Full: tc.filter.All}, &strings.Builder{}
		selection.Add(received)
		if err := table.Print(out, selection.Take()); err != nil {
			t.Fatal(err)
		}
		unwrapped := strings.ReplaceAll(strings.TrimSpace(out.String()), "\n  "+tableIndent, " ")
		lines := strings.Split(unwrapped, "\n"+tableIndent)[1:]
		if len(lines) != tc.lines {
			t.Errorf("%s: %d lines, want %d:\n%s", name, len(lines), tc.lines, out)
		} else if diff := cmp.Diff(tc.last, append([]string(nil), lines[len(lines)-len(tc.last):]...)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// The ring is scaled down to 2 of its 64 MB.
func TestRingCountsTheMemoryOfTransitions(t *testing.T) {
	for partitions, rounds := range map[int32]int{1: 4000, 200: 200} {
		l := stopped(partitions)
		for i := range l.Transitions {
			l.Transitions[i].Topic += strconv.Itoa(i / 6)
		}
		before, r := liveHeap(), NewRing()
		r.maxBytes /= 32
		o := r.Observer("a", 1, nil)
		for range rounds {
			o.Transitioned(&l)
			o.Handled(record.Record{Event: "E", Cause: &cause.Cause{}})
		}
		size := liveHeap() - before
		if _, dropped := r.Extent(); size > 2e6 || size < 1e6 || dropped == 0 {
			t.Errorf("%d partitions per event: %d bytes, %d events dropped", partitions, size, dropped)
		}
	}
}
