package incidents

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The guard against lost disks needs no comparison with Kafka's controller. Its written scripts say what they expect,
// and its random walks are compared with "run" without the guard.

const guardScriptsFile = "testdata/guard.yaml"

func TestGuardScripts(t *testing.T) {
	for _, s := range scriptsOf(t, guardScriptsFile) {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			for chance := range 2 {
				o, _ := playGuarded(t, s, cast{ours: true, favorite: 1, chance: chance}, true)
				for _, d := range guardFailures(s, o) {
					t.Error(d)
				}
			}
		})
	}
}

// The gate plays the first script, beside that of TestBesideKafka.
func TestGuardOnKafka(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	t.Parallel()
	scripts, releases := scriptsOf(t, guardScriptsFile), []string{"2.4.1", "3.9.1"}
	if !*all {
		scripts, releases = scripts[:1], releases[1:]
	}
	for _, s := range slices.DeleteFunc(scripts, func(s script) bool { return s.unreal() != "" }) {
		for _, s.Kafka = range releases {
			s := s
			t.Run(s.Name+"-"+s.Kafka, func(t *testing.T) {
				t.Parallel()
				real := newRealSite(t, s)
				o := perform(s, cast{ours: true, favorite: 1}, newGuardedSite(real, real.controllersLog), t.Output())
				for _, d := range guardFailures(s, o) {
					t.Error(d)
				}
			})
		}
	}
}

// controllersLog returns what the latest instance of "run" has logged, also if it was told to end.
func (r *realSite) controllersLog() string {
	return cmp.Or(r.controllers[ourID], r.stopping[ourID]).Output()
}

// guardFailures returns the broken promises. A script whose name begins with "saves" must also lose no record.
func guardFailures(s script, o outcome) []difference {
	failures := o.brokenPromises()
	for i, r := range o.Rounds {
		if lost := r.Lost.total(acksAll); strings.HasPrefix(s.Name, "saves") && lost.Gone > 0 {
			failures = append(failures, difference{round: i + 1, kind: "lost acks=all", text: lost.String()})
		}
	}
	return failures
}

// runLog collects the lines of the running instance of "run".
type runLog struct {
	mu   sync.Mutex
	text strings.Builder

	rounds   int   // that have ended
	refusals []int // the rounds, from 1, in which any instance has refused a move
}

func (l *runLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if strings.Contains(string(line), " == round ") {
		l.rounds++
	}
	if strings.Contains(string(line), "it would remove every live in-sync replica") {
		l.refusals = including(l.refusals, l.rounds+1)
	}
	if strings.HasSuffix(string(line), "== start-controller\n") {
		l.text.Reset()
	} else if strings.Contains(string(line), fmt.Sprint(" host=", ourID)) {
		l.text.Write(line)
	}
	return len(line), nil
}

