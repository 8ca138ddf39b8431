package cases

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// numberedPage is a specification whose rows are tests that carry the row's number.
type numberedPage struct {
	name    string
	letters string   // with which the numbers begin
	tests   []string // patterns of files
}

// goTestsAnd returns the patterns of all Go tests, followed by more.
func goTestsAnd(more ...string) []string {
	return append([]string{"*/*_test.go", "*/*/*_test.go", "*/*/*/*_test.go", "*/*/*/*/*_test.go"}, more...)
}

var numberedPages = []numberedPage{
	{"spec/kraft-migration.md", "KM", goTestsAnd("testdata/scenarios/migration")},
	{"spec/security.md", "L", goTestsAnd()},
}

var numberInName = regexp.MustCompile(`([A-Z])(\d{3})`)

// numbersIn returns the row numbers in a test's name, at the start of a subtest's name, of the comment
// above a test or benchmark, or of a comment in a script.
func numbersIn(source string, heading, number *regexp.Regexp) (ids []string) {
	for line := range strings.Lines(source) {
		if strings.HasPrefix(line, "func Test") {
			line = numberInName.ReplaceAllString(line, `"$1-$2`)
		}
		if strings.Contains(line, "-0") || strings.Contains(line, "-100") { // much faster than the expression
			ids = append(ids, number.FindAllString(strings.Join(heading.FindAllString(line, -1), " "), -1)...)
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

// write writes the page's table of docs/spec/coverage.md. It fails for a row
// without a test, and for a test without a row.
func (p numberedPage) write(t *testing.T, doc *bytes.Buffer) {
	t.Helper()
	read := func(path string) string {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	n := "[" + p.letters + `]-\d{3}`
	number, rows := regexp.MustCompile(n), regexp.MustCompile(`(?m)^\| (`+n+`) \|`)
	heading := regexp.MustCompile(`(?m)(?:"|^// |^# )` + n + `(?:(?:,? | and |_)` + n + `)*`)
	files := map[string][]string{}
	for _, path := range globbed(t, p.tests) {
		source := read(path)
		for table, file := range sharedCases {
			if strings.Contains(source, "range "+table) {
				source += read(root + file)
			}
		}
		for _, id := range append(numbersIn(source, heading, number), number.FindAllString(path, -1)...) {
			files[id] = append(files[id], strings.TrimPrefix(path, root))
		}
	}
	doc.WriteString("\n# Scenarios of " + p.name + "\n\n" +
		"Written by the same test. The number names a subtest or a script, or heads a test; bounds are benchmarks.\n\n" +
		"| number | file |\n|---|---|\n")
	for _, row := range rows.FindAllStringSubmatch(read(root+"docs/"+p.name), -1) {
		id := row[1]
		if len(files[id]) == 0 {
			t.Errorf("%s: no subtest is named after it, and no test's comment begins with it", id)
		}
		fmt.Fprintf(doc, "| %s | %s |\n", id, strings.Join(slices.Compact(files[id]), ", "))
		delete(files, id)
	}
	if len(files) > 0 {
		t.Errorf("numbers that %s does not have: %v", p.name, slices.Sorted(maps.Keys(files)))
	}
}
