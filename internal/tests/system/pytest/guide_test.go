package pytest

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const guide = "docs/testing.md"

// importsShop is the line by which an example uses the guide's program.
const importsShop = "from shop import bill_orders\n"

// TestExamples runs the examples that stand alone.
func TestExamples(t *testing.T) {
	blocks := examples(t, guide, "python")
	if len(blocks) == 0 || strings.Count(blocks[0], "\n") > 10 {
		t.Fatalf("the guide must begin with an example of at most ten lines; it has %q", blocks)
	}
	for _, block := range examples(t, "README.md", "python") {
		if block != blocks[0] {
			t.Errorf("the README shows\n%s\nbut %s shows\n%s", block, guide, blocks[0])
		}
	}
	for _, block := range blocks {
		if strings.Contains(block, "def test_") && !strings.Contains(block, importsShop) {
			expect(t, pytest(t, block), 0, allPassed)
		}
	}
}

// The guide's test fails under each fault as the guide prints, and passes once the shop is mended.
func TestShop(t *testing.T) {
	blocks := slices.DeleteFunc(examples(t, guide, "python"), func(block string) bool { return !strings.Contains(block, "bill_orders") })
	fixes, outputs := examples(t, guide, "diff"), examples(t, guide, "text")
	if len(blocks) != 2 || len(fixes) != 1 || len(outputs) != 2 {
		t.Fatalf("the guide has %d blocks about the shop, %d fixes and %d outputs; want 2, 1 and 2", len(blocks), len(fixes), len(outputs))
	}
	shop, tests := blocks[0], blocks[1]
	page := read(t, testenv.Root(), guide)

	// A fault that hits nothing would add a warning to the last line.
	out := expect(t, withShop(t, shop, tests), 1, `= 5 failed in `)
	wantLines(t, report(t, out, "leader_dies"), outputs[0])
	rows := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| (\\d) \\|").FindAllStringSubmatch(page, -1)
	if len(rows) != 5 {
		t.Fatalf("the guide's table gives the number of invoices for %d faults, want 5", len(rows))
	}
	for _, row := range rows {
		wantLines(t, report(t, out, row[1]), "E ... assert "+row[2]+" == 1\nE ...(b'tea')\n")
	}

	shop = patch(t, shop, fixes[0])
	expect(t, withShop(t, shop, tests), 0, `= 5 passed in `)

	const goodAim, badAim = `kafka.lose_answer("Produce", topic="invoices")`, `kafka.lose_answer("Produce", client_id="shop")`
	if !strings.Contains(page, badAim) {
		t.Fatalf("the guide no longer shows %s", badAim)
	}
	cmd := withShop(t, shop, strings.Replace(tests, goodAim, badAim, 1))
	cmd.Args = append(cmd.Args, "-k", "answer_is_lost")
	wantLines(t, expect(t, cmd, 0, `= 1 passed, 4 deselected, 1 warning in `), outputs[1])
}

// report returns what pytest has printed about the failure under one fault.
func report(t *testing.T, output, fault string) string {
	t.Helper()
	section := regexp.MustCompile(`(?ms)^_+ test_saved_once\[` + fault + `\] _+$.*?^(_+ test_|=)`).FindString(output)
	if section == "" {
		t.Fatalf("no test has failed under the fault %s:\n%s", fault, output)
	}
	return section
}

// withShop returns the command that runs tests with the shop in place of its import.
func withShop(t *testing.T, shop, tests string) *exec.Cmd {
	cmd := pytest(t, strings.Replace(tests, importsShop, shop, 1))
	// With one of these variables, pytest explains an assertion differently.
	cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool { return strings.HasPrefix(v, "CI=") || strings.HasPrefix(v, "BUILD_NUMBER=") })
	return cmd
}

// patch applies a diff that has one hunk and no header.
func patch(t *testing.T, source, diff string) string {
	t.Helper()
	var before, after strings.Builder
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			before.WriteString(line[1:])
		}
		if line[0] != '-' {
			after.WriteString(line[1:])
		}
	}
	if !strings.Contains(source, before.String()) {
		t.Fatalf("this does not apply:\n%s", diff)
	}
	return strings.Replace(source, before.String(), after.String(), 1)
}

// wantLines checks that the output has the quoted lines in their order. In a line, "..." stands for any text.
func wantLines(t *testing.T, output, quoted string) {
	t.Helper()
	rest := output
	for line := range strings.Lines(quoted) {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")
		at := regexp.MustCompile("(?m)^" + pattern).FindStringIndex(rest)
		if at == nil {
			t.Fatalf("the guide quotes %q, which is missing or out of order in:\n%s", line, output)
		}
		rest = rest[at[1]:]
	}
}
