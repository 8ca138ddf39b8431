package compat

import (
	"path/filepath"
	"testing"
)

// The tools' output is listed for these files, because that of a live cluster depends on timing.
const (
	sampleSnapshot = "testdata/2e67497/snapshot.jsonl"
	sampleLog      = "testdata/2e67497/events.jsonl"
	sampleData     = "testdata/2e67497/dev.zip"
)

// TestToolsOnFiles checks exit codes and JSON fields of the tools that read snapshots and event logs.
func TestToolsOnFiles(t *testing.T) {
	t.Parallel()
	var facts []string
	for _, args := range []string{"doctor --all", "kraft check", "status", "zk get /controller", "zk get /missing", "zk ls /brokers", "zk tree /brokers",
		"rehearse stop 1 --steps --writes", "rehearse kill 1,2", "rehearse restart 2", "rehearse failover", "rehearse elect preferred --all-topic-partitions"} {
		facts = append(facts, outcome(t, args, "-o json --snapshot "+sampleSnapshot)...)
	}
	dir, data := t.TempDir(), unpack(t, sampleData)
	for _, c := range []struct{ args, hidden string }{
		{"version", "-o json"},
		{"timeline show --all", "-o json " + sampleLog},
		{"timeline explain orders-0", "-o json " + sampleLog},
		{"timeline import", data + " " + dir + "/imported.jsonl"},
		{"rehearse stop 2", "--snapshot " + sampleSnapshot + " --after " + dir + "/after.jsonl --event-log " + dir + "/events.jsonl"},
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
	checkFacts(t, "tools-files", facts)
}
