package cases

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// brokerCases are where the rows of brokers/scenarios.md are told: case files, and Go tests whose
// comment begins with the number.
var (
	brokerCases = []string{"brokers/testdata/b/*", "brokers/testdata/*", "isrnotify/testdata/*"}
	brokerTests = []string{"brokers/*_test.go", "brokers/commitlog/*_test.go", "isrnotify/*_test.go"}
)

var (
	// heading is how the comment above a case or a test begins: "B-099, B-103. text",
	// "B-028 to B-030. text", "Field case R-112, B-120: text".
	heading   = regexp.MustCompile(`^(?:Field case R-\d+, )?(B-\d{3}(?:(?:, | and | to )B-\d{3})*)`)
	brokerRow = regexp.MustCompile(`B-(\d{3})`)
	rowRange  = regexp.MustCompile(`B-(\d{3}) to B-(\d{3})`)
	goTest    = regexp.MustCompile(`(?m)((?:^//.*\n)+)func Test\w+\(`)
)

// numbersOf gives the rows that a comment is the head of.
func numbersOf(comment string) (rows []int) {
	m := heading.FindStringSubmatch(comment)
	if m == nil {
		return nil
	}
	for _, n := range brokerRow.FindAllStringSubmatch(m[1], -1) {
		row, _ := strconv.Atoi(n[1])
		rows = append(rows, row)
	}
	for _, r := range rowRange.FindAllStringSubmatch(m[1], -1) {
		from, _ := strconv.Atoi(r[1])
		to, _ := strconv.Atoi(r[2])
		for n := from + 1; n < to; n++ {
			rows = append(rows, n)
		}
	}
	slices.Sort(rows)
	return rows
}

// caseComments gives the comment above each directive of a case file that has
// something to show: a lone # or an empty line ends a paragraph, and the last one counts.
func caseComments(data string) (out []string) {
	var comment []string
	for line := range strings.Lines(data) {
		line = strings.TrimRight(line, "\n")
		text, isComment := strings.CutPrefix(line, "#")
		switch {
		case isComment && strings.TrimSpace(text) != "":
			comment = append(comment, strings.TrimSpace(text))
			continue
		case !isComment && line != "" && len(comment) > 0:
			out = append(out, strings.Join(comment, " "))
		}
		comment = nil
	}
	return out
}

func globbed(t *testing.T, patterns []string) (paths []string) {
	t.Helper()
	for _, pattern := range patterns {
		files, err := filepath.Glob(root + pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			if st, err := os.Stat(f); err == nil && !st.IsDir() {
				paths = append(paths, f)
			}
		}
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

// brokerComments gives the comment above each case and each Go test of the brokers.
func brokerComments(t *testing.T) (out []string) {
	t.Helper()
	for _, path := range globbed(t, brokerCases) {
		out = append(out, caseComments(readText(t, path))...)
	}
	for _, path := range globbed(t, brokerTests) {
		for _, m := range goTest.FindAllStringSubmatch(readText(t, path), -1) {
			var comment []string
			for line := range strings.Lines(m[1]) {
				comment = append(comment, strings.TrimSpace(strings.TrimPrefix(line, "//")))
			}
			out = append(out, strings.Join(comment, " "))
		}
	}
	return out
}

// TestEveryBrokerScenarioIsTold: each row of brokers/scenarios.md stands at the head of a case or a test.
func TestEveryBrokerScenarioIsTold(t *testing.T) {
	heads := map[string]bool{}
	for _, comment := range brokerComments(t) {
		for _, row := range numbersOf(comment) {
			heads[fmt.Sprintf("B-%03d", row)] = true
		}
	}
	for _, id := range rowsOf(t, "brokers/scenarios.md", "B") {
		if !heads[id] {
			t.Errorf("%s: no case in %v begins with it, and no test in %v", id, brokerCases, brokerTests)
		}
		delete(heads, id)
	}
	if len(heads) > 0 {
		t.Errorf("numbers that brokers/scenarios.md does not have: %v", slices.Sorted(maps.Keys(heads)))
	}
}

// What counts as a row's case is its head, not any place that mentions it.
func TestHeadings(t *testing.T) {
	for comment, want := range map[string][]int{
		"B-001. Become leader":                    {1},
		"B-009, B: it lags still":                 {9},
		"B-099 and B-103. Out of range":           {99, 103},
		"B-032, B-118. Who is not alive":          {32, 118},
		"B-028 to B-030. Expansion":               {28, 29, 30},
		"B-093 to B-095, B-103. Caches":           {93, 94, 95, 103},
		"Field case R-112, B-120: another":        {120},
		"B-015. Several leave; B-011: the rest":   {15},
		"B-041.":                                  {41},
		"Direct writes: as B-021, one request":    nil,
		"caches themselves (B-106, B-107): other": nil,
	} {
		if rows := numbersOf(comment); !slices.Equal(rows, want) {
			t.Errorf("%q is the head of %v, want %v", comment, rows, want)
		}
	}
	have := caseComments("# A file's head (B-001).\n\n# B-002. First\n# line.\nlead\n----\nok\n\n# Of all.\n#\n# B-003. Two.\nf\n----\n# B-004. Alone.\n\nf\n")
	if want := []string{"B-002. First line.", "B-003. Two."}; !slices.Equal(have, want) {
		t.Errorf("%q, want %q", have, want)
	}
}
