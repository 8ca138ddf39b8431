package replay

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/playback"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func fault(seconds float64, words string) timeline.Event {
	return timeline.Event{Time: at(seconds), Name: timeline.FaultEvent, Controller: -1, Because: words, Brokers: ids{2}}
}

func brokerLeft(seq uint64, seconds float64) timeline.Event {
	e := watch(seq, seconds, "BrokerChange", zkpaths.BrokerIDs)
	e.Brokers, e.Left = ids{2}, ids{2}
	return e
}

func TestWhereAChangeBegins(t *testing.T) {
	grows := proposal(20, eventlog.ViaZnode, 1, 1, ids{1, 2}, ids{1, 2, 3})
	late := proposal(300, eventlog.ViaZnode, 1, 1, ids{1, 2}, ids{1, 2, 3})
	byHand := watch(2, 20, "IsrChangeNotification", zkpaths.ISRNotifications)
	byHand.Requests = []timeline.Request{{Kind: "UpdateMetadata", To: 2}}
	for name, tc := range map[string]struct {
		lines []any
		first uint64
	}{
		"a fault has the end of its broker's session":  {[]any{fault(0, "broker 2 crashed"), brokerLeft(1, 18)}, 1},
		"a broker leaves by itself":                    {[]any{playedMove(), brokerLeft(2, 18)}, 2},
		"a client's write just after a fault":          {[]any{fault(-0.01, "broker 2 paused"), playedMove()}, 2},
		"a growing ISR belongs to its reassignment":    {[]any{playedMove(), grows}, 1},
		"unless the copying took long":                 {[]any{playedMove(), late}, 2},
		"a notification that no leader has reported":   {[]any{playedMove(), byHand}, 2},
		"also after the report of another":             {[]any{playedMove(), eventlog.Announcement{Time: at(7), Batch: &eventlog.Batch{}}, byHand}, 3},
		"an event without effect is not a change":      {[]any{playedMove(), watch(2, 50, "TopicChange", zkpaths.BrokerTopics)}, 1},
		"the rebalance after a takeover":               {[]any{brokerLeft(1, 0), changing(watch(2, 5, "AutoPreferredReplicaLeaderElection", ""), "preferred", 1, 1, ids{1}, ids{1})}, 1},
		"a second fault":                               {[]any{fault(0, "broker 2 paused"), fault(5, "broker 2 resumed")}, 2},
		"nothing but events without effect is nothing": {[]any{watch(1, 0, "TopicChange", zkpaths.BrokerTopics)}, 0},
	} {
		if got := Latest(ringOf(tc.lines...), math.MaxUint64); got != tc.first {
			t.Errorf("%s: the latest change begins with event %d, want %d", name, got, tc.first)
		}
	}
}

func TestQueueHasWhatWaitedWhenTheEventBegan(t *testing.T) {
	waiting := func(seq uint64, name string, queued float64) timeline.Event {
		e := watch(seq, 1, name, "")
		e.Waited, e.Cause = e.Time.Sub(at(queued)), nil
		return e
	}
	standby := waiting(9, "ControllerChange", -1)
	standby.Run = "b"
	r := latest(t, ringOf(playedMove(), waiting(2, "LeaderAndIsrResponseReceived", -0.3), standby, waiting(3, "UpdateMetadataResponseReceived", -0.2),
		waiting(4, "TopicChange", -0.1), waiting(5, "ConfigChange", -0.1), waiting(6, "TopicDeletion", 0.1)))
	if q := r.Steps[1].Queue; fmt.Sprint(q.Waiting, q.More) != "[2 answers TopicChange] 1" {
		t.Errorf("the queue is %+v", q)
	}
}

func litArrows(s *Step) (lit []string) {
	for _, a := range slices.Concat(s.Partition.Arrows, s.Replica.Arrows) {
		if a.Mark == Lit {
			lit = append(lit, fmt.Sprint(a.From, " ", a.To, " ", a.Count))
		}
	}
	return lit
}

