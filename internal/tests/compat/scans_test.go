package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// TestScans checks that the scans of each release give the znodes that this release built from them, in rebuilt.txt.
// A sample has one line for each of two brokers. Broker 1 was the first leader, but has missed a record of partition 0.
func TestScans(t *testing.T) {
	t.Parallel()
	for _, path := range samples(t, "scans.jsonl") {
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
			checkFile(t, filepath.Join(filepath.Dir(path), "rebuilt.txt"), facts)
		})
	}
}
