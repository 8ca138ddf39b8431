package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// protocols maps a folder of recordings to the inter.broker.protocol.version of its brokers.
var protocols = map[string]string{"0.10.1.1": "0.10.1", "0.10.2.2": "0.10.2", "2.8.2": "2.6", "3.5.2": "3.5", "3.9.1": "3.9"}

// The recordings are played on virtual time, which passes only while every goroutine waits. A busy
// machine makes the test slower but moves no change out of its window, so there is no slack.
func TestTimelines(t *testing.T) {
	files, err := filepath.Glob("recordings/*/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	for _, file := range files {
		release := filepath.Base(filepath.Dir(file))
		name := release + "/" + strings.TrimSuffix(filepath.Base(file), ".json")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var oracle Oracle
			if err := loadOracle(file, &oracle); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				run := playVirtually(t, file, protocols[release])
				known := artefacts(t, name)
				for _, d := range differences(oracle, run, false, false, 0) {
					if slices.ContainsFunc(strings.Split(d, "\n"), func(line string) bool { return !known(line) }) {
						t.Error(d)
					}
				}
			})
		})
	}
}

// playVirtually plays a scenario. If the test fails, it logs the steps and the recording.
func playVirtually(t *testing.T, scenario, protocol string) Run {
	m, cluster := virtualCluster(protocol)
	p := newPlayer(m)
	p.c = cluster
	if err := loadJSON(scenario, &p.sc); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	var steps strings.Builder
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("steps:\n%s", &steps)
			for _, e := range p.run.Events {
				t.Logf("%8d %-4s %-6s v%-3d %s %s", e.Ms, e.By, e.Op, e.Version, e.Path, e.Data)
			}
		}
		time.Sleep(5 * time.Minute) // closed clients leave goroutines that wait for timers
	})
	if err := p.play(filepath.Join(dir, "work"), filepath.Join(dir, "run.json"), &steps); err != nil {
		t.Fatal(err)
	}
	return p.run
}

// artefacts returns a function that reports whether artefacts.txt exempts a line of a comparison.
func artefacts(t *testing.T, name string) func(line string) bool {
	text, err := os.ReadFile("artefacts.txt")
	if err != nil {
		t.Fatal(err)
	}
	var patterns []*regexp.Regexp
	for line := range strings.Lines(string(text)) {
		if pattern, ok := strings.CutPrefix(line, name+" "); ok {
			patterns = append(patterns, regexp.MustCompile(strings.TrimSpace(pattern)))
		}
	}
	return func(line string) bool {
		return slices.ContainsFunc(patterns, func(p *regexp.Regexp) bool { return p.MatchString(line) })
	}
}
