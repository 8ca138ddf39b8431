package dashboard_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/feed"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/narration"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// lastElection is a timeline.Sink that keeps the last event that moved a leader.
type lastElection struct{ timeline.Event }

func (l *lastElection) Warn(string) {}

func (l *lastElection) Add(e timeline.Event) {
	if slices.ContainsFunc(e.Changes, func(c timeline.Change) bool { return c.MovesLeader() }) {
		l.Event = e
	}
}

// rehearsedElection rehearses a change on the cluster as it is, and returns the step that moves the leader of tp.
func rehearsedElection(t *testing.T, d dev, version kafka.ProtocolVersion, change rehearsal.Change, tp kafka.TopicPartition) rehearsal.Step {
	t.Helper()
	tree, err := rehearsal.ReadTree(t.Context(), d.zk)
	must(t, err)
	settings := rehearsal.DefaultSettings()
	settings.Version = version
	report, err := rehearsal.Run(t.Context(), tree, change, rehearsal.Options{Settings: settings, ByZnode: true, Steps: true})
	must(t, err)
	for _, step := range report.StepList {
		if slices.ContainsFunc(step.Leaders, func(c rehearsal.LeaderChange) bool { return c.Partition == tp.String() }) {
			return step
		}
	}
	t.Fatalf("the rehearsal does not move the leader of %s: %+v", tp, report.Findings)
	return rehearsal.Step{}
}

func TestDevTimelineRehearsalAndDashboardNameTheSameCause(t *testing.T) {
	const state = "/brokers/topics/pay/partitions/0/state"
	t.Run("leaders write their ISRs", func(t *testing.T) {
		testSameCause(t, kafka.ProtocolVersion{Major: 2, Minor: 6}, wordings{reason: "the ISR of a partition changed during its reassignment",
			explained: state + " changed", rehearsed: "PartitionReassignmentIsrChange: watch on " + state})
	})
	t.Run("leaders ask the controller", func(t *testing.T) {
		testSameCause(t, kafka.V3_9IV0, wordings{reason: "a leader asked the controller to change an ISR",
			explained: "request AlterPartition", rehearsed: "AlterPartitionReceived: request AlterPartition"})
	})
}

// wordings are the parts of one cause that each output shows.
type wordings struct {
	reason    string // on the dashboard
	explained string // how "timeline explain" begins
	rehearsed string // the event and its trigger in the steps of a rehearsal
}

// testSameCause kills a leader, holds an election and moves a partition. What ends a move depends on the version.
func testSameCause(t *testing.T, version kafka.ProtocolVersion, move wordings) {
	const inSync = "a reassignment had its replicas in sync: "
	move.explained = inSync + move.explained
	pay := kafka.TopicPartition{Topic: "pay"}
	printed := make(chan narration.LeadershipChange, 100) // dev prints each with its Cause
	d := startDev(t, func(o *cluster.ClusterOptions) {
		o.Version = version
		for i := range o.Brokers {
			o.Brokers[i] = localBroker(kafka.BrokerID(i+1), version)
		}
		o.Rules = new(controllernode.Defaults(o.ControllerID, o.Version))
		o.Rules.AutoRebalance = false
		o.LeadershipChanged = func(c narration.LeadershipChange) {
			if c.Partition == pay {
				printed <- c
			}
		}
	})

	// The controller's broker stays up, or the cause would include the next controller's election.
	nodes, err := d.zk.Read(t.Context(), []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.Controller}})
	must(t, err)
	holder, err := zkpaths.DecodeController(nodes[0].Data)
	must(t, err)
	others := kafka.Without([]kafka.BrokerID{1, 2, 3}, []kafka.BrokerID{holder.Broker})
	leader, follower := others[0], others[1]
	awaitBothInSync := func(leads kafka.BrokerID) {
		want := fmt.Sprintf("pay-0 %d [%d %d]", leads, leader, follower)
		await(t, want, func() bool { return d.mapAt("topic=pay") == want })
	}
	d.zk.Set(zkpaths.TopicPath(pay.Topic), fmt.Appendf(nil, `{"version":2,"partitions":{"0":[%d,%d]}}`, leader, follower))
	awaitBothInSync(leader)

	left := fmt.Sprintf("broker %d left", leader)
	partitions, moves := []kafka.TopicPartition{pay}, []zkpaths.Reassignment{{Partition: pay, Replicas: []kafka.BrokerID{follower, holder.Broker}}}
	for _, tc := range []struct {
		name         string
		prepare, act func()
		change       rehearsal.Change
		dev          string
		wordings
	}{{
		name: "kill", prepare: func() {}, act: func() { d.fault("kill", leader) },
		change:   rehearsal.Lose{Brokers: []kafka.BrokerID{leader}},
		dev:      left + " the cluster",
		wordings: wordings{left + " the cluster", left + ": children of /brokers/ids changed", "BrokerChange: watch on /brokers/ids"},
	}, {
		name: "election", prepare: func() { d.fault("restart", leader); awaitBothInSync(follower) },
		act:      func() { d.zk.Set(zkpaths.PreferredElection, zkpaths.EncodePreferredElection(partitions)) },
		change:   rehearsal.Elect{Partitions: partitions},
		dev:      "preferred election; an election was requested",
		wordings: wordings{"an election was requested", zkpaths.PreferredElection + " was created", "ReplicaLeaderElection: watch on " + zkpaths.PreferredElection},
	}, {
		name: "reassignment", prepare: func() {},
		act:    func() { d.zk.Set(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments(moves)) },
		change: rehearsal.Reassign{Moves: moves},
		dev:    "the new replicas are in sync", wordings: move,
	}} {
		tc.prepare()
		step := rehearsedElection(t, d, version, tc.change, pay)
		tc.act()
		await(t, "dev's line for the "+tc.name, func() bool { return len(printed) > 0 })
		if c := <-printed; c.Cause != tc.dev || c.From.Leader == c.To.Leader {
			t.Errorf("%s: dev has %+v, want a new leader because %q", tc.name, c, tc.dev)
		}

		// The timeline reads the admin port, so its events have been through JSON.
		event, history := &lastElection{}, timeline.NewHistory(pay)
		for _, sink := range []timeline.Sink{event, history} {
			client := feed.Client{Address: d.parts.Admin(), Scope: timeline.ScopeOf(pay)}
			must(t, client.Read(t.Context(), sink))
		}
		if x, ok := history.Explain(""); !ok || !strings.HasPrefix(x.Because, tc.explained) {
			t.Errorf("%s: the timeline has %+v, want %q", tc.name, x, tc.explained)
		}
		if got := step.Event + ": " + step.Cause; got != tc.rehearsed || step.Event != event.Name {
			t.Errorf("%s: the rehearsal has %q, want %q, as the cluster handled %s", tc.name, got, tc.rehearsed, event.Name)
		}
		heading := d.page(fmt.Sprint("/timeline/", event.RingSeq)).one("h1").text()
		if !strings.HasPrefix(strings.ToLower(heading), strings.ToLower(tc.reason)+" → ") {
			t.Errorf("%s: the dashboard has %q, want %q", tc.name, heading, tc.reason)
		}
	}
}

func TestAnEventsPageNamesItsRequests(t *testing.T) {
	events := timeline.NewRing()
	events.Add(timeline.Event{Seq: 1, Name: "BrokerChange", Requests: []timeline.Request{{To: 11, Kind: "LeaderAndIsr"}}})
	saved(t, treetest.Healthy().Tree, events).want(http.StatusOK, "<dt>Sent</dt><dd>LeaderAndIsr to broker 11</dd>", "GET /timeline/1", "")
}
