package sim

import (
	"flag"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var (
	seeds     = flag.Int64("seeds", 40/int64(sampling.Every(3)), "how many seeds TestSimulation and TestBothPathsAgree run")
	firstSeed = flag.Int64("first-seed", 1, "the first of them")
)

// versions the simulation goes through: both ways of changing an ISR, both ways of reassigning,
// with and without topic ids. Their number has no factor in common with the other choices by seed.
var versions = []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_7IV0, kafka.V2_8IV1, kafka.V2_4IV1, kafka.V2_3IV0,
	kafka.V3_9IV0, kafka.V2_2IV0, kafka.V3_9IV0, kafka.V2_7IV0, kafka.V1_0IV0, kafka.V3_9IV0}

// optionsOf returns the controllers' settings for a seed.
func optionsOf(seed int64) controller.Options {
	return controller.Options{Version: versions[seed%int64(len(versions))], AutoRebalance: seed%3 == 0, UncleanElection: seed%2 == 0, KafkaOrder: seed%7 == 0}
}

// rest lets everything happen that will happen without help, timers included.
func (c *chaos) rest() {
	for range 4 {
		c.must(c.w.Stabilize())
		c.w.Advance(35 * time.Second) // longer than any pause of a controller
	}
	c.must(c.w.Stabilize())
}

// calm lets controllers work undisturbed, and their requests arrive.
func (c *chaos) calm() {
	clear(c.w.Mute)
	for _, cand := range c.w.Candidates {
		cand.Store.ClearFaults()
		cand.Store.Before = nil
	}
	if c.plainBrokers {
		c.startDedicated()
	}
}

// heal ends the faults and returns what is still wrong: first with the brokers that
// are up, then with all. It restarts nothing that runs, since a failover would repair
// whatever the controller has forgotten.
func (c *chaos) heal() []string {
	c.tell("the faults end")
	clear(c.w.Lagging)
	c.calm()
	for _, id := range ids(c.leaving) {
		c.stop(id)
	}
	c.start(c.broker())
	c.rest()
	if bad := slices.Concat(c.w.Violations(), c.w.CheckAtRest()); len(bad) > 0 {
		return bad
	}
	c.startAll()
	c.rest()
	if c.rewritten && c.w.exists(zkpaths.ReassignPartitions) {
		c.depose() // as in Kafka, only the next controller reads a request that was changed in place
		c.rest()
	}
	c.rewritten = false
	return slices.Concat(c.w.Violations(), c.w.Final(), c.w.CheckAtRest(), leftovers(c.w), c.unhealed(), c.falseAlarms())
}

// storm does things at random and returns the first violations.
func (c *chaos) storm() []string {
	actions := c.actions()
	for range 60 {
		actions[c.rng.Intn(len(actions))]()
		c.someSteps()
		if c.rng.Intn(8) == 0 {
			d := time.Duration(c.rng.Intn(90)) * time.Second
			c.tell("%s pass", d)
			c.w.Advance(d)
		}
		if bad := slices.Concat(c.w.Violations(), leftovers(c.w)); len(bad) > 0 {
			return bad
		}
	}
	return nil
}

func runSeed(t *testing.T, seed int64) (*World, *chaos, []string) {
	c := newChaos(t, seed, optionsOf(seed))
	return c.w, c, c.run()
}

// run returns what is wrong after the first phase that has gone wrong.
func (c *chaos) run() []string {
	c.startAll()
	// Twice, because flags and timers that are not reset show only the second time.
	for _, phase := range []func() []string{c.storm, c.heal, c.storm, c.heal} {
		if bad := phase(); len(bad) > 0 {
			return bad
		}
	}
	return nil
}

// transcript returns all that happened, a line for each note.
func transcript(w *World) string {
	var b strings.Builder
	for _, n := range w.Notes {
		switch n := n.(type) {
		case Other:
			fmt.Fprintf(&b, "== %v\n", n.Value)
		case Wrote:
			fmt.Fprintf(&b, "wrote %d %s %s %s\n", n.Op.Kind, n.Op.Path, n.Op.Data, n.Result.Code)
		case Sent:
			fmt.Fprintf(&b, "sent %d->%d %s\n", n.From, n.To, n.Request.Kind())
		case Answered:
			fmt.Fprintf(&b, "answer of %d to %s: %s %v\n", n.From, n.Response.Kind, n.Response.Error, n.Response.Errors)
		case Handled:
			fmt.Fprintf(&b, "handled by %d %s\n", n.By, n.Event.Name())
		case Logged:
			if n.Level <= logrus.WarnLevel {
				fmt.Fprintf(&b, "log %s %v\n", n.Message, n.Fields)
			}
		case Milestone:
			fmt.Fprintf(&b, "%s %d\n", n.What, n.Who)
		}
	}
	return b.String()
}

// eachSeed runs a subtest for each seed that the flags name.
func eachSeed(t *testing.T, f func(t *testing.T, seed int64)) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			defer func() {
				if r := recover(); r != nil {
					t.Fatalf("seed %d panics: %v\n%s", seed, r, debug.Stack())
				}
			}()
			f(t, seed)
		})
	}
}

// TestSimulation: safety under faults, then heal and demand progress.
func TestSimulation(t *testing.T) {
	eachSeed(t, func(t *testing.T, seed int64) {
		_, c, bad := runSeed(t, seed)
		if len(bad) > 0 && *seeds == 1 {
			t.Log(transcript(c.w))
		}
		if len(bad) > 0 {
			t.Errorf("seed %d (go test ./internal/sim -run TestSimulation -first-seed %d -seeds 1):\n  %s\nstory:\n  %s",
				seed, seed, strings.Join(bad, "\n  "), strings.Join(c.story, "\n  "))
		}
	})
}

// TestSameSeedSameRun: a run can be repeated to the last note.
func TestSameSeedSameRun(t *testing.T) {
	first, _, _ := runSeed(t, 7)
	second, _, _ := runSeed(t, 7)
	a, b := transcript(first), transcript(second)
	if a == b {
		return
	}
	x, y := strings.Split(a, "\n"), strings.Split(b, "\n")
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			t.Fatalf("line %d of %d differs:\n%s\n%s", i, len(x), x[i], y[i])
		}
	}
	t.Fatalf("one run has %d lines, the other %d", len(x), len(y))
}
