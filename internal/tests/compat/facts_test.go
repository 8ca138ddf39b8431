package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
}

func readLines(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return lines(string(text))
}

// missing returns the elements of want that got lacks.
func missing(want, got []string) []string {
	has := map[string]bool{}
	for _, s := range got {
		has[s] = true
	}
	return slices.DeleteFunc(slices.Clone(want), func(s string) bool { return has[s] })
}

// lostFacts returns the promises that are not among the facts. A fact may have further words.
func lostFacts(promises, facts []string) []string {
	return slices.DeleteFunc(missing(promises, facts), func(want string) bool {
		return slices.ContainsFunc(facts, func(f string) bool { return strings.HasPrefix(f, want+" ") })
	})
}

// checkFile fails for each line of a file that is not among the facts.
func checkFile(t *testing.T, path string, facts []string) {
	t.Helper()
	for _, want := range lostFacts(readLines(t, path), facts) {
		t.Errorf("%s: no longer true: %s", path, want)
	}
}

// checkFacts checks the list of this name in testdata/documented.
func checkFacts(t *testing.T, name string, facts []string) {
	t.Helper()
	checkFile(t, filepath.Join("testdata", "documented", name+".txt"), facts)
}

// fields returns the path and type of every value in a JSON text; a null has no type.
// It returns nil if the text is not JSON.
func fields(prefix, text string) (facts []string) {
	var walk func(path string, v any)
	walk = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for name, field := range v {
				walk(path+"."+name, field)
			}
			path += " object"
		case []any:
			for _, element := range v {
				walk(path+"[]", element)
			}
			path += " array"
		case string, bool, float64:
			path += fmt.Sprintf(" %T", v)
		}
		facts = append(facts, path)
	}
	var v any
	if json.Unmarshal([]byte(text), &v) == nil {
		walk(prefix+": $", v)
	}
	return facts
}

// outcome runs a command with hidden appended, and returns its exit code and JSON fields.
func outcome(t *testing.T, args, hidden string) []string {
	t.Helper()
	out, code := run(t, args+" "+hidden)
	return append(fields(args, out), fmt.Sprintf("%s: exit %d", args, code))
}