func TestLargeEventCountsOnItsArrowsAndGuessesNoState(t *testing.T) {
	const partitions = 1500
	e := brokerLeft(1, 0)
	for i, kind := range []transition.Kind{{From: "OnlinePartition", To: "OfflinePartition"}, {From: "OfflinePartition", To: "OnlinePartition"}} {
		for p := range partitions {
			e.List.Add(transition.Step{Topic: "orders", Partition: int32(p), Broker: transition.NoBroker, Kind: kind, Order: 1 + i*partitions + p})
		}
	}
	for p := range int32(partitions) {
		e.Changes = append(e.Changes, timeline.Change{Topic: "orders", Partition: p, Replicas: ids{2, 1}, Cause: "offline", Order: 3*partitions + int(p),
			From: &timeline.State{Leader: 2, ISR: ids{2, 1}}, To: timeline.State{Leader: 1, Epoch: 1, ISR: ids{1}, Version: 1}})
	}
	ring := ringOf(e)
	r := latest(t, ring)
	wantSteps(t, r, "broker 2 left", "orders-0 goes from OnlinePartition to OfflinePartition", "Broker 1 is elected", "does not list all 3000 transitions")
	if got := litArrows(&r.Steps[3]); !slices.Equal(got, []string{"OnlinePartition OfflinePartition 1499", "OfflinePartition OnlinePartition 1500"}) {
		t.Errorf("the last step lights %q", got)
	}
	if m := r.Steps[2].Partition; m.Short != "" || r.Steps[1].Partition.Others != "and 1499 other partitions" || !r.AtLeast {
		t.Errorf("after the election the partition is shown as %q; before, the others are %q", m.Short, r.Steps[1].Partition.Others)
	}
	unlisted := Build(ring, Query{Event: 1, Follow: &kafka.TopicPartition{Topic: "orders", Partition: 1400}})
	wantSteps(t, unlisted, "broker 2 left", "Broker 1 is elected", "does not list all")
}

func TestMergedEventsLightTheFollowedPartitionsWatcher(t *testing.T) {
	e := changing(watch(1, 0, "PartitionReassignmentIsrChange", "/brokers/topics/other/partitions/7/state"), timeline.CauseEpochBump, 1, 1, ids{1}, ids{1})
	e.Together = []*cause.Cause{{Notice: "data", Path: statePath}}
	if s := latest(t, ringOf(e)).Steps[0]; s.Own[1].Fired != Lit || s.Hand.Together != 1 || len(s.Others) > 0 {
		t.Errorf("the step has %+v and %+v", s.Own, s.Hand)
	}
}

func TestInferredEventsShowZnodesAndNothingOfTheController(t *testing.T) {
	moved := changing(timeline.Event{Source: timeline.FromWatch, Time: at(0), Because: "a reassignment"}, "inferred", 1, 1, ids{1, 2}, ids{1, 3})
	saved := timeline.Event{Source: timeline.FromWatch, Time: at(0), Because: "the assignment was written", Writes: []timeline.Write{{Op: "set", Path: zkpaths.TopicPath("orders")}}}
	r := latest(t, ringOf(moved, saved))
	wantSteps(t, r, "A reassignment, and the state znode now has leader 1, ISR [1,3]", "The assignment was written.")
	if s := r.Steps[0]; !r.Inferred || s.Hand.Name != "" || s.Queue.Known || s.Brokers[0].ISR != "[1,3]" || s.Replica.Short != "" {
		t.Errorf("the first step is %+v", s)
	}
	if topic := r.Steps[1].Own[0]; !topic.Lit() || strings.Contains(topic.Says, "replicas") {
		t.Errorf("after a write without its payload, the topic's znode is %+v", topic)
	}
}

func TestTakeoverOfADedicatedControllerBeginsWithItsWatcher(t *testing.T) {
	deleted, cleared := watch(1, 0, "Reelect", zkpaths.Controller), watch(2, 0.1, "Clearance", "")
	cleared.Cause, cleared.TookOver = &cause.Cause{Process: "cluster checked"}, true
	r := latest(t, ringOf(deleted, sending(cleared, "UpdateMetadata", 1)))
	wantSteps(t, r, "The watcher on /controller fires", "Controller 1 took over", "sends UpdateMetadata")
	if rows := r.Steps[0].Others; len(rows) != 1 || rows[0].Fired != Lit {
		t.Errorf("the first step has %+v", rows)
	}
}

func TestRestartedCandidateHasNoWatchOfItsEarlierLife(t *testing.T) {
	deleted, started := watch(1, 0, "Reelect", zkpaths.Controller), watch(2, 50, "Startup", "")
	started.Cause, started.TookOver = &cause.Cause{Process: "session started"}, true
	wantSteps(t, latest(t, ringOf(deleted, sending(started, "UpdateMetadata", 1))), "Controller 1 took over", "sends UpdateMetadata")
}

func TestAnEventLateInALongChangeHasItsSteps(t *testing.T) {
	lines := []any{playedMove()}
	for i := range int32(2 * maxSteps) {
		lines = append(lines, proposal(1, eventlog.ViaAlterPartition, i+1, 1, ids{1}, ids{1, 2}))
	}
	ring := ringOf(lines...)
	if r := latest(t, ring); !r.Cut || len(r.Steps) > maxSteps+2 {
		t.Errorf("the replay has %d steps", len(r.Steps))
	}
	if r := Build(ring, Query{Event: 2 * maxSteps}); r.Index(fmt.Sprint(2*maxSteps, ".1")) < 0 {
		t.Errorf("the replay begins with %s", r.Steps[0].Name())
	}
}

