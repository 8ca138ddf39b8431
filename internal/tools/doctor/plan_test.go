package doctor

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// waitFor13 leaves log-1 without a leader. Broker 11 has its records, but is not in its ISR.
func (g tree) waitFor13() { g.lose13(); g.State("log", 1, -1, 13) }

// raiseSolo leaves a move from 14 to 14,12,13 whose source has died, with the given leader and ISR.
func (g tree) raiseSolo(leader kafka.BrokerID, isr ...kafka.BrokerID) {
	g.text("/brokers/topics/solo", `{"version":2,"partitions":{"0":[14,12,13]},"adding_replicas":{"0":[12,13]},"removing_replicas":{}}`)
	g.State("solo", 0, leader, isr...)
}

func (g tree) mixedFactor(topic string) {
	g.text(zkpaths.TopicPath(topic), `{"version":2,"partitions":{"0":[11],"1":[12,13]}}`)
	g.State(topic, 0, 11, 11)
	g.State(topic, 1, 12, 12, 13)
}

func (g tree) onePartition(topic, replicas string, leader kafka.BrokerID, isr ...kafka.BrokerID) {
	g.text(zkpaths.TopicPath(topic), `{"version":2,"partitions":{"0":[`+replicas+`]}}`)
	g.State(topic, 0, leader, isr...)
}

// The tests in internal/tests/remedies run the remedies. These pin what the reader is told, and in which order.
func TestWhatRemediesSay(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(tree)
		want, not string
	}{
		"a new broker comes after the election": {tree.waitFor13,
			`1\. offline-partition .* elect unclean .* 2\. broker-down .* FIRST get log-1 .* ERASE .* start a new one with broker.id=13.* rehearse wipe 13 `, "nothing is lost"},
		"the controller may be a service of ours": {func(g tree) { g.Delete(zkpaths.Controller) }, `start the server that runs "zkcontroller run"`, "the brokers' controller.log"},
		"the guard against lost disks may withhold the due leader": {func(g tree) { g.Controller(1000); g.State("log", 1, -1, 13) },
			`elect a new controller.*; NOT if controller 1000 runs with --guard-lost-disks.* ERASE .* doctor --probe`, "; ok"},
		"a broker has no such guard":                 {func(g tree) { g.State("log", 1, -1, 13) }, "zk delete /controller", "guard"},
		"a new broker is harmless":                   {tree.lose13, "start a new one with broker.id=13", "FIRST"},
		"a hidden partition may wait for the broker": {func(g tree) { g.waitFor13(); g.deny(logPath) }, "FIRST make all topics", "start a new one"},
		"the only copy is a new replica": {func(g tree) { g.raiseSolo(12, 12) },
			`"replicas":\[12,13,11\].* reassign execute .* --additional`, "reassign cancel"},
		"a topic is an argument": {func(g tree) { g.mixedFactor("solo-0") }, `reassign generate solo-0 --replication-factor`, "json-file"},
		"a topic looks like a flag": {func(g tree) { g.mixedFactor("--all-topics") },
			`"topic":"--all-topics".* reassign generate --topics-to-move-json-file - `, "generate --all-topics --repl"},
		"a partition looks like a flag": {func(g tree) { g.onePartition("-y", "14,12", -1, 14) }, `elect unclean --partition -y-0 `, "unclean -y"},
		"a partition to explain looks like a flag": {func(g tree) {
			g.onePartition("-y", "11", 11, 11)
			g.text("/brokers/topics/-y/partitions/0/state", `{"version":1,"leader":11,"leader_epoch":1,"controller_epoch":1,"isr":[11],"leader_recovery_state":1}`)
		}, `timeline explain .*-- -y-0`, "explain -y"},
		"a move has no leader": {func(g tree) { g.raiseSolo(-1, 14) },
			"longer on broker 13 than on broker 12 .* stop broker 12 .*only if .rehearse stop 12.* broker 12 has the longest log.* FIRST get it a leader", "reassign (cancel|execute)"},
		"a move is canceled before the broker's replicas move": {func(g tree) {
			g.Topic("far", ids{11, 14})
			g.State("far", 0, 11, 11)
			g.moveTo14()
		}, `THROTTLE .* reassign cancel .* rehearse reassign \S+ --by-znode .* --wait --throttle "\$\{THROTTLE:--1\}"`, "FIRST"},
		"a live broker outside the replica list has the records": {func(g tree) { g.State("log", 0, -1, 13) },
			`1\. isr-outside-assignment .* FIRST put broker 13 back`, "elect unclean"},
		"a deletion leaves folders behind": {func(g tree) { g.lose13(); g.Set(zkpaths.DeleteTopicPath("log"), nil) },
			`BEFORE broker 13 ever starts again, remove the folders of these partitions \(log-1\)`, `log-\*`},
		"a move that only adds replicas before Kafka 2.4": {func(g tree) {
			g.text(logPath, `{"version":1,"partitions":{"0":[11,12,13],"1":[13,11]}}`)
			g.ask("[11,12,13]")
		}, "0 warnings.*; unfinished: 1 reassignment$", "nothing-to-do"},
		"whether a topic must stay is decided before any election": {func(g tree) { g.mark(time.Hour); g.State("log", 0, -1, 11, 12) },
			`1\. deletion-overdue .* the topic must stay.* 2\. election-overdue `, `1\. election-overdue`},
		"one deletion's election would carry out another": {func(g tree) {
			g.mark(time.Hour)
			g.text(logPath, `{"version":2,"partitions":{"0":[11,12,13],"1":[13,11]},"adding_replicas":{"0":[13]},"removing_replicas":{}}`)
			g.Set(zkpaths.DeleteTopicPath("log"), nil)
		}, `1\. deletion-during-move .* BEFORE the election, delete the marker of every other topic that must stay.* 2\. deletion-overdue`, "; ok"},
		"a deletion is pending": {func(g tree) { g.Set(zkpaths.DeleteTopicPath("log"), nil) }, "; unfinished: 1 deletion$", "; ok"},
	} {
		t.Run(name, func(t *testing.T) {
			g := healthy()
			c.change(g)
			text := printed(t, mustCheck(t, g.Tree, Options{}), false)
			if line := strings.Join(strings.Fields(text), " "); !regexp.MustCompile(c.want).MatchString(line) || regexp.MustCompile(c.not).MatchString(line) {
				t.Errorf("want %s without %s:\n%s", c.want, c.not, text)
			}
		})
	}
}

