package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// scanBrokers returns the scans of two brokers, one on each line. Broker 1 was the first leader, but has missed a record
// of partition 0.
func scanBrokers(t *testing.T) []byte {
	dir := t.TempDir()
	t.Run("record", func(t *testing.T) {
		zk, admin := freeAddress(t), freeAddress(t)
		start(t, "dev --brokers 2 --profile 3.9 --data-dir "+dir+" --listen "+zk+" --admin "+admin+" --config "+brokerConfig(t, ""))
		fill(t, zk, "1:2")
		ctx, client := connectTo(t, brokerAddresses(t, zk)[1])
		awaitOutput(t, "fault stop 1 --admin "+admin, "")
		must(t, client.ProduceSync(ctx, nthRecord(records)).FirstErr())
	})
	scans := awaitOutput(t, "recover scan "+dir+"/broker-1", "") + awaitOutput(t, "recover scan "+dir+"/broker-2", "")
	return []byte(strings.ReplaceAll(scans, dir, "/data"))
}

// TestScans checks that the scans of each release give the znodes that this release built from them.
func TestScans(t *testing.T) {
	t.Parallel()
	recordFile(t, "scans.jsonl", func() []byte { return scanBrokers(t) })
	for _, path := range recordings(t, "scans.jsonl") {
		t.Run(releaseOf(path), func(t *testing.T) {
			dir := t.TempDir()
			var files string
			for i, scan := range readLines(t, path) {
				file := filepath.Join(dir, fmt.Sprint(i, ".json"))
				must(t, os.WriteFile(file, []byte(scan), 0o644))
				files += " " + file
			}
			rebuilt := filepath.Join(dir, "rebuilt.jsonl")
			facts := outcome(t, "recover build", files+" --brokers 1,2 -o json --save "+rebuilt)
			for _, znode := range decodeLines[map[string]any](t, readLines(t, rebuilt)[1:]) { // after the header
				for _, field := range []string{"json", "text", "version"} {
					if value, ok := znode[field]; ok {
						text, err := json.Marshal(value) // with sorted keys
						must(t, err)
						facts = append(facts, fmt.Sprintf("%s: %s %s", znode["path"], field, text))
					}
				}
				facts = append(facts, fmt.Sprintf("%s: exists", znode["path"]))
			}
			recordFile(t, "rebuilt.txt", func() []byte { return joinLines(facts) })
			checkFile(t, filepath.Join(filepath.Dir(path), "rebuilt.txt"), facts)
		})
	}
}
