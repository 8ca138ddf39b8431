package pytest

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const guide = "docs/testing.md"

// importsShop is the line by which an example uses the guide's program.
const importsShop = "from shop import save_orders\n"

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

// The shop's tests fail as the guide prints, and each of its two fixes makes one more of them pass.
func TestShop(t *testing.T) {
	blocks := slices.DeleteFunc(examples(t, guide, "python"), func(block string) bool { return !strings.Contains(block, "save_orders") })
	fixes, outputs := examples(t, guide, "diff"), examples(t, guide, "text")
	if len(blocks) != 3 || len(fixes) != 2 || len(outputs) != 3 {
		t.Fatalf("the guide has %d blocks about the shop, %d fixes and %d outputs; want 3, 2 and 3", len(blocks), len(fixes), len(outputs))
	}
	shop, tests, badAim := blocks[0], blocks[1], blocks[2]

	wantLines(t, expect(t, withShop(t, shop, tests), 1, `= 2 failed in `), outputs[0])
	shop = patch(t, shop, fixes[0])
	wantLines(t, expect(t, withShop(t, shop, tests), 1, `::test_answer_is_lost.*\n=+ 1 failed, 1 passed in `), outputs[1])
	shop = patch(t, shop, fixes[1])
	expect(t, withShop(t, shop, tests), 0, `= 2 passed in `)
	wantLines(t, expect(t, withShop(t, shop, badAim), 0, `= 1 passed, 1 warning in `), outputs[2])
}

// withShop returns the command that runs tests with the shop in place of its import.
func withShop(t *testing.T, shop, tests string) *exec.Cmd {
	cmd := pytest(t, strings.Replace(tests, importsShop, shop, 1))
	// With one of these variables, pytest explains an assertion differently.
	cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool { return strings.HasPrefix(v, "CI=") || strings.HasPrefix(v, "BUILD_NUMBER=") })
	return cmd
}

// patch applies a diff that replaces one line.
func patch(t *testing.T, source, diff string) string {
	t.Helper()
	before, after, found := strings.Cut(strings.TrimPrefix(diff, "-"), "\n+")
	if !found || !strings.Contains(source, before+"\n") {
		t.Fatalf("this does not apply:\n%s", diff)
	}
	return strings.Replace(source, before+"\n", after, 1)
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
