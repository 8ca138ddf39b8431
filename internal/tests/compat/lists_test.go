package compat

import (
	"iter"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// releases has the folders of testdata, oldest first.
var releases = []string{"e694780", "2e67497", "3ded67f4", "da6dfb9f", "9c67f475", "9ebeb44e", "1927c63f", "42d08ee9", "08113ea3", "7dd37a84", "6dd067bc", "19d75c1e", "8965b497", "06a442c5", "d2ad134f", "dcff84d0", "efdb8df8", "216a2936"}

// unlisted marks a line that the release before had, and this one lacks, such as a flag that is now hidden.
// That removes no check, because the earlier release's list is checked too.
const unlisted = "- "

// listAt returns a release's whole list. Its file has only the differences from the release before.
func listAt(t *testing.T, release, name string) (list []string) {
	t.Helper()
	last := slices.Index(releases, release)
	if last < 0 {
		t.Fatalf("add %s to releases in lists_test.go", release)
	}
	for _, earlier := range releases[:last+1] {
		paths, err := filepath.Glob(filepath.Join("testdata", earlier, name))
		must(t, err)
		if len(paths) == 0 {
			continue // it changed nothing
		}
		for _, line := range readLines(t, paths[0]) {
			if gone, ok := strings.CutPrefix(line, unlisted); ok {
				list = missing(list, []string{gone})
			} else {
				list = append(list, line)
			}
		}
	}
	slices.Sort(list)
	return list
}

// lists yields the whole list of each release that changed it. Under -record it yields only that release's.
func lists(t *testing.T, name string) iter.Seq2[string, []string] {
	return func(yield func(release string, list []string) bool) {
		if *record != "" {
			yield(*record, listAt(t, *record, name))
			return
		}
		for _, path := range recordings(t, name) {
			if !yield(releaseOf(path), listAt(t, releaseOf(path), name)) {
				return
			}
		}
	}
}

// recordList writes, under -record, how the facts differ from the list of the release before.
func recordList(t *testing.T, name string, facts []string) {
	t.Helper()
	if *record == "" {
		return
	}
	before := listAt(t, *record, name)
	changes := missing(facts, before)
	for _, line := range missing(before, facts) {
		changes = append(changes, unlisted+line)
	}
	if len(changes) > 0 {
		recordFile(t, name, func() []byte { return joinLines(changes) })
	}
}

// checkFacts checks the list NAME.txt of each release.
func checkFacts(t *testing.T, name string, facts []string) {
	t.Helper()
	recordList(t, name+".txt", facts)
	for release, list := range lists(t, name+".txt") {
		for _, want := range lostFacts(list, facts) {
			t.Errorf("%s.txt of %s: no longer true: %s", name, release, want)
		}
	}
}
