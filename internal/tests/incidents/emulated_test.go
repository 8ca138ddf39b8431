package incidents

import (
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
)

var (
	firstSeed   = flag.Int("incidents.seed", 1, "the first seed of the generated scripts")
	seedCount   = flag.Int("incidents.count", 0, "how many scripts to generate; by default a sample")
	scriptsFlag = flag.String("incidents.file", "", "play the scripts of this file in place of "+scriptsFile+", with the logs of both sides")
	withLogs    = flag.Bool("incidents.logs", false, "print the steps and the servers' logs of our first play and its references")
	shrinks     = flag.Bool("incidents.shrink", false, "drop steps from a failing script for as long as its first difference stays")
	selfCheck   = flag.Bool("incidents.self", false, "play the reference in place of run, which must show no difference")
)

// stuckAfter is real time. A loop that neither sends nor sleeps keeps virtual time from passing.
const stuckAfter = 5 * time.Minute

func TestWrittenIncidents(t *testing.T) {
	playAll(t, slices.DeleteFunc(writtenScripts(t), func(s script) bool { return s.OwnFile }), *selfCheck) // only a process reads a file
}

func TestGeneratedIncidents(t *testing.T) {
	playAll(t, generatedScripts(sampleSize(7, 100), false), *selfCheck)
}

// A comparison that finds the reference worse than itself would be of no use.
func TestTheReferenceIsNoWorseThanItself(t *testing.T) {
	playAll(t, generatedScripts(sampleSize(1, 30), false), true)
}

func sampleSize(usual, full int) int {
	switch {
	case *seedCount > 0:
		return *seedCount
	case sampling.Off():
		return full
	}
	return usual
}

// playAll judges each script in virtual time, and prints the totals.
func playAll(t *testing.T, scripts []script, againstItself bool) {
	var totals totals
	t.Cleanup(func() { fmt.Printf("%s: %v\n", t.Name(), &totals) })
	for _, s := range scripts {
		t.Run(s.Name, func(t *testing.T) {
			logs := *withLogs || *scriptsFlag != "" && !*shrinks
			if !logs {
				t.Parallel()
			}
			v := judge(s, emulatedSchedule(s), emulatedStage(t, againstItself, logs))
			stated := v.withoutStated(s)
			totals.add(s, v, stated)
			if len(v.differences) == 0 {
				return
			}
			if *shrinks {
				s, v = shrink(s, v, func(s script) verdict { return judge(s, emulatedSchedule(s), emulatedStage(t, againstItself, false)) })
			}
			report(t, s, v)
		})
	}
}

// report fails the test with the differences, and the script up to the last of them.
func report(t *testing.T, s script, v verdict) {
	var text strings.Builder
	rounds := 0
	for _, d := range v.differences {
		fmt.Fprintln(&text, "#", d)
		rounds = max(rounds, d.round)
	}
	t.Fail()
	fmt.Printf("%s%v\n", &text, s.firstRounds(rounds)) // not indented, so that it can be copied to a file
}

func emulatedStage(t *testing.T, againstItself, logs bool) stage {
	return func(s script, casts ...cast) (outcomes []outcome) {
		for _, c := range casts {
			var story io.Writer
			if logs && c.chance == 0 {
				story = os.Stdout
				fmt.Fprintf(story, "==== %v\n", c)
			}
			if c.ours && againstItself {
				c.ours, c.chance, c.favorite = false, c.chance+1000, s.ids()[(c.chance+1)%s.Brokers]
			}
			if len(outcomes) > 0 {
				c.follows = outcomes[0].Cues
			}
			outcomes = append(outcomes, playEmulated(t, s, c, story))
		}
		return outcomes
	}
}

func playEmulated(t *testing.T, s script, c cast, story io.Writer) (result outcome) {
	blame := func() { fmt.Fprintf(os.Stderr, "# the play %v does not end\n%v\n", c, s) }
	watchdog := time.AfterFunc(stuckAfter, func() {
		blame()
		debug.SetTraceback("all")
		panic("virtual time stands still")
	})
	defer watchdog.Stop()
	defer func() {
		if why := recover(); why != nil { // goroutines are left, or all are blocked
			blame()
			panic(why)
		}
	}()
	synctest.Test(t, func(t *testing.T) { result = perform(s, c, newEmulatedSite(t, s, c, story), story) })
	return result
}

// totals counts what a test has played.
type totals struct {
	mu                                          sync.Mutex
	scripts, rounds, incidents, plays, underRun int
	failed                                      int
	kinds                                       map[string]int // scripts with a difference of each kind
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
	if len(v.differences) > 0 {
		t.failed++
	}
	if t.kinds == nil {
		t.kinds = map[string]int{}
	}
	for _, cause := range stated {
		t.kinds["stated ("+cause+")"]++
	}
	seen := map[string]bool{}
	for _, d := range v.differences {
		if !seen[d.kind] {
			seen[d.kind] = true
			t.kinds[d.kind]++
		}
	}
}

func (t *totals) String() string {
	text := fmt.Sprintf("%d scripts with %d incidents in %d rounds, of which %d ended under run; %d plays; %d scripts failed",
		t.scripts, t.incidents, t.rounds, t.underRun, t.plays, t.failed)
	for _, kind := range slices.Sorted(maps.Keys(t.kinds)) {
		text += fmt.Sprintf("; %s: %d", kind, t.kinds[kind])
	}
	return text
}
