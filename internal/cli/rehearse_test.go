package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const rehearsedPlan = `{"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[12,13,14]}]}`

// rehearsalFiles moves to a new directory with a snapshot g.jsonl and a plan.json,
// and returns the flag for a ZooKeeper that has the same tree. Its brokers must not be asked.
func rehearsalFiles(t *testing.T) (connect string) {
	t.Chdir(t.TempDir())
	g := treetest.Healthy()
	g.Broker(14, "d")
	g.Set(zkpaths.BrokerConfigPath(11), zkpaths.EncodeConfig(map[string]string{"ssl.key.password": "hunter2"}))
	if err := snapshot.Save(t.Context(), "g.jsonl", g.Tree, snapshot.Header{}); err != nil {
		t.Fatal(err)
	}
	rehearsalFile(t, "plan.json", rehearsedPlan)
	return " --zookeeper " + treetest.Serve(t, g.Tree)
}

func rehearsalFile(t *testing.T, name, text string) {
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// rehearsed runs a command, and checks its exit code and that it prints each of want.
func rehearsed(t *testing.T, line string, code int, want ...string) string {
	t.Helper()
	var out strings.Builder
	err := run(t.Context(), strings.Fields(line), &out)
	all := strings.Join(strings.Fields(fmt.Sprint(&out, err)), " ")
	if cmdutil.ExitCode(err) != code || slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(all, w) }) {
		t.Errorf("%s: exit code %d, want %d and %q:\n%s%v", line, cmdutil.ExitCode(err), code, want, &out, err)
	}
	return out.String()
}

func TestRehearse(t *testing.T) {
	const move, file = "rehearse reassign --reassignment-json-file ", " --snapshot g.jsonl"
	live := " " + znodesOnly + rehearsalFiles(t)
	t.Run("an invalid plan is refused", func(t *testing.T) {
		entry := `{"topic":"pay","partition":0,"replicas":[12,13,14]}`
		for _, c := range [][5]string{
			{`"version":1`, `"version":2`, "unsupported-version", "plan.version", "2"},
			{`"partition":0`, `"partition":"4"`, "wrong-type", "plan.partitions[0]", "partition"},
			{entry, entry + "," + entry, "duplicate-partition", "pay-0", ""},
		} {
			rehearsalFile(t, "bad.json", strings.Replace(rehearsedPlan, c[0], c[1], 1))
			var r rehearsal.Report
			err := json.Unmarshal([]byte(rehearsed(t, move+"bad.json -o json"+file, 1, `"accepted": false`, `"steps": 0`)), &r)
			if f := r.Findings; err != nil || len(f) != 1 || f[0].Name != c[2] || f[0].About != c[3] || !strings.Contains(f[0].Says, c[4]) {
				t.Errorf("%s: %v, %+v", c[1], err, f)
			}
		}
	})
	t.Run("sizes and a throttle give the duration", func(t *testing.T) {
		rehearsalFile(t, "sizes.json", `{"pay-0":60000000}`)
		rehearsed(t, move+"plan.json --sizes sizes.json --throttle 1000000"+file, 0, "copies 1 replica, 57.2 MiB, 60 s")
	})
	t.Run("reports are alike from a cluster and its snapshot", func(t *testing.T) {
		var reports []string
		for _, from := range []string{live, live, file} {
			head, rest, _ := strings.Cut(rehearsed(t, move+"plan.json --steps --writes -o json"+from, 0, "step_list", "write_list"), `"source"`)
			_, tail, _ := strings.Cut(rest, "}")
			reports = append(reports, head+tail)
		}
		if len(slices.Compact(reports)) != 1 {
			t.Errorf("the reports differ: %s", reports)
		}
	})
	t.Run("an interruption leaves no file", func(t *testing.T) {
		var out strings.Builder
		before, _ := filepath.Glob("*")
		err := run(&endsWhileRecording{Context: t.Context()}, strings.Fields("rehearse restart 11-13 --event-log cut.jsonl --after cut.snapshot"+file), &out)
		if after, _ := filepath.Glob("*"); cmdutil.ExitCode(err) != 130 || !strings.HasPrefix(out.String(), "interrupted") || !slices.Equal(before, after) {
			t.Errorf("exit code %d, files %v\n%s", cmdutil.ExitCode(err), after, &out)
		}
	})
	t.Run("files", func(t *testing.T) {
		rehearsed(t, "rehearse stop 11 --after after.jsonl --event-log events.jsonl"+live, 0)
		rehearsed(t, "timeline replay events.jsonl", 0)
		rehearsed(t, "rehearse kill 12 --snapshot after.jsonl", 1, "log-0 12 -> none")
		rehearsed(t, "rehearse wipe 11 --snapshot after.jsonl", 0)
		rehearsed(t, "rehearse wipe 12 --snapshot after.jsonl", 1, "not safe: it would ERASE all records of 1 partition", "would-erase-records log-0")
		for _, name := range []string{"after.jsonl", "events.jsonl"} {
			if data, _ := os.ReadFile(name); !bytes.Contains(data, []byte("pay")) || bytes.Contains(data, []byte("hunter2")) {
				t.Errorf("%s is empty or has a secret", name)
			}
		}
	})
	t.Run("settings", func(t *testing.T) {
		rehearsalFile(t, "server.properties", "min.insync.replicas=2\n")
		rehearsed(t, "rehearse stop 12 --config server.properties"+file, 1, "under-min-isr", "min.insync.replicas=2 (", "server.properties", "delete.topic.enable=true (default)")
	})
	t.Run("bad input", func(t *testing.T) {
		for _, line := range []string{"stop", "stop 9", "wipe 9", "stop 3-1", "stop 11 --catch-up some", "stop 11 --after ./g.jsonl", "stop 11 --event-log no/such",
			"grow --topic pay", "delete", "elect preferred", "reassign --reassignment-json-file absent.json"} {
			rehearsed(t, "rehearse "+line+file, 2)
		}
		rehearsed(t, "rehearse stop 11 --after ."+file, 2, "is a directory")
		rehearsed(t, "rehearse failover"+live+"/config", 3, "no Kafka cluster")
	})
	t.Run("unread source", func(t *testing.T) {
		for flags, want := range map[string]report.Exit{"/config": report.NotACluster, "/absent": report.NotACluster, " --timeout 1ns": report.Unreachable} {
			var r rehearsal.Report
			out := rehearsed(t, "rehearse stop 11 -o json"+live+flags, 3, `"accepted": false`, `"moves": {}`)
			if err := json.Unmarshal([]byte(out), &r); err != nil || r.Exit != want || r.Complete || r.Source.Address == "" {
				t.Errorf("%s: %v\n%s", flags, err, out)
			}
		}
	})
}