func unpacked(t *testing.T, name string) string {
	name = filepath.Join("..", "..", "inspect", "eventlog", "testdata", name)
	if !strings.HasSuffix(name, ".gz") {
		return name
	}
	packed, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	in, err := gzip.NewReader(packed)
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(in)
	plain := filepath.Join(t.TempDir(), "events.jsonl")
	if err := errors.Join(err, os.WriteFile(plain, data, 0o600)); err != nil {
		t.Fatal(err)
	}
	return plain
}

func TestLogsOfEveryReleaseLightTheirTransitions(t *testing.T) {
	for _, name := range []string{"form1.jsonl", "revision1.jsonl.gz", "revision2.jsonl.gz", "revision3.jsonl.gz", "revision4.jsonl.gz"} {
		record, err := playback.Open(t.Context(), []string{unpacked(t, name)})
		if err != nil {
			t.Fatal(err)
		}
		kept, _ := record.Events().After(0, 120)
		for _, k := range kept {
			r := Build(record.Events(), Query{Event: k.Seq()})
			if r == nil || r.Index(fmt.Sprint(k.Seq(), ".1")) < 0 {
				t.Fatalf("%s: event %d has no step", name, k.Seq())
			}
			var lit []string
			for i := range r.Steps {
				if says := r.Steps[i].Says; RawText.MatchString(says) {
					t.Errorf("%s: a step has raw text: %s", name, says)
				}
				if r.Steps[i].Event == k.Seq() {
					lit = append(lit, litArrows(&r.Steps[i])...)
				}
			}
			for _, c := range k.Head().TransitionCounts {
				isLit := slices.ContainsFunc(lit, func(arrow string) bool { return strings.HasPrefix(arrow, c.From+" "+c.To+" ") })
				skipsNew := c.From == "NonExistentReplica" && c.To == "OnlineReplica" // as old logs do; no arrow has that
				if c.Cause == "" && !skipsNew && (!isLit || !r.Unordered) {
					t.Errorf("%s: event %d makes %s, but lights %q (unordered: %t)", name, k.Seq(), c.Kind, lit, r.Unordered)
				}
			}
		}
	}
}

func TestKilledBrokerIsDownBeforeTheControllerNotices(t *testing.T) {
	crash := fault(10, "broker 2 crashed")
	crash.Fault = &eventlog.Fault{Op: "crash"}
	r := latest(t, ringOf(playedMove(), crash, brokerLeft(2, 28)))
	for step, caveat := range map[int]Caveat{0: NotNoticed, len(r.Steps) - 1: ""} {
		brokers := r.Steps[step].Brokers
		b := brokers[slices.IndexFunc(brokers, func(b Broker) bool { return b.ID == 2 })]
		if b.Says != "down" || b.Caveat != caveat {
			t.Errorf("step %d draws %+v", step+1, b)
		}
	}
}

func TestLeaderOfAnotherPartitionHasNoSteps(t *testing.T) {
	other, own := proposal(0, eventlog.ViaZnode, 0, 0, ids{3, 2}, ids{3}), proposal(0, eventlog.ViaZnode, 0, 0, ids{1, 2}, ids{1})
	other.Broker, other.Partition = 3, 1
	follow := Query{Event: 1, Follow: &kafka.TopicPartition{Topic: "orders"}}
	wantSteps(t, Build(ringOf(other, own), follow), "proposes the ISR [1]", "Broker 1 writes")
	if alone := Build(ringOf(other), follow); alone.Follows.Partition != 1 {
		t.Errorf("the steps of broker 3 are drawn for %s", alone.Follows)
	}
}

func TestFaultOfOtherPartitionsHasNoStep(t *testing.T) {
	own, other := fault(0, "broker 2 paused orders-0"), fault(0.1, "broker 2 paused orders-1")
	own.Fault = &eventlog.Fault{Op: "pause", Partitions: []string{"orders-0"}}
	other.Fault = &eventlog.Fault{Op: "pause", Partitions: []string{"orders-1"}}
	wantSteps(t, latest(t, ringOf(own, other)), "paused orders-0")
}

func TestEpochOfAFollowerThatWasLeftOutIsNoStepOfAReassignment(t *testing.T) {
	for cause, want := range map[string]bool{timeline.CauseEpochBump: true, timeline.CauseFollowerLeftOut: false} {
		e := event{changes: changing(timeline.Event{}, cause, 1, 1, ids{1, 2}, ids{1, 2}).Changes}
		if begins, ends := e.reassignmentPhase(); begins != want || ends {
			t.Errorf("%s: a reassignment begins: %t, ends: %t", cause, begins, ends)
		}
	}
}
