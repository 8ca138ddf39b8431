package manual

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

var (
	arrow = regexp.MustCompile(`(?m)^ *(\S+) --> ([^\s:]+)`)
	// linkToGo matches a name that is linked to a Go file.
	linkToGo = regexp.MustCompile("\\[`(\\w+)`\\]\\(([^)]+\\.go)\\)")
)

func TestDiagramsAreTheStateMachines(t *testing.T) {
	var diagrams []string
	for _, block := range codeBlock.FindAllStringSubmatch(Read(t, ControllerGuide), -1) {
		if block[1] == "mermaid" {
			diagrams = append(diagrams, block[2])
		}
	}
	tables := strings.Split(statemachine.Matrix(), "\n\n")
	if len(diagrams) != len(tables) {
		t.Fatalf("%d diagrams for %d state machines", len(diagrams), len(tables))
	}
	for i, table := range tables {
		heading, rows, _ := strings.Cut(table, "\n")
		var drawn, legal []string
		for _, m := range arrow.FindAllStringSubmatch(diagrams[i], -1) {
			drawn = append(drawn, m[1]+" --> "+m[2])
		}
		for row := range strings.Lines(rows) {
			if f := strings.Fields(row); f[2] != "refused" {
				legal = append(legal, f[0]+" --> "+f[1])
			}
		}
		slices.Sort(drawn)
		slices.Sort(legal)
		if !slices.Equal(drawn, legal) {
			t.Errorf("%s: the diagram has\n%s\n\nbut the table allows\n%s", heading, strings.Join(drawn, "\n"), strings.Join(legal, "\n"))
		}
	}
}

func TestGuideListsEveryWatcher(t *testing.T) {
	table := Section(t, ControllerGuide, "All watchers")
	for _, p := range listeners.Paths {
		row := regexp.MustCompile("(?m)^\\| `" + regexp.QuoteMeta(p.Pattern) + "` .* `" + p.Event + "` \\|$")
		if !row.MatchString(table) {
			t.Errorf("%s has no row for %s with the event %s", ControllerGuide, p.Pattern, p.Event)
		}
	}
}

func TestLinkedNamesAreInTheirFiles(t *testing.T) {
	for _, page := range []string{"README.md", "docs/NAMES.md"} {
		links := linkToGo.FindAllStringSubmatch(Read(t, page), -1)
		if len(links) < 5 {
			t.Errorf("%s links %d names to Go files, too few for the five watchers", page, len(links))
		}
		for _, link := range links {
			declaration := regexp.MustCompile(`(?m)^(func (\([^)]+\) )?|var )` + link[1] + `\b`)
			if file := path.Join(path.Dir(page), link[2]); !declaration.MatchString(Read(t, file)) {
				t.Errorf("%s: %s does not declare %s", page, file, link[1])
			}
		}
	}
}

func TestGoExampleIsTheOneThatRuns(t *testing.T) {
	source := Read(t, "internal/tests/manual/example_test.go")
	examples := 0
	for _, block := range codeBlock.FindAllStringSubmatch(Read(t, "docs/testing.md"), -1) {
		if block[1] != "go" {
			continue
		}
		examples++
		if !strings.Contains(source, block[2]) {
			t.Errorf("no test has the guide's example:\n%s", block[0])
		}
	}
	if examples == 0 {
		t.Error("the guide has no example in Go")
	}
}