// endsWhileRecording is canceled some time after cut.jsonl has appeared.
type endsWhileRecording struct {
	context.Context
	looks int
}

func (c *endsWhileRecording) Err() error {
	if _, err := os.Stat("cut.jsonl"); err == nil {
		c.looks++
	}
	if c.looks > 150 {
		return context.Canceled
	}
	return nil
}

func TestDryRunRehearse(t *testing.T) {
	zookeeper := rehearsalFiles(t)
	live := " " + znodesOnly + zookeeper
	for line, want := range map[string]string{
		"reassign execute --reassignment-json-file plan.json": "pay-0 11 -> 12 [12,13,14] +[14] -[11]",
		"elect preferred --all-topic-partitions":              "no partition would change",
		"elect unclean --topic pay --partition 0":             "no partition would change",
		"topics delete --topic pay --topic x --if-exists":     "deleted",
		"topics alter --topic pay --partitions 3":             "pay-2",
	} {
		rehearsed(t, line+" --dry-run=rehearse"+live, 0, want, "2 topics, 4 partitions")
	}
	for _, elect := range []string{"elect preferred --dry-run=rehearse ", "rehearse elect preferred "} {
		rehearsed(t, elect+"pay log-0"+live, 0, "no partition would change")
		rehearsed(t, elect+"--all"+live, 0, "no partition would change")
		rehearsed(t, elect+"nope"+live, 1, "no such topic")
		rehearsed(t, elect+live, 2, "or give --all")
	}
	rehearsed(t, "reassign cancel --dry-run=rehearse"+live, 1, "not safe", "no such reassignment")
	rehearsed(t, "topics alter --topic log --config min.insync.replicas=3 --dry-run=rehearse"+live, 1, "under-min-isr")
	for _, flag := range []string{"--dry-run", "--dry-run=true"} {
		rehearsed(t, "topics delete "+flag+" --topic pay"+zookeeper, 0, "delete topic pay and all its data")
		rehearsed(t, "topics delete "+flag+" --topic pay"+live, 2, "--probe works only with --dry-run=rehearse")
	}
	rehearsed(t, "topics delete --topic pay --dry-run=rehears"+live, 2, "true, false or rehearse")
	rehearsed(t, "topics delete --topic pay --dry-run=rehearse", 2, "add --zookeeper")
	rehearsed(t, "rehearse failover"+live, 0, "no partition would change", "4 partitions") // nothing was written
}
