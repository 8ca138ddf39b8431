package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// The tools' output is recorded for these files, because that of a live cluster depends on timing.
const (
	sampleSnapshot = "testdata/2e67497/snapshot.jsonl"
	sampleLog      = "testdata/2e67497/events.jsonl"
	sampleData     = "testdata/2e67497/dev.zip"
)

func decodeLines[T any](t *testing.T, lines []string) []T {
	t.Helper()
	values := make([]T, len(lines))
	for i, line := range lines {
		must(t, json.Unmarshal([]byte(line), &values[i]))
	}
	return values
}

// takeSnapshot returns the snapshot of a cluster with a topic's configuration and a reassignment in progress.
func takeSnapshot(t *testing.T) []byte {
	zk, admin := freeAddress(t), freeAddress(t)
	start(t, "dev --profile 3.9 --topic orders:2:2 --listen "+zk+" --admin "+admin)
	awaitOutput(t, "topics list --zookeeper "+zk, topic)
	awaitOutput(t, "topics create --topic a --replica-assignment 1:2 --config retention.ms=-1 --zookeeper "+zk, "")
	awaitOutput(t, "topics describe --topic a -o json --zookeeper "+zk, `"leader": 1`)
	awaitOutput(t, "broker fault --broker 3 --op pause --admin "+admin, "")
	awaitOutput(t, "reassign execute --reassignment-json-file testdata/plan.json --zookeeper "+zk, "")
	awaitOutput(t, "topics describe --topic a -o json --zookeeper "+zk, `"adding"`)
	return []byte(awaitOutput(t, "snapshot save - --zookeeper "+zk, ""))
}

func TestSnapshots(t *testing.T) {
	t.Parallel()
	recordFile(t, "snapshot.jsonl", func() []byte { return takeSnapshot(t) })
	for _, path := range recordings(t, "snapshot.jsonl") {
		t.Run(releaseOf(path), func(t *testing.T) {
			t.Parallel()
			// Saving what was read shows that no znode, payload or version is lost.
			out, _ := run(t, "snapshot save - --snapshot "+path)
			saved := map[any]map[string]any{}
			for _, znode := range decodeLines[map[string]any](t, lines(out)) {
				saved[znode["path"]] = znode
			}
			for _, znode := range decodeLines[map[string]any](t, readLines(t, path)[1:]) { // after the header
				for field, want := range znode {
					if got := saved[znode["path"]][field]; !reflect.DeepEqual(got, want) {
						t.Errorf("%s: %s is %v, want %v", znode["path"], field, got, want)
					}
				}
			}

			zk := freeAddress(t)
			start(t, "dev --load "+path+" --listen "+zk) // its brokers take free ports, not those in the file
			firstBroker(t, zk)
			awaitOutput(t, "topics describe --topic a -o json --zookeeper "+zk, `"retention.ms": "-1"`)
		})
	}
}

// writeEventLog returns the log, shared by a controller and two brokers, of a new topic and a broker's restart.
func writeEventLog(t *testing.T) []byte {
	zk, path := freeAddress(t), filepath.Join(t.TempDir(), "events.jsonl")
	t.Run("record", func(t *testing.T) {
		shared := " --zookeeper " + zk + " --record " + path
		start(t, "zookeeper --listen "+zk)
		start(t, "run --broker-id 100 --listener PLAINTEXT://"+freeAddress(t)+shared)
		start(t, "broker --ids 1"+shared)
		t.Run("broker 2", func(t *testing.T) {
			start(t, "broker --ids 2"+shared)
			awaitOutput(t, "status --health --broker 2 --zookeeper "+zk, "")
			firstBroker(t, zk)
			awaitOutput(t, "topics create --topic orders --replica-assignment 2:1 --zookeeper "+zk, "")
			awaitOutput(t, "topics describe -o json --zookeeper "+zk, `"leader": 2`)
		})
		awaitOutput(t, "topics describe -o json --zookeeper "+zk, `"leader": 1`)
		start(t, "broker --ids 2"+shared)
		eventually(t, func() error {
			if text, err := os.ReadFile(path); !strings.Contains(string(text), `"event":"IsrChange"`) {
				return fmt.Errorf("broker 2 has not joined the ISR again (%v)", err)
			}
			return nil
		})
	})
	text, err := os.ReadFile(path)
	must(t, err)
	return text
}

// A loggedEvent holds what a line of an event log and an event of "timeline show" have in common.
type loggedEvent struct {
	Event string
	Seq   int
	Time  time.Time
}

