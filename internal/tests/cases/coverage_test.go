package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	root        = "../../../"
	scenarioDir = root + "testdata/scenarios"
)

// told is one scenario of a file: the file's name and the comment above it.
type told struct{ file, text string }

// tellings gives the comment above each directive of the scenario files.
func tellings(t *testing.T) []told {
	t.Helper()
	files, err := filepath.Glob(scenarioDir + "/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scenario files: %v", err)
	}
	var out []told
	for _, path := range files {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var comment []string
		for _, line := range strings.Split(string(data), "\n") {
			text, isComment := strings.CutPrefix(line, "# ")
			switch {
			case isComment:
				comment = append(comment, text)
			case strings.HasPrefix(line, "scenario") || line == "then":
				out = append(out, told{filepath.Base(path), strings.Join(comment, " ")})
				comment = nil
			default:
				comment = nil
			}
		}
	}
	return out
}

// TestEveryDifferenceHasAReason checks that each trace in which the controller may differ from Kafka's has a scenario
// whose comment says what the controller does instead.
func TestEveryDifferenceHasAReason(t *testing.T) {
	list, err := os.ReadFile(root + "conformance/judge/traces/better.txt")
	if err != nil {
		t.Fatal(err)
	}
	scenarios := tellings(t)
	for line := range strings.Lines(string(list)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		trace := strings.TrimSpace(line)
		explains := func(s told) bool {
			head, reason, _ := strings.Cut(s.text, ": ")
			return s.file == "better" && strings.HasPrefix(head, trace) && reason != ""
		}
		if !slices.ContainsFunc(scenarios, explains) {
			t.Errorf("no scenario in %s/better has the comment %q", scenarioDir, trace+": REASON")
		}
	}
}
