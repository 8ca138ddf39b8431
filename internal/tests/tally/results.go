package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

// result is how one test ended: pass, fail or skip.
type result struct{ status, pkg, test, reason string }

func (r result) name() string { return strings.TrimSpace(r.pkg + " " + r.test) }

func appendResults(path string, results []result) error {
	var text strings.Builder
	for _, r := range results {
		fmt.Fprintf(&text, "%s\t%s\t%s\t%s\n", r.status, r.pkg, r.test, r.reason)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text.String()) // in one piece, since tiers run side by side
	return errors.Join(err, f.Close())
}

func parseResults(text string) []result {
	var results []result
	for line := range strings.Lines(text) {
		f := append(strings.SplitN(strings.TrimSuffix(line, "\n"), "\t", 4), "", "", "")
		results = append(results, result{f[0], f[1], f[2], f[3]})
	}
	return results
}

// leftToATier matches the reason that testenv.Require gives, and that of a test which waits for TEST_FULL.
var leftToATier = regexp.MustCompile(`^needs \w+: run make |set TEST_FULL`)

func (r result) leftOut() bool { return r.status == "skip" && leftToATier.MatchString(r.reason) }

// merge keeps one result for each test of all tiers: a failure if there is one, else a pass, else
// a skip for a reason of the test's own.
func merge(results []result) []result {
	rank := func(r result) int {
		if r.leftOut() {
			return 0
		}
		return 1 + slices.Index([]string{"skip", "pass", "fail"}, r.status)
	}
	kept := map[string]result{}
	for _, r := range results {
		if old, ok := kept[r.name()]; !ok || rank(r) > rank(old) {
			kept[r.name()] = r
		}
	}
	var merged []result
	for _, name := range slices.Sorted(maps.Keys(kept)) {
		merged = append(merged, kept[name])
	}
	return merged
}

// failLeftOut turns the merged result of each test that no tier ran into a failure.
func failLeftOut(merged []result) {
	for i, r := range merged {
		if r.leftOut() {
			merged[i] = result{"fail", r.pkg, r.test, "no tier ran it; " + r.reason}
		}
	}
}

// missing returns a failure for each of the tests that neither passed nor failed.
func missing(tests []string, results []result) (failures []result) {
	for _, test := range tests {
		if !slices.ContainsFunc(results, func(r result) bool { return r.test == test && r.status != "skip" }) {
			failures = append(failures, result{"fail", "sample", test, "it was skipped, or no test has this name"})
		}
	}
	return failures
}

func count(results []result, status string) (n int) {
	for _, r := range results {
		if r.status == status {
			n++
		}
	}
	return n
}

// summarize prints the skips by reason, then the failures, since a CI service may keep only the
// end of the output. It reports whether nothing failed.
func summarize(w io.Writer, results []result) bool {
	skips := map[string]int{}
	for _, r := range results {
		if r.status == "skip" {
			skips[r.reason]++
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(skips)) {
		fmt.Fprintf(w, "skipped %d: %s\n", skips[reason], reason)
	}
	for _, r := range results {
		if r.status == "fail" {
			fmt.Fprintln(w, strings.TrimSuffix(fmt.Sprintf("failed: %s: %.300s", r.name(), r.reason), ": "))
		}
	}
	failed := count(results, "fail")
	fmt.Fprintf(w, "%d passed, %d failed, %d skipped\n", count(results, "pass"), failed, count(results, "skip"))
	return failed == 0
}