func (l *runLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func playGuarded(t *testing.T, s script, c cast, keepLog bool) (result outcome, site *guardedSite) {
	var log runLog
	var story io.Writer
	switch {
	case *withLogs && c.chance == 0:
		story = io.MultiWriter(&log, os.Stdout)
	case keepLog:
		story = &log
	}
	defer time.AfterFunc(stuckAfter, func() { panic(fmt.Sprintf("virtual time stands still\n%v", s)) }).Stop()
	synctest.Test(t, func(t *testing.T) {
		site = newGuardedSite(newEmulatedSite(t, s, c, story), log.String)
		result = perform(s, c, site, story)
	})
	site.refusals = log.refusals
	return result, site
}

// withoutUncleanElections drops the settings that allow them and the steps that ask for one.
func withoutUncleanElections(s script) script {
	s.File = slices.DeleteFunc(slices.Clone(s.File), func(line string) bool { return strings.HasPrefix(line, "unclean") })
	return s.withSteps(slices.DeleteFunc(s.steps(), func(words []string) bool { return strings.Contains(strings.Join(words, " "), "unclean") }))
}

// withLostDisks turns a random walk into one in which only "run" leads, no election is unclean, and every other broker
// that starts has lost a disk.
func withLostDisks(seed int) script {
	s, random := generate(seed, false), rand.New(rand.NewPCG(uint64(seed), 1))
	s.OnlyRun, s.SecondDir = true, random.IntN(3) == 0
	s.LeastRights = false // the guard must be allowed to ask for the folders
	s = withoutUncleanElections(s)
	var steps [][]string
	for _, words := range s.steps() {
		switch {
		case words[0] == "wipe":
			continue
		case words[0] == "next":
			steps = append(steps, []string{"rescue"})
		case words[0] == "start":
			for id := range strings.SplitSeq(words[1], ",") {
				if n := random.IntN(8); s.SecondDir && n < 2 {
					steps = append(steps, []string{"lose", id, fmt.Sprint(n + 1)})
				} else if n < 4 {
					steps = append(steps, []string{"lose", id})
				}
			}
		}
		steps = append(steps, words)
	}
	return s.withSteps(append(steps, []string{"rescue"}))
}

// incidentsWithLostDisks counts the incidents of the rounds in which a disk is lost.
func incidentsWithLostDisks(s script) (n int) {
	for round := range strings.SplitSeq(s.Steps, "next\n") {
		if s.Steps = round; s.count("lose") > 0 {
			n += s.incidents()
		}
	}
	return n
}

// isRefusedMove reports whether all that is unhealed is a move that "run" has refused in that round. The play must have
// kept its log.
func (s *guardedSite) isRefusedMove(d difference) bool {
	onlyTheMove := d.kind == "unhealed" && strings.HasSuffix(d.text, "but not the move of moving-0")
	return onlyTheMove && slices.Contains(s.refusals, d.round)
}

// brokenWithGuard returns the broken promises of a play in which only "run" leads.
func brokenWithGuard(o outcome, site *guardedSite) []difference {
	broken := slices.DeleteFunc(o.brokenPromises(), func(d difference) bool {
		standbyLeads := d.kind == "role" && o.Rounds[d.round-1].Controller == standbyID
		return standbyLeads || site.isRefusedMove(d)
	})
	return append(broken, site.erasures...)
}

// unguarded marks what a play without the guard has shown, since the printed script has the guard.
func unguarded(found []difference) []difference {
	for i := range found {
		found[i].subject = strings.TrimSpace(found[i].subject + " without the guard")
	}
	return found
}

func TestGuardErasesNothing(t *testing.T) {
	var mu sync.Mutex
	var scripts, broken, incidents, disks, rescued, erased, trusted, erasedWithout, scriptsWithout int
	t.Cleanup(func() {
		fmt.Printf("%s: %d scripts with %d incidents in which %d disks were lost; %d scripts broke a promise; "+
			"with the guard, %d records were erased, %d went with a reassignment to a lost disk, and %d partitions waited for an operator; "+
			"without it, %d were erased in %d scripts\n",
			t.Name(), scripts, incidents, disks, broken, erased, trusted, rescued, erasedWithout, scriptsWithout)
		if erasedWithout == 0 && *seedCount == 0 {
			t.Error("these scripts erase nothing without the guard, so they show nothing")
		}
	})
	for i := range sampleSize(8, 100) {
		s := withLostDisks(*firstSeed + i)
		if s.count("lose") == 0 {
			continue
		}
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			c, plain := cast{ours: true, favorite: 1, chance: (*firstSeed + i) % 2}, s
			s.Guard = true
			if *withLogs {
				c.chance = 0
			}
			o, with := playGuarded(t, s, c, true)
			other, without := playGuarded(t, plain, cast{ours: true, favorite: 1, chance: c.chance + 2}, false)
			failures := append(brokenWithGuard(o, with), unguarded(other.unexplainedLosses())...)
			if len(failures) > 0 {
				report(t, s, verdict{differences: failures})
			}
			mu.Lock()
			defer mu.Unlock()
			scripts, incidents, disks = scripts+1, incidents+incidentsWithLostDisks(s), disks+s.count("lose")
			erased, rescued, erasedWithout = erased+with.erased, rescued+with.rescued, erasedWithout+without.erased
			trusted += with.trusted
			broken += min(len(failures), 1)
			scriptsWithout += min(without.erased, 1)
		})
	}
}

// Broker 1 is dead but still registered and in the ISR, so the move ends at once, and broker 2 deletes the last copy.
func TestAReassignmentTrustsARegisteredBroker(t *testing.T) {
	s := script{Name: "move-to-a-lost-disk", Kafka: "3.9.1", Brokers: 2, Sessions: []int{18, 18},
		guardSetUp: guardSetUp{Guard: true, OnlyRun: true},
		Steps: `topic moving 2,1
write 20
crash 1
lose 1
move moving 1
await-move moving
start 1
rescue
`}
	o, site := playGuarded(t, s, cast{ours: true, favorite: 1}, false)
	for _, d := range brokenWithGuard(o, site) {
		t.Error(d)
	}
	if site.trusted != 21 {
		t.Errorf("%d records went with the reassignment, want all 21; if this limit is gone, remove it from the manual too", site.trusted)
	}
}

