package compat

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// eventLogs has, for each kind of stored event log, some states of a partition that "timeline show" must find in it.
var eventLogs = map[string][]string{
	// A controller and two brokers share the log. A topic is created on 2:1, and broker 2 restarts.
	"events.jsonl": {"leader 2, ISR [2 1]", "leader 1, ISR [1]", "leader 1, ISR [1 2]"},
	// A topic is created on 2:1, reassigned and deleted.
	"reassignment.jsonl": {"leader 2, ISR [2 1]"},
	// Requests and a broker's failure wait for a witness.
	"witness.jsonl": {"leader 2, ISR [2 1]", "leader 3, ISR [3 1]"},
	// The last member of an ISR returns empty, and its partition waits for an unclean election.
	"guard.jsonl": {"leader -1, ISR [2]", "leader 1, ISR [1]"},
	// Brokers log their notes, proposals and announcements, and lose a record.
	"brokers.jsonl": {"leader 2, ISR [2 1]"},
}

// partlyReplayed lists the logs whose replay may stop, because they lack what it needs or the controller has changed since.
var partlyReplayed = []string{"e694780/events.jsonl", "2e67497/events.jsonl", "2e67497/reassignment.jsonl",
	"9c67f475/guard.jsonl", "0cf6b184/guard.jsonl"}

func TestEventLogs(t *testing.T) {
	t.Parallel()
	for name, states := range eventLogs {
		for _, path := range samples(t, name) {
			sample := releaseOf(path) + "/" + name
			t.Run(sample, func(t *testing.T) {
				t.Parallel()
				checkShown(t, path, states)
				checkReplay(t, path, slices.Contains(partlyReplayed, sample))
			})
		}
	}
}

func TestDashboardOfEventLogs(t *testing.T) {
	t.Parallel()
	for _, path := range samples(t, "events.jsonl") {
		t.Run(releaseOf(path), func(t *testing.T) {
			address := freeAddress(t)
			start(t, "dashboard --listen "+address+" --event-log "+path)
			awaitPage(t, address, "/api/v1/events", "BrokerChange")
			awaitPage(t, address, "/api/v1/partitions", topic)
		})
	}
}

// A loggedEvent holds what a line of an event log and an event of "timeline show" have in common.
type loggedEvent struct {
	Event string
	Seq   int
	Time  time.Time
}

// checkShown checks that "timeline show" has every event of a log, and a change to each of the states.
func checkShown(t *testing.T, path string, wantStates []string) {
	t.Helper()
	var shown struct {
		Complete bool
		Events   []struct {
			loggedEvent
			Changes []struct {
				To struct {
					Leader int
					ISR    []int
				}
			}
		}
	}
	out, code := run(t, "timeline show --all -o json "+path)
	must(t, json.Unmarshal([]byte(out), &shown))
	if code != 0 || !shown.Complete {
		t.Errorf("timeline show: exit code %d, complete: %t", code, shown.Complete)
	}
	var want, got, states []string
	for _, e := range shown.Events {
		got = append(got, fmt.Sprint(e.loggedEvent))
		for _, c := range e.Changes {
			states = append(states, fmt.Sprintf("leader %d, ISR %d", c.To.Leader, c.To.ISR))
		}
	}
	for _, e := range decodeLines[loggedEvent](t, readLines(t, path)) {
		if e.Event != "" {
			want = append(want, fmt.Sprint(e))
		}
	}
	for _, event := range missing(want, got) {
		t.Errorf("timeline show lacks %s", event)
	}
	for _, state := range missing(wantStates, states) {
		t.Errorf("timeline show lacks the change to %s", state)
	}
}

// checkReplay replays an event log, and must find no difference. A replay that may stop must say that the log is of an
// earlier controller.
func checkReplay(t *testing.T, path string, mayStop bool) {
	t.Helper()
	var replayed struct {
		Runs       []struct{ Missing string }
		Difference any
	}
	out, code := run(t, "timeline replay -o json "+path)
	must(t, json.Unmarshal([]byte(out), &replayed))
	explained := slices.ContainsFunc(replayed.Runs, func(r struct{ Missing string }) bool {
		return strings.Contains(r.Missing, "the controller has changed") || strings.Contains(r.Missing, "form 1")
	})
	stopped := code == 2 || code == 5
	ended := code == 0 || mayStop && stopped && explained
	if replayed.Difference != nil || !ended {
		t.Errorf("timeline replay: exit code %d:\n%s", code, out)
	}
}
