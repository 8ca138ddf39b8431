package pytest

import (
	"regexp"
	"strings"
	"testing"
)

// A test's name says whether it must fail, and whether it must warn. The function pytest gives -W error,
// which must not turn a warning into a failure.
func TestMissedFaults(t *testing.T) {
	source := read(t, "testdata/missing.py")
	for _, workers := range []string{"0", "1"} {
		out := expect(t, pytest(t, source, "-n", workers), 1, `= 25 passed, 1 skipped, 1 xfailed, 1 xpassed, 18 warnings, 9 errors in `)
		_, warnings, _ := strings.Cut(out, "= warnings summary =")
		warnings, _, _ = strings.Cut(warnings, "= short test summary info =")
		for _, match := range regexp.MustCompile(`def (test_\w+)`).FindAllStringSubmatch(source, -1) {
			name := match[1]
			failure := `ERROR at teardown of (\w+\.)?` + name + ` _*\n(\[gw.*\n)?zkcontroller: a fault hit nothing.*\n.*test_it.py:\d+: `
			failed := regexp.MustCompile(failure).MatchString(out)
			warned := regexp.MustCompile(`::` + name + `\b`).MatchString(warnings)
			if failed != strings.Contains(name, "fails") || warned != strings.Contains(name, "warns") {
				t.Errorf("with %s workers, %s has failed: %t, and warned: %t\n%s", workers, name, failed, warned, out)
			}
		}
		if !regexp.MustCompile(`test_it.py:\d+: UserWarning: zkcontroller: a fault hit nothing`).MatchString(warnings) {
			t.Errorf("no warning points at the line that set the fault:\n%s", out)
		}
	}
	ignoring := source + "\npytestmark = [pytestmark, pytest.mark.filterwarnings('ignore:zkcontroller. a fault hit nothing')]\n"
	expect(t, pytest(t, ignoring, "-k", "fixtures_fault and warns"), 0, `= 2 passed, \d+ deselected in `)
}

func TestDuplicatingProducerCannotPass(t *testing.T) {
	out := expect(t, pytest(t, read(t, "testdata/duplicating.py")), 1, `= 1 failed, 2 passed, 1 error in `)
	wantLines(t, out, `... ERROR at teardown of test_wrong_client_id ...
... Produce request of client "shpo" ... the client "shop"...
... test_timeout[False] ...
E ... assert 2 == 1
`)
}