// Broker 1 is dead, but stays in the ISR because broker 2 has not answered.
func TestARefusedMoveExcusesOnlyItsRound(t *testing.T) {
	s := script{Name: "move-to-a-dead-member", Kafka: "3.9.1", Brokers: 3, guardSetUp: guardSetUp{Guard: true, OnlyRun: true},
		Steps: `topic moving 2,1
next
kill-controller
kill 1
hold run 2
start-controller
await-role
pause 3
move moving 1
pause 3
mend run 2
start 1
next
`}
	o, site := playGuarded(t, s, cast{ours: true, favorite: 1}, true)
	broken := o.brokenPromises()
	if len(broken) != 1 || !site.isRefusedMove(broken[0]) {
		t.Fatalf("the broken promises are %v, want only the refused move", broken)
	}
	later := broken[0]
	later.round++
	if site.isRefusedMove(later) {
		t.Error("the refusal excuses a later round too")
	}
}

// withoutLostDisks turns a random walk into one in which no disk is lost, idle topics are created at any moment, and the
// leaders are checked after each longer pause.
func withoutLostDisks(seed int) script {
	s, w := generate(seed, false), &walk{Rand: rand.New(rand.NewPCG(uint64(seed), 2))}
	s.Guard, s.Versioned, s.SecondDir, w.script = true, true, w.oneIn(3), s
	var steps [][]string
	zkUp := true
	for i, words := range s.steps() {
		if zkUp && (verbs[words[0]].incident || words[0] == "start") && w.oneIn(4) {
			steps = append(steps, []string{"idle", fmt.Sprint("idle", i), w.replicas(), w.replicas()})
		}
		if words[0] != "wipe" {
			steps = append(steps, words)
		}
		zkUp = zkUp && words[0] != "zk-down" && words[0] != "power-off" || words[0] == "zk-up" || words[0] == "power-on"
		if zkUp && words[0] == "pause" && !strings.Contains(words[1], ".") {
			steps = append(steps, []string{"leaders"})
		}
	}
	return s.withSteps(steps)
}

// compareWithUnguarded has "run" without the guard as the reference, which must keep the promises too.
func compareWithUnguarded(t *testing.T, s script) verdict {
	var schedule [][]cast
	for chance := range 8 {
		schedule = append(schedule, []cast{{ours: true, favorite: 1, chance: chance}, {favorite: 1, chance: chance}})
	}
	var brokenWithout []difference
	v := judge(s, schedule, func(s script, casts ...cast) (outcomes []outcome) {
		for _, c := range casts {
			s.Guard, c.ours = c.ours, true
			if len(outcomes) > 0 {
				c.follows = outcomes[0].Cues
			}
			o, _ := playGuarded(t, s, c, false)
			if !s.Guard {
				o.controller = `"run" without the guard`
				brokenWithout = withNew(brokenWithout, unguarded(o.brokenPromises()))
			}
			outcomes = append(outcomes, o)
		}
		return outcomes
	})
	v.differences = append(v.differences, brokenWithout...)
	return v
}

func TestGuardKeepsNothingElseOffline(t *testing.T) {
	totals := newTotals(t, judgesByRate())
	for i := range sampleSize(3, 60) {
		s := withoutLostDisks(*firstSeed + i)
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			v := compareWithUnguarded(t, s)
			stated := v.without(round.statedLimit)
			totals.add(s, v, stated)
			totals.report(t, s, v)
		})
	}
}

// After a power failure, "run" reaches only broker 2, which leads alone until it stops.
func TestGuardLosesOnlyByUncleanElection(t *testing.T) {
	s := script{Name: "unreached-member", Kafka: "2.4.1", Brokers: 3, Sessions: []int{60, 60, 60}, RunSession: 60,
		File: []string{"unclean.leader.election.enable=true"}, guardSetUp: guardSetUp{Guard: true, Versioned: true},
		Steps: `topic orders 1,2 2,3 3,1
traffic
cut run 3,1
pause 57
crash 3,1,2
pause 4
start 1,2,3
pause 39
stop 2
pause 91
mend run 3,1
finish 2
start 2
`}
	o, _ := playGuarded(t, s, cast{ours: true, favorite: 1}, false)
	for _, d := range o.brokenPromises() {
		t.Fatal(d)
	}
	r := o.Rounds[0]
	if lost := r.Lost.total(acksAll); lost.Gone == 0 {
		t.Fatalf("the script shows nothing: lost %v", lost)
	}
	for _, d := range r.worseLosses(round{}) {
		if r.statedLimit(d) == "" {
			t.Errorf("no stated limit explains %v", d)
		}
	}
	clean, _ := playGuarded(t, withoutUncleanElections(s), cast{ours: true, favorite: 1}, false)
	for _, d := range clean.brokenPromises() {
		t.Errorf("without unclean elections: %v", d)
	}
}
