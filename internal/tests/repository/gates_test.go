package repository

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

// drawsASeed matches the functions of math/rand that use its global source, which has a new seed on every run.
var drawsASeed = regexp.MustCompile(`\brand\.(Int|Intn|IntN|Int[36]\w+|Uint\w*|N|Float\d+|Perm|Shuffle)\(`)

// A test that draws its own seed can fail for a fault that has nothing to do with the commit.
func TestSeedsAreFixed(t *testing.T) {
	usesRapid, fixed := map[string]bool{}, map[string]bool{}
	for name, text := range thisRepository(t).texts {
		isTest := strings.HasSuffix(name, "_test.go") || strings.HasPrefix(name, "internal/tests/") && strings.HasSuffix(name, ".go")
		if !isTest || name == thisPackage+"/gates_test.go" {
			continue
		}
		if call := drawsASeed.FindString(text); call != "" && strings.Contains(text, `"math/rand`) {
			t.Errorf("%s calls %s); use rand.New with a constant seed", name, call)
		}
		if strings.Contains(text, "rapid.Check(") || strings.Contains(text, "rapid.MakeCheck(") {
			usesRapid[path.Dir(name)] = true
		}
		if strings.Contains(text, `/internal/tests/fixedseed"`) {
			fixed[path.Dir(name)] = true
		}
	}
	if len(usesRapid) == 0 {
		t.Error("no property test was found")
	}
	for dir := range usesRapid {
		if !fixed[dir] {
			t.Errorf("the tests of %s use rapid; import internal/tests/fixedseed in one of them", dir)
		}
	}
}

// notGenerators use chance for something whose value does not matter.
var notGenerators = map[string]string{
	"internal/brokerparts/commitlog/compact_test.go":           "bytes that do not compress",
	"conformance/ctlbench/relay_test.go":                       "a payload",
	"internal/tests/roundtrips/rig_test.go":                    "the controller's own random source",
	"internal/tests/system/kafka/transactions_streams_test.go": "words to count",
	"internal/protocol/zkfiles/adler_test.go":                  "a payload",
	"internal/protocol/zkfiles/crash_test.go":                  "a workload that two processes must agree on",
}

// A generator that only ever gets its fixed seeds passes by their choice.
func TestSoakReachesEveryGenerator(t *testing.T) {
	texts := thisRepository(t).texts
	generators := 0
	for name, text := range texts {
		if !strings.HasSuffix(name, "_test.go") || name == thisPackage+"/gates_test.go" || !strings.Contains(text, "rand.New") {
			continue
		}
		generators++
		soak, dir := texts["scripts/soak.sh"], path.Dir(name)
		hasOwnLine := strings.Contains(soak, "try ./"+dir+" ") || strings.Contains(soak, "try -C "+dir+" ")
		if !hasOwnLine && !strings.Contains(text, "sampling.Seed") && notGenerators[name] == "" {
			t.Errorf("%s gets no fresh seeds from make soak; take them from sampling.Seed or sampling.Seeds", name)
		}
	}
	if generators == 0 {
		t.Error("no generator was found")
	}
}

var runsMakeTest = regexp.MustCompile(`(?m)^[^#\n]*\bmake (test|check)( .*)?$`)

func TestGateUsesNoCachedResult(t *testing.T) {
	calls := 0
	for name, text := range thisRepository(t).texts {
		if !strings.HasPrefix(name, ".ci/") && !strings.HasPrefix(name, ".github/workflows/") {
			continue
		}
		for _, line := range runsMakeTest.FindAllString(text, -1) {
			if calls++; !strings.Contains(line, " FRESH=1") {
				t.Errorf("%s may reuse results from Go's test cache; add FRESH=1 to %q", name, line)
			}
		}
	}
	if calls < 3 {
		t.Errorf("found %d calls of make test and make check, but .ci/run has two and a workflow one", calls)
	}
}

func TestWeeklyHasTheLongerRuns(t *testing.T) {
	texts := thisRepository(t).texts
	rows := regexp.MustCompile("(?m)^\\| `make ([a-z -]+)(?: FRESH=1)?` \\|").FindAllStringSubmatch(texts["RELEASING.md"], -1)
	if len(rows) == 0 {
		t.Fatal("RELEASING.md lists no longer runs")
	}
	for _, row := range rows {
		for target := range strings.FieldsSeq(row[1]) {
			inStepOrMatrix := regexp.MustCompile(`(run: make |target: \[(.*, )?)` + target + `( FRESH=1)?[],\n]`)
			if !inStepOrMatrix.MatchString(texts[".github/workflows/weekly.yml"]) {
				t.Errorf("RELEASING.md says that make %s runs weekly, but the workflow lacks it", target)
			}
		}
	}
}