func TestPlanPointsToTheFindings(t *testing.T) {
	g := healthy()
	g.waitFor13()
	r := mustCheck(t, g.Tree, Options{})
	got := slicesx.Map(r.Plan, func(s Step) string { return s.Finding + " " + r.Findings[s.Index].About })
	if want := []string{"offline-partition log-1", "broker-down broker 13"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestThrottlesBetweenBatchesAreNoFinding(t *testing.T) {
	g := healthy()
	g.throttle()
	expect(t, mustCheck(t, g.Tree, Options{Wait: func(context.Context) error { g.throttle(); return nil }}), "")
}

func TestEveryFindingHasItsPlaceInThePlan(t *testing.T) {
	if got, want := slices.Sorted(slices.Values(remedyOrder)), slices.Sorted(slices.Values(Names())); !slices.Equal(got, want) {
		t.Errorf("remedyOrder has\n%s\nand the rules are\n%s", got, want)
	}
}

func TestNoBrokerIsNeverOK(t *testing.T) {
	for want, r := range map[string]Report{"; no broker seen\n": {}, "; ok\n": {Answers: &brokermeta.Cluster{Brokers: []brokermeta.Broker{{ID: 1}}}}} {
		r.Exit = report.OK
		if text := printed(t, &r, false); !strings.HasSuffix(text, want) {
			t.Errorf("want %q: %s", want, text)
		}
	}
}
