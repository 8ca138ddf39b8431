package incidents

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Some fresh scripts always differ from their reference, in ways that are too rare to state. So only their share can fail
// a test, and only if there are so many that chance cannot explain it.
const (
	maxDifferingPercent = 4
	minScriptsForRate   = 200
)

// judgesByRate reports whether the generated scripts are a search with fresh seeds. A single one repeats a finding.
func judgesByRate() bool { return *seedCount > 1 }

// totals counts what a test has played, and decides what fails it.
type totals struct {
	byRate bool // otherwise each difference fails

	mu                                          sync.Mutex
	scripts, rounds, incidents, plays, underRun int
	broken                                      int            // scripts with a broken promise
	differing                                   int            // scripts that were worse than their reference
	kinds                                       map[string]int // scripts with a finding of each kind
}

// newTotals prints them, and judges the rate, when all subtests have ended.
func newTotals(t *testing.T, byRate bool) *totals {
	all := &totals{byRate: byRate}
	t.Cleanup(func() {
		fmt.Printf("%s: %v\n", t.Name(), all)
		if all.tooManyDiffer() {
			t.Errorf("more than %d %% of the scripts differ from their reference", maxDifferingPercent)
		}
	})
	return all
}

func (t *totals) tooManyDiffer() bool {
	return t.scripts >= minScriptsForRate && t.differing*100 > t.scripts*maxDifferingPercent
}

func (t *totals) fails(v verdict) bool { return v.breaksPromise() || v.differs() && !t.byRate }

// report prints a script that has any finding, and fails its test if that is due.
func (t *totals) report(test *testing.T, s script, v verdict) {
	switch {
	case t.fails(v):
		report(test, s, v)
	case v.differs():
		fmt.Printf("# This counts toward the rate. To repeat it: -run %s -incidents.seed %s -incidents.count 1\n",
			strings.Split(test.Name(), "/")[0], strings.TrimPrefix(s.Name, "seed-"))
		printFindings(s, v)
	}
}

// report fails the test with the findings.
func report(t *testing.T, s script, v verdict) {
	t.Fail()
	printFindings(s, v)
}

// printFindings prints the differences, and the script up to the last of them.
func printFindings(s script, v verdict) {
	var text strings.Builder
	rounds := 0
	for _, d := range v.differences {
		fmt.Fprintln(&text, "#", d)
		rounds = max(rounds, d.round)
	}
	fmt.Printf("%s%v\n", &text, s.firstRounds(rounds)) // not indented, so that it can be copied to a file
}

func (t *totals) add(s script, v verdict, stated []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.scripts++
	t.plays += v.plays
	if compared := min(len(v.ours.Rounds), len(v.theirs.Rounds)); compared > 0 {
		t.rounds += compared
		t.incidents += s.firstRounds(compared).incidents()
	}
	for _, r := range v.ours.Rounds {
		if isOurs(r.Controller) {
			t.underRun++
		}
	}
	if v.breaksPromise() {
		t.broken++
	}
	if v.differs() {
		t.differing++
	}
	var kinds []string
	for _, cause := range stated {
		kinds = append(kinds, "stated ("+cause+")")
	}
	for _, d := range v.differences {
		if d.promise {
			kinds = including(kinds, "broken ("+d.kind+")")
		} else {
			kinds = including(kinds, d.kind)
		}
	}
	if t.kinds == nil {
		t.kinds = map[string]int{}
	}
	for _, kind := range kinds {
		t.kinds[kind]++
	}
}

func (t *totals) String() string {
	text := fmt.Sprintf("%d scripts with %d incidents in %d rounds, of which %d ended under run; %d plays",
		t.scripts, t.incidents, t.rounds, t.underRun, t.plays)
	text += fmt.Sprintf("; %d scripts broke a promise; %d differed from the reference (%.1f %%)",
		t.broken, t.differing, 100*float64(t.differing)/float64(max(t.scripts, 1)))
	for _, kind := range slices.Sorted(maps.Keys(t.kinds)) {
		text += fmt.Sprintf("; %s: %d", kind, t.kinds[kind])
	}
	return text
}
