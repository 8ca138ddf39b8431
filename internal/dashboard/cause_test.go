package dashboard_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/feed"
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
func rehearsedElection(t *testing.T, d dev, change rehearsal.Change, tp kafka.TopicPartition) rehearsal.Step {
	t.Helper()
	tree, err := rehearsal.ReadTree(t.Context(), d.zk)
	must(t, err)
	report, err := rehearsal.Run(t.Context(), tree, change, rehearsal.Options{Settings: rehearsal.DefaultSettings(), ByZnode: true, Steps: true})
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
	pay := kafka.TopicPartition{Topic: "pay"}
	printed := make(chan assembly.LeadershipChange, 100) // dev prints each with its Cause
	d := startDev(t, func(o *assembly.ClusterOptions) {
		o.Rules = new(assembly.Defaults(o.ControllerID, o.Version))
		o.Rules.AutoRebalance = false
		o.LeadershipChanged = func(c assembly.LeadershipChange) {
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
		reason       string // of the event, on the dashboard and in dev
		devPrefix    string
		explained    string // how "timeline explain" begins
	}{{
		name: "kill", prepare: func() {}, act: func() { d.fault("kill", leader) },
		change: rehearsal.Lose{Brokers: []kafka.BrokerID{leader}},
		reason: left + " the cluster", explained: left + ": children of /brokers/ids changed",
	}, {
		name: "election", prepare: func() { d.fault("restart", leader); awaitBothInSync(follower) },
		act:    func() { d.zk.Set(zkpaths.PreferredElection, zkpaths.EncodePreferredElection(partitions)) },
		change: rehearsal.Elect{Partitions: partitions},
		reason: "an election was requested", devPrefix: "preferred election; ", explained: zkpaths.PreferredElection + " was created",
	}, {
		name: "reassignment", prepare: func() {},
		act:    func() { d.zk.Set(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments(moves)) },
		change: rehearsal.Reassign{Moves: moves},
		reason: "a leader asked the controller to change an ISR", devPrefix: "a reassignment had its replicas in sync: ",
		explained: "a reassignment had its replicas in sync: request AlterPartition",
	}} {
		tc.prepare()
		step := rehearsedElection(t, d, tc.change, pay)
		tc.act()
		await(t, "dev's line for the "+tc.name, func() bool { return len(printed) > 0 })
		if c := <-printed; c.Cause != tc.devPrefix+tc.reason || c.From.Leader == c.To.Leader {
			t.Errorf("%s: dev has %+v, want a new leader because %q", tc.name, c, tc.devPrefix+tc.reason)
		}

		// The timeline reads the admin port, so its events have been through JSON.
		event, history := &lastElection{}, timeline.NewHistory(pay)
		for _, sink := range []timeline.Sink{event, history} {
			client := feed.Client{Address: d.parts.Admin(), Scope: timeline.ScopeOf(pay)}
			must(t, client.Read(t.Context(), sink))
		}
		if x, ok := history.Explain(""); !ok || !strings.HasPrefix(x.Because, tc.explained) || event.Reason() != tc.reason {
			t.Errorf("%s: the timeline has %+v and the reason %q, want %q and %q", tc.name, x, event.Reason(), tc.explained, tc.reason)
		}
		if want := timeline.BriefTrigger(event.Cause); step.Event != event.Name || step.Cause != want {
			t.Errorf("%s: the rehearsal has %s (%s), want %s (%s)", tc.name, step.Event, step.Cause, event.Name, want)
		}
		heading := d.page(fmt.Sprint("/timeline/", event.RingSeq)).one("h1").text()
		if !strings.HasPrefix(strings.ToLower(heading), strings.ToLower(tc.reason)+" → ") {
			t.Errorf("%s: the dashboard has %q, want %q", tc.name, heading, tc.reason)
		}
	}
}
