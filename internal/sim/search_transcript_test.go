//go:build transcript

package sim

// scripts/same-behavior.py lists the search's paths in one version of the code, and plays them in both. So a change
// to the fingerprint, which reads private fields, does not change what is compared.

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

var pathsFile = flag.String("search.paths", "", "the file of TestListSearchPaths and TestSearchPaths, with a line MODE/PATH for each path")

var visitedPaths strings.Builder

// noteVisited is called at the end of faultSearch.visit. The script inserts that call.
//
//lint:ignore U1000 only the copies call it
func noteVisited(mode searchMode, path actionPath) {
	fmt.Fprintf(&visitedPaths, "%s/%s\n", mode.name, path)
}

func TestListSearchPaths(t *testing.T) {
	for _, mode := range searchModes {
		if _, err := searchFaults(mode, faultLimit(mode)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(*pathsFile, []byte(visitedPaths.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestSearchPaths(t *testing.T) {
	lines, err := os.ReadFile(*pathsFile)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.FieldsSeq(string(lines)) {
		t.Run(line, func(t *testing.T) {
			name, text, _ := strings.Cut(line, "/")
			i := slices.IndexFunc(searchModes, func(mode searchMode) bool { return mode.name == name })
			if i < 0 {
				t.Fatalf("the search has no mode %s", name)
			}
			var path actionPath
			if text != "" { // the search begins with the empty path
				path, err = parseActionPath(text)
			}
			if err != nil {
				t.Fatal(err)
			}
			playToEnd(t, searchModes[i], path).discard()
		})
	}
}
