package incidents

import (
	"flag"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
)

var (
	firstSeed   = flag.Int("incidents.seed", 1, "the first seed of the generated scripts")
	seedCount   = flag.Int("incidents.count", 0, "how many scripts to generate, by default a sample; with more than one, only the rate of differences can fail")
	scriptsFlag = flag.String("incidents.file", "", "play the scripts of this file in place of "+scriptsFile+", with the logs of both sides")
	withLogs    = flag.Bool("incidents.logs", false, "print the steps and the servers' logs of our first play and its references")
	shrinks     = flag.Bool("incidents.shrink", false, "drop steps from a failing script for as long as its first difference stays")
	selfCheck   = flag.Bool("incidents.self", false, "play the reference in place of run, which must show no difference")
)

// stuckAfter is real time. A loop that neither sends nor sleeps keeps virtual time from passing.
const stuckAfter = 5 * time.Minute

func TestWrittenIncidents(t *testing.T) {
	scripts := slices.DeleteFunc(writtenScripts(t), func(s script) bool { return s.OwnFile }) // only a process reads a file
	playAll(t, scripts, *selfCheck, newTotals(t, false))
}

func TestGeneratedIncidents(t *testing.T) {
	playAll(t, generatedScripts(sampleSize(7, 100), false), *selfCheck, newTotals(t, judgesByRate()))
}

// A comparison that finds the reference worse than itself would be of no use.
func TestTheReferenceIsNoWorseThanItself(t *testing.T) {
	playAll(t, generatedScripts(sampleSize(1, 30), false), true, newTotals(t, judgesByRate()))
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

// playAll judges each script in virtual time.
func playAll(t *testing.T, scripts []script, againstItself bool, totals *totals) {
	for _, s := range scripts {
		t.Run(s.Name, func(t *testing.T) {
			logs := *withLogs || *scriptsFlag != "" && !*shrinks
			if !logs {
				t.Parallel()
			}
			v := judge(s, emulatedSchedule(s), emulatedStage(t, againstItself, logs))
			stated := v.withoutStated(s)
			totals.add(s, v, stated)
			if *shrinks && len(v.differences) > 0 {
				s, v = shrink(s, v, func(s script) verdict {
					again := judge(s, emulatedSchedule(s), emulatedStage(t, againstItself, false))
					again.withoutStated(s)
					return again
				})
			}
			totals.report(t, s, v)
		})
	}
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
