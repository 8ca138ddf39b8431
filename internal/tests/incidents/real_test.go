package incidents

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var (
	all   = flag.Bool("incidents.all", false, "play all scripts on real brokers, and compare the times too")
	pairs = flag.Int("incidents.pairs", 0, "play a script on real brokers at most so often on each side; a difference may then be chance")
)

var program string

func TestMain(m *testing.M) {
	// A play keeps little and allocates much.
	debug.SetGCPercent(800)
	if testenv.Required(testenv.Kafka) {
		os.Exit(testenv.RunWithProgram(m, &program))
	}
	m.Run()
}

func TestBesideKafka(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	t.Parallel()
	scripts := writtenScripts(t)
	if *all {
		scripts = append(scripts, generatedScripts(*seedCount, true)...)
		testenv.ArchiveClasses(t, "3.9.1", "2.4.1")
	} else {
		scripts = scripts[:1]
	}
	for _, s := range scripts {
		t.Run(s.Name, func(t *testing.T) {
			if why := s.unreal(); why != "" {
				t.Skip(why)
			}
			t.Parallel()
			began := time.Now()
			schedule := realSchedule(s)
			if *pairs > 0 {
				schedule = schedule[:min(*pairs, len(schedule))]
			}
			v := judge(s, schedule, realStage(t, *all && s.Slower == ""))
			stated := v.withoutStated(s)
			result := "ok"
			if stated != nil {
				result = fmt.Sprintf("ok apart from %q", stated)
			}
			if len(v.differences) > 0 {
				result = "FAILED"
				defer report(t, s, v)
			}
			text := fmt.Sprintf("%s: %s after %d plays in %v\n", s.Name, result, v.plays, time.Since(began).Round(time.Second))
			for i := range min(len(v.ours.Rounds), len(v.theirs.Rounds)) {
				text += fmt.Sprintf("    run:   %v\n    Kafka: %v\n", v.ours.Rounds[i], v.theirs.Rounds[i])
			}
			fmt.Print(text)
		})
	}
}

// realStage plays the casts side by side, so that all meet the same load.
func realStage(t *testing.T, timed bool) stage {
	return func(s script, casts ...cast) []outcome {
		outcomes := slices.Repeat([]outcome{{Abandoned: "a server has failed"}}, len(casts))
		var plays sync.WaitGroup
		for i, c := range casts {
			plays.Go(func() {
				t.Run(c.String(), func(t *testing.T) {
					outcomes[i] = perform(s, c, newRealSite(t, s), t.Output())
					outcomes[i].Untimed = !timed
					if c.ours && outcomes[i].brokenPromises() != nil {
						t.Fail() // here, so that the servers' logs are printed
					}
				})
			})
		}
		plays.Wait()
		return outcomes
	}
}