func TestEventLogs(t *testing.T) {
	t.Parallel()
	recordFile(t, "events.jsonl", func() []byte { return writeEventLog(t) })
	for _, path := range recordings(t, "events.jsonl") {
		t.Run(releaseOf(path), func(t *testing.T) {
			t.Parallel()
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
			logged := readLines(t, path)
			for _, e := range decodeLines[loggedEvent](t, logged) {
				if e.Event != "" {
					want = append(want, fmt.Sprint(e))
				}
			}
			for _, event := range missing(want, got) {
				t.Errorf("timeline show lacks %s", event)
			}
			for _, state := range missing([]string{"leader 2, ISR [2 1]", "leader 1, ISR [1]", "leader 1, ISR [1 2]"}, states) {
				t.Errorf("timeline show lacks the change to %s", state)
			}

			address := freeAddress(t)
			start(t, "dashboard --listen "+address+" --record "+path)
			awaitPage(t, address, "/api/v1/events", "BrokerChange")
			awaitPage(t, address, "/api/v1/partitions", topic)

			checkReplay(t, path, releaseOf(path) == "e694780") // its log lacks what a replay needs
		})
	}
}

// checkReplay replays an event log. If it may stop, it must say that the log is of an earlier controller.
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
	if replayed.Difference != nil || code != 0 && (!mayStop || !explained || code != 2 && code != 5) {
		t.Errorf("timeline replay: exit code %d:\n%s", code, out)
	}
}

// logReassignment returns the event log of a controller that creates, reassigns and deletes a topic.
func logReassignment(t *testing.T) []byte {
	zk, path := freeAddress(t), filepath.Join(t.TempDir(), "events.jsonl")
	t.Run("record", func(t *testing.T) {
		target := " --zookeeper " + zk
		start(t, "zookeeper --listen "+zk)
		start(t, "run --broker-id 100 --listener PLAINTEXT://"+freeAddress(t)+" --record "+path+target)
		start(t, "broker --ids 1-3"+target)
		for id := range 3 {
			awaitOutput(t, fmt.Sprint("status --health --broker ", id+1, target), "")
		}
		awaitOutput(t, "topics create --topic a --replica-assignment 2:1"+target, "")
		awaitOutput(t, "topics describe -o json"+target, `"leader": 2`)
		awaitOutput(t, "reassign execute --reassignment-json-file testdata/plan.json"+target, "")
		awaitOutput(t, "reassign verify --reassignment-json-file testdata/plan.json"+target, "")
		awaitOutput(t, "topics delete --topic a"+target, "")
		awaitOutput(t, "topics list -o json"+target, "[]")
	})
	text, err := os.ReadFile(path)
	must(t, err)
	return text
}

// TestReplayOfReassignments lets a replay stop only for the revisions 1 to 3, which ended a reassignment differently.
func TestReplayOfReassignments(t *testing.T) {
	t.Parallel()
	recordFile(t, "reassignment.jsonl", func() []byte { return logReassignment(t) })
	for _, path := range recordings(t, "reassignment.jsonl") {
		mayStop := slices.Contains([]string{"2e67497", "3ded67f4", "da6dfb9f"}, releaseOf(path))
		t.Run(releaseOf(path), func(t *testing.T) { checkReplay(t, path, mayStop) })
	}
}

// TestToolsOnFiles checks exit codes and JSON fields of the tools that read snapshots and event logs.
func TestToolsOnFiles(t *testing.T) {
	t.Parallel()
	var facts []string
	for _, args := range []string{"doctor --all", "kraft check", "status", "zk get /controller", "zk get /missing", "zk ls /brokers", "zk tree /brokers",
		"rehearse stop 1 --steps --writes", "rehearse lose 1,2", "rehearse restart 2", "rehearse failover", "rehearse elect preferred --all-topic-partitions"} {
		facts = append(facts, outcome(t, args, "-o json --snapshot "+sampleSnapshot)...)
	}
	dir, data := t.TempDir(), unpack(t, sampleData)
	for _, c := range []struct{ args, hidden string }{
		{"version", "-o json"},
		{"timeline show --all", "-o json " + sampleLog},
		{"timeline explain orders-0", "-o json " + sampleLog},
		{"timeline import", data + " -o " + dir + "/imported.jsonl"},
		{"rehearse stop 2", "--snapshot " + sampleSnapshot + " --after " + dir + "/after.jsonl --record " + dir + "/events.jsonl"},
		{"snapshot diff", "-o json " + sampleSnapshot + " " + dir + "/after.jsonl"},
		{"snapshot load", sampleSnapshot + " --data-dir " + dir + "/data"},
		{"recover scan", data + "/broker-1"},
	} {
		facts = append(facts, outcome(t, c.args, c.hidden)...)
	}
	// Users read the files that the tools have written with jq.
	for _, name := range []string{"imported.jsonl", "after.jsonl", "events.jsonl"} {
		for _, line := range readLines(t, filepath.Join(dir, name)) {
			facts = append(facts, fields(name, line)...)
		}
	}
	facts = slices.DeleteFunc(facts, func(f string) bool { return strings.Contains(f, "waited_micros") }) // left out if 0
	checkFacts(t, "tools-files", facts)
}
