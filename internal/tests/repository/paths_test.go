package repository

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	// slashed matches words that are joined by slashes.
	slashed = regexp.MustCompile(`[\w.*{}$-]*(?:/[\w.*{}$-]+)+`)
	// afterPackage matches what may follow the path of a package: a Go name, "/..." or the end of a sentence.
	afterPackage = regexp.MustCompile(`(?:\.[A-Z][\w.]*|/?\.+)$`)
	relative     = regexp.MustCompile(`^(?:\.*/)+`)
)

// brokenPaths returns one message for each Go file and internal folder that a text names, and that does not exist.
// A text may leave out the first folders of a path. tails comes from pathTails.
func brokenPaths(name, text string, tails map[string]bool) (broken []string) {
	for _, m := range matches(slashed, text, "internal/", ".go") {
		word := strings.TrimPrefix(text[m[0]:m[1]], module+"/")
		word = relative.ReplaceAllString(afterPackage.ReplaceAllString(word, ""), "")
		top, _, _ := strings.Cut(word, "/")
		isInternal := slices.Contains(topFolders, top) && strings.Contains(word, "internal/")
		isOurs := isInternal || strings.HasSuffix(word, ".go")
		isPattern := strings.ContainsAny(word, "*{}$")
		if isOurs && !isPattern && !tails[word] {
			broken = append(broken, missing(name, text[:m[0]], word))
		}
	}
	return broken
}

// pathTails returns each path of the repository, also without its first folders.
func (r repository) pathTails() map[string]bool {
	tails := map[string]bool{}
	for name := range r.targets {
		for more := true; more; _, name, more = strings.Cut(name, "/") {
			tails[name] = true
		}
	}
	return tails
}

// inventPaths lists the tests that make up source trees of their own.
var inventPaths = []string{
	thisPackage + "/arch_test.go", thisPackage + "/paths_test.go", thisPackage + "/references_test.go",
	"internal/tests/tally/tally_test.go", "scripts/stage/pages_test.go",
}

// TestPaths covers the paths outside Markdown links: in prose, comments, strings and scripts.
func TestPaths(t *testing.T) {
	r := thisRepository(t)
	tails := r.pathTails()
	for _, name := range slices.Sorted(maps.Keys(r.texts)) {
		if slices.Contains(inventPaths, name) || strings.Contains(name, "testdata/") {
			continue
		}
		for _, message := range brokenPaths(name, r.texts[name], tails) {
			t.Error(message)
		}
	}
}

func TestPathsReportsMissingTargets(t *testing.T) {
	tails := readRepository(t, fstest.MapFS{"internal/a/b/c.go": {}}).pathTails()
	for text, want := range map[string]string{
		"See internal/a/b. Run ./internal/a/..., internal/a/b.Func, b/c.go or ../b/c.go.": "",
		"internal/*/x.go, internal/$name, https://example.org/x/y.go":                     "",
		"\n// internal/a/gone.":     "x:2: internal/a/gone does not exist",
		"go test ./internal/gone":   "x:1: internal/gone does not exist",
		"controller/internal/a":     "x:1: controller/internal/a does not exist",
		"a/c.go":                    "x:1: a/c.go does not exist",
		module + "/internal/gone.F": "x:1: internal/gone does not exist",
	} {
		if got := strings.Join(brokenPaths("x", text, tails), "\n"); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
