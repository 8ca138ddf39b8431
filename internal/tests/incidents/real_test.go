package incidents

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var (
	all       = flag.Bool("incidents.all", false, "play all scripts on real brokers, and compare the times too")
	firstSeed = flag.Int("incidents.seed", 1, "the first seed of the scripts that are generated for real brokers")
	renew     = flag.Bool("incidents.record", false, "write the outcomes under Kafka's controller to "+recordingsFile)
)

var program string

func TestMain(m *testing.M) {
	if testenv.Required(testenv.Kafka) {
		os.Exit(testenv.RunWithProgram(m, &program))
	}
	m.Run()
}

// timedPlays is how often a script is played if it seems slow. After trouble with ZooKeeper, Kafka's brokers pause
// at random for up to two seconds, under either controller.
const timedPlays = 5

func TestBesideKafka(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	scripts := writtenScripts(t)
	if *all {
		scripts = append(scripts, generatedScripts(*firstSeed, recordedSeeds)...)
		testenv.ArchiveClasses(t, "3.9.1", "2.4.1")
	} else {
		scripts = scripts[:1]
	}
	for _, s := range scripts {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			var ours, theirs []outcome
			slow := func() []string { return withMedianTimes(ours).slowerThan(withMedianTimes(theirs)) }
			// An odd number of plays has a median.
			for len(ours) == 0 || *all && !t.Failed() && (len(ours)%2 == 0 || len(ours) < timedPlays && s.Slower == "" && slow() != nil) {
				o, k := playBoth(t, s)
				ours, theirs = append(ours, o), append(theirs, k)
			}
			if *renew {
				record(t, s, withMedianTimes(theirs))
			}
			if *all {
				fmt.Println(summary(s, withMedianTimes(ours), withMedianTimes(theirs), len(ours)))
				for _, way := range slow() {
					if s.Slower == "" {
						t.Error(way)
					} else {
						t.Logf("%s, because %s", way, s.Slower)
					}
				}
			}
		})
	}
}

// playBoth plays a script under the two controllers side by side, so that both meet the same load.
func playBoth(t *testing.T, s script) (ours, theirs outcome) {
	var plays sync.WaitGroup
	theirsKnown := make(chan struct{})
	plays.Go(func() {
		defer close(theirsKnown)
		t.Run("kafka", func(t *testing.T) { theirs = perform(t, s, newRealSite(t, s), false) })
	})
	t.Run("ours", func(t *testing.T) {
		ours = perform(t, s, newRealSite(t, s), true)
		if <-theirsKnown; theirs.Checks != nil { // here, so that a failure prints the servers' logs
			for _, way := range ours.worseThan(theirs, s) {
				t.Error(way)
			}
		}
	})
	plays.Wait()
	if ours.Checks == nil || theirs.Checks == nil {
		t.Fatal("a play did not reach its end")
	}
	return ours, theirs
}

// summary is one line with each figure of ours, and then Kafka's.
func summary(s script, ours, theirs outcome, plays int) string {
	parts := []string{fmt.Sprintf("%s (ours/Kafka's, played %d): lost %d/%d of %d/%d", s.Name, plays, ours.Lost, theirs.Lost, ours.Acknowledged, theirs.Acknowledged),
		fmt.Sprintf("left over %d/%d", ours.Leftovers, theirs.Leftovers), fmt.Sprintf("unfinished %d/%d", ours.Unfinished, theirs.Unfinished)}
	for i, c := range ours.timed() {
		k := theirs.Checks[i]
		parts = append(parts, fmt.Sprintf("%d/%d partitions in %d/%d ms under %d/%d", c.Writable, k.Writable, c.Millis, k.Millis, c.controller, k.controller))
	}
	return strings.Join(parts, "; ")
}
