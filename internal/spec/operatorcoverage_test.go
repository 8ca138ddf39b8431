package spec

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

var (
	operatorRow   = regexp.MustCompile(`(?m)^\| ([DSHTPZ]-\d{3}) \|`)
	operatorTests = []string{"*/*_test.go", "*/*/*_test.go", "cmd/zkcontroller/testdata/*/*.txt*"}

	// operatorHeading matches row numbers at the start of a subtest's name, of the
	// comment above a test or benchmark, or of a comment in a script.
	operatorHeading = regexp.MustCompile(`(?m)(?:"|^// |^# )[DSHTPZ]-\d{3}(?:(?:,? | and )[DSHTPZ]-\d{3})*`)
	operatorNumber  = regexp.MustCompile(`[DSHTPZ]-\d{3}`)
)

func operatorNumbers(source string) (ids []string) {
	for line := range strings.Lines(source) {
		if strings.Contains(line, "-0") { // much faster than the expression
			ids = append(ids, operatorNumber.FindAllString(strings.Join(operatorHeading.FindAllString(line, -1), " "), -1)...)
		}
	}
	return ids
}

// writeOperatorScenarios writes the third table of docs/spec/coverage.md. It fails
// for a row of spec/operator.md without a test, and for a test without a row.
func writeOperatorScenarios(t *testing.T, doc *bytes.Buffer) {
	t.Helper()
	read := func(path string) string {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	files := map[string][]string{}
	for _, path := range globbed(t, operatorTests) {
		for _, id := range append(operatorNumbers(read(path)), operatorNumber.FindAllString(path, -1)...) {
			files[id] = append(files[id], strings.TrimPrefix(path, root))
		}
	}
	doc.WriteString("\n# Scenarios of spec/operator.md\n\n" +
		"Written by the same test. The number names a subtest or a script, or heads a test; bounds are benchmarks.\n\n" +
		"| number | file |\n|---|---|\n")
	for _, row := range operatorRow.FindAllStringSubmatch(read(root+"docs/spec/operator.md"), -1) {
		id := row[1]
		if len(files[id]) == 0 {
			t.Errorf("%s: no subtest is named after it, and no test's comment begins with it", id)
		}
		fmt.Fprintf(doc, "| %s | %s |\n", id, strings.Join(slices.Compact(files[id]), ", "))
		delete(files, id)
	}
	if len(files) > 0 {
		t.Errorf("numbers that spec/operator.md does not have: %v", slices.Sorted(maps.Keys(files)))
	}
}
