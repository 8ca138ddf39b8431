package main

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// numberedPage is a file with a table whose rows have tests that carry the row's number.
type numberedPage struct {
	name   string
	letter string   // with which the numbers begin
	tests  []string // patterns of files
}

// goTestsAnd returns the patterns of all Go tests, followed by more.
func goTestsAnd(more ...string) []string {
	return append([]string{"*/*_test.go", "*/*/*_test.go", "*/*/*/*_test.go", "*/*/*/*/*_test.go"}, more...)
}

var numberedPages = []numberedPage{
	{"internal/tools/kraft/readiness/rules.go", "K", goTestsAnd("testdata/scenarios/migration")},
	{"internal/tests/system/kraft/scenarios.md", "M", goTestsAnd("testdata/scenarios/migration")},
	{"internal/security/scenarios.md", "L", goTestsAnd()},
}

var (
	numberInName = regexp.MustCompile(`([A-Z])(\d{3})`)
	// numberList matches the numbers with which a name or a comment begins. They may belong to several pages.
	numberList = regexp.MustCompile(`(?m)(?:"|^// |^# )[A-Z]-\d{3}(?:(?:,? | and |_)[A-Z]-\d{3})*`)
)

// numbersIn returns the row numbers in a test's name, at the start of a subtest's name, of the comment
// above a test or benchmark, or of a comment in a script.
func numbersIn(source string, number *regexp.Regexp) (ids []string) {
	for line := range strings.Lines(source) {
		if strings.HasPrefix(line, "func Test") {
			line = numberInName.ReplaceAllString(line, `"$1-$2`)
		}
		if strings.Contains(line, "-0") || strings.Contains(line, "-100") { // much faster than the expression
			ids = append(ids, number.FindAllString(strings.Join(numberList.FindAllString(line, -1), " "), -1)...)
		}
	}
	return ids
}

// sharedCases has the files of the tables whose entries name the subtests of other packages.
var sharedCases = map[string]string{
	"krafttest.Damaged()":   "internal/tests/krafttest/damaged.go",
	"krafttest.FileCases()": "internal/tests/krafttest/files.go",
	"krafttest.Payloads()":  "internal/tests/krafttest/payloads.go",
}

// rowsOf returns the numbers of a page's rows that begin with the letter. In a Go table, a comment after the row has the number.
func rowsOf(t *testing.T, page, letter string) (ids []string) {
	t.Helper()
	row := regexp.MustCompile(`(?m)(?:^\| |}, +// )(` + letter + `-\d{3})(?: \||:|$)`)
	for _, m := range row.FindAllStringSubmatch(readText(t, root+page), -1) {
		ids = append(ids, m[1])
	}
	if len(ids) == 0 {
		t.Fatalf("%s has no %s- rows", page, letter)
	}
	return ids
}

// TestEveryNumberedRowHasATest fails for a row of numberedPages without a test, and for a test without a row.
func TestEveryNumberedRowHasATest(t *testing.T) {
	for _, page := range numberedPages {
		page.check(t)
	}
}

func (p numberedPage) check(t *testing.T) {
	t.Helper()
	number := regexp.MustCompile(p.letter + `-\d{3}`)
	tested := map[string]bool{}
	for _, path := range globbed(t, p.tests) {
		source := readText(t, path)
		for table, file := range sharedCases {
			if strings.Contains(source, "range "+table) {
				source += readText(t, root+file)
			}
		}
		for _, id := range append(numbersIn(source, number), number.FindAllString(path, -1)...) {
			tested[id] = true
		}
	}
	for _, id := range rowsOf(t, p.name, p.letter) {
		if !tested[id] {
			t.Errorf("%s: no subtest is named after it, and no test's comment begins with it", id)
		}
		delete(tested, id)
	}
	if len(tested) > 0 {
		t.Errorf("numbers that %s does not have: %v", p.name, slices.Sorted(maps.Keys(tested)))
	}
}

func globbed(t *testing.T, patterns []string) (paths []string) {
	t.Helper()
	for _, pattern := range patterns {
		files, err := filepath.Glob(root + pattern)
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, files...)
	}
	return paths
}

func readText(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
