package remedies

import (
	"bytes"
	"flag"
	"fmt"
	"math"
	"os"
	"regexp"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var judgeRates = flag.Bool("rates", false, "run the generators that edit znodes on -seeds, and judge only how often they fail")

// recordedRates are the failures among the seeds 81231000 to 81231199, which were fresh. No advice is safe after every edit by hand, and a caution for each
// rare seed would spoil the advice for a plain crash. So a failing seed is no reason for a new case in doctor's judge.
var recordedRates = []struct {
	test          string
	failed, seeds int
}{
	{"TestCombinedTroubles", 0, 200},
	{"TestAdviceKeepsRecords", 2, 200},
	{"TestDefaultTextKeepsRecords", 0, 200}, // among 96210000 to 96210199
	{"TestKnowingLess", 1, 200},
	{"TestVerdictsAfterAnyDamage", 0, 200},
}

// Each generator runs in a process of its own, so that its failing seeds do not fail this test.
func TestRatesAfterEditsByHand(t *testing.T) {
	if !*judgeRates || *seeds == "" {
		t.Skip(`it needs -rates and -seeds, as "make soak" gives them`)
	}
	total := len(seedsToTry(t, 0))
	for _, recorded := range recordedRates {
		t.Run(recorded.test, func(t *testing.T) {
			out, _ := testenv.Command(t.Context(), os.Args[0], "-test.v", "-test.timeout=0", "-test.run=^"+recorded.test+"$", "-seeds="+*seeds).CombinedOutput()
			if !regexp.MustCompile(`(?m)^--- (PASS|FAIL): `+recorded.test+` `).Match(out) || bytes.Contains(out, []byte("\npanic: ")) {
				t.Fatalf("it did not run to its end:\n%s", out[max(0, len(out)-5000):])
			}
			var failed []string
			for _, m := range regexp.MustCompile(`--- FAIL: `+recorded.test+`/\S*?seed_(\d+)`).FindAllSubmatch(out, -1) {
				failed = append(failed, string(m[1]))
			}
			if len(failed) == 0 && bytes.Contains(out, []byte("--- FAIL: ")) {
				t.Fatalf("it failed, but no failing seed was found:\n%s", out[max(0, len(out)-5000):])
			}
			failed = slicesx.SortedSet(failed)
			limit := mostFailures(recorded.failed, recorded.seeds, total)
			fmt.Printf("%s: %d of %d seeds fail %v; %d of %d are recorded, which allows %d\n", recorded.test, len(failed), total, failed, recorded.failed, recorded.seeds, limit)
			if len(failed) > limit {
				t.Error("the rate is clearly above the recorded one")
			}
		})
	}
}

// mostFailures is three standard deviations above what a recorded rate predicts for n seeds. Both counts are samples,
// and one failure is added so that a record of none allows some.
func mostFailures(failed, seeds, n int) int {
	expected := float64(failed+1) / float64(seeds) * float64(n)
	deviation := math.Sqrt(expected * (1 + float64(n)/float64(seeds)))
	return int(math.Ceil(expected + 3*deviation))
}
