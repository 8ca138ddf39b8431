package elector_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/controller/internal/elector"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	pulse   = 2500 * time.Millisecond
	poll    = 250 * time.Millisecond
	recheck = 30 * time.Second
)

var (
	missing = zkpaths.Node{Code: zkpaths.NoNode}
	begun   = migrationAt(1)
	broker  = kraftControllerNode(zkpaths.NoKRaftEpoch)
	kraft   = kraftControllerNode(0)
)

func migrationAt(offset int64) zkpaths.Node {
	data := zkpaths.EncodeMigration(zkpaths.MigrationState{KRaftController: 3000, KRaftEpoch: 4, MetadataOffset: offset})
	return zkpaths.Node{Data: data, Stat: zkpaths.Stat{Czxid: 1}}
}

func kraftControllerNode(kraftEpoch int32) zkpaths.Node {
	return zkpaths.Node{Data: zkpaths.EncodeController(zkpaths.ControllerNode{Broker: 1, KRaftEpoch: kraftEpoch})}
}

// candidate is a controller that wants to be elected, and the /migration that it reads.
type candidate struct {
	*elector.MigrationSigns
	hook    *test.Hook
	now     time.Time
	node    zkpaths.Node
	changed time.Time // when node was last written
}

func newCandidate() *candidate {
	log := logging.Discard(logrus.WarnLevel)
	now := time.Unix(1000, 0)
	return &candidate{MigrationSigns: elector.NewMigrationSigns(problem.NewReporter(log, new(logging.Repeats))), hook: test.NewLocal(log), now: now, node: begun, changed: now}
}

func (c *candidate) clock() time.Time     { return c.now }
func (c *candidate) wait(d time.Duration) { c.now = c.now.Add(d) }
func (c *candidate) check() time.Duration { return c.Check(c.node, c.clock) }

func (c *candidate) kraftWrites() {
	c.node.Stat.Version++
	c.changed = c.now
}

// poll follows the short pauses, and returns how long that took and the pause that ended it.
func (c *candidate) poll(kraftRuns bool) (took, pause time.Duration) {
	for pause = c.check(); 0 < pause && pause <= poll && took < time.Minute; pause = c.check() {
		c.wait(pause)
		took += pause
		if kraftRuns {
			c.kraftWrites()
		}
	}
	return took, pause
}

// lines returns the lines that were logged since the last call.
func (c *candidate) lines() []logrus.Entry {
	lines := c.hook.Entries
	c.hook.Reset()
	return lines
}

// Other events cause checks too, and a timer may be late, so the checks come at any time.
func TestElectionNeedsAPulseWithoutAChangeAndThenComes(t *testing.T) {
	steps := []struct {
		name string
		take func(*candidate)
	}{
		{"write", (*candidate).kraftWrites},
		{"new znode of the same version", func(c *candidate) {
			c.node.Stat.Czxid++
			c.changed = c.now
		}},
		{"almost a pulse", func(c *candidate) { c.wait(pulse - time.Millisecond) }},
		{"pulse", func(c *candidate) { c.wait(pulse) }},
		{"pulse and write", func(c *candidate) {
			c.wait(pulse)
			c.kraftWrites()
		}},
		{"minute and write", func(c *candidate) {
			c.wait(time.Minute)
			c.kraftWrites()
		}},
	}
	for path := range choices.All() {
		c := newCandidate()
		c.check()
		var names []string
		for range 3 {
			step := steps[path.Pick(len(steps))]
			names = append(names, step.name)
			step.take(c)
			if pause, quiet := c.check(), c.now.Sub(c.changed); pause <= 0 && quiet < pulse {
				t.Fatalf("after %q: elected %v after a change", names, quiet)
			}
		}

		// The KRaft controller has stopped. The candidate may still take its last write for a sign of life, once.
		took, pause := c.poll(false)
		if pause == recheck && took <= pulse {
			c.wait(pause)
			took, pause = c.poll(false)
		}
		if quiet := c.now.Sub(c.changed); pause != 0 || took > pulse || quiet < pulse {
			t.Fatalf("after %q: the pause is %v after polling for %v, %v after the last change", names, pause, took, quiet)
		}
	}
}

func TestLeftoverDelaysOnlyTheFirstElectionByAPulse(t *testing.T) {
	garbage := zkpaths.Node{Data: []byte("{")} // a later release may have another format
	for _, node := range []zkpaths.Node{begun, garbage} {
		c := newCandidate()
		c.node = node
		if first := c.check(); first != poll {
			t.Errorf("%s: the first pause is %v", node.Data, first)
		}
		c.wait(time.Millisecond)
		if second := c.check(); second != poll {
			t.Errorf("%s: the second pause is %v", node.Data, second)
		}
		for _, want := range []time.Duration{pulse - time.Millisecond, 0} {
			if took, pause := c.poll(false); took != want || pause != 0 {
				t.Errorf("%s: the pause is %v after %v, want an election after %v", node.Data, pause, took, want)
			}
		}
	}
}

func TestElectionComesAtOnceIfNoMigrationHasBegun(t *testing.T) {
	for name, node := range map[string]zkpaths.Node{
		"missing": missing, "empty": {}, "offset -1": migrationAt(-1), "offset 0": migrationAt(0),
	} {
		c := newCandidate()
		c.check()
		c.wait(pulse)
		// The event log has each reading of the clock, so a cluster without a migration must cause none.
		if pause := c.Check(node, nil); pause != 0 {
			t.Errorf("%s: the pause is %v", name, pause)
		}
		c.WarnOfLeftover()
		if took, pause := c.poll(false); took != pulse || pause != 0 || len(c.lines()) > 0 {
			t.Errorf("%s: the next migration has the pause %v after %v, or something was logged", name, pause, took)
		}
	}
}

func TestRunningKRaftControllerPreventsElectionsAndIsLoggedOncePerSplit(t *testing.T) {
	c := newCandidate()
	split := func(when string, wantLines int) {
		t.Helper()
		c.kraftWrites()
		if took, pause := c.poll(true); took != pulse || pause != recheck {
			t.Fatalf("%s: the pause is %v after %v", when, pause, took)
		}
		lines := c.lines()
		if len(lines) != wantLines {
			t.Fatalf("%s: got %d lines, want %d", when, len(lines), wantLines)
		}
		for _, line := range lines {
			if line.Level != logrus.ErrorLevel || line.Data["phase"] != "split" || !strings.Contains(line.Message, "3000, epoch 4") {
				t.Errorf("%s: got %s %q %v", when, line.Level, line.Message, line.Data)
			}
		}
	}
	split("at first", 1)
	split("at an early check", 0)
	c.wait(recheck)
	split("at the next check", 0)
	c.SawController(kraft, false)
	split("after a holder that was known", 0)
	c.SawController(kraft, true)
	split("after a new holder", 1)
	if took, pause := c.poll(false); took != pulse || pause != 0 {
		t.Fatalf("after KRaft has stopped: the pause is %v after %v", pause, took)
	}
	split("after an election", 1)
}

// The KRaft controller may have stopped long ago.
func TestChangeSinceAnOldReadIsNoSplit(t *testing.T) {
	for age, want := range map[time.Duration]time.Duration{2*pulse - 1: recheck, 2 * pulse: poll} {
		c := newCandidate()
		c.check()
		c.kraftWrites()
		c.wait(age)
		if got := c.check(); got != want {
			t.Errorf("after %v: the pause is %v, want %v", age, got, want)
		}
	}
}

func TestEachLeftoverGetsOneWarning(t *testing.T) {
	c := newCandidate()
	for range 2 {
		for election, want := range []int{1, 0} {
			c.poll(false)
			c.WarnOfLeftover()
			lines := c.lines()
			if len(lines) != want || (want == 1 && lines[0].Data["phase"] != "rolled-back") {
				t.Errorf("znode %d, election %d: got %v", c.node.Stat.Czxid, election, lines)
			}
			c.kraftWrites()
		}
		c.node.Stat.Czxid++
	}
}

func TestOnlyAKRaftEpochMarksAKRaftController(t *testing.T) {
	for data, want := range map[string]bool{
		string(kraft.Data): true, string(broker.Data): false, `{"version":1,"brokerid":1}`: false, "{": false, "": false,
	} {
		if got := elector.IsKRaftController(zkpaths.Node{Data: []byte(data)}); got != want {
			t.Errorf("%s: got %t", data, got)
		}
	}
}

// admin plays /admin, with a plan and two deletion markers.
type admin struct {
	now            time.Time
	calls, failing int
}

var (
	ages = map[string]time.Duration{
		"/admin/reassign_partitions": time.Hour,
		"/admin/delete_topics/a":     time.Minute,
		"/admin/delete_topics/b":     time.Second,
	}
)

func (a *admin) read(_ context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	a.calls++
	if a.calls == a.failing {
		return nil, errLost
	}
	nodes := slices.Repeat([]zkpaths.Node{missing}, len(reads))
	for i, r := range reads {
		if r == (zkpaths.Read{Op: zkpaths.GetChildren, Path: zkpaths.DeleteTopics}) {
			nodes[i] = zkpaths.Node{Children: []string{"a", "b"}}
		} else if age, ok := ages[r.Path]; ok {
			nodes[i] = zkpaths.Node{Stat: zkpaths.Stat{Mtime: a.now.Add(-age).UnixMilli() - 1}}
		}
	}
	return nodes, nil
}

func TestOldRequestsAreNamedExactlyIfAMigrationMayHaveLeftThem(t *testing.T) {
	steps := []string{"KRaft leads", "broker leads", "/migration", "no /migration", "failover", "first read fails", "second read fails"}
	for path := range choices.All() {
		c := newCandidate()
		exists, afterKRaft := false, false
		var names []string
		for i := range 4 {
			step := "failover"
			if i < 3 {
				step = steps[path.Pick(len(steps))]
			}
			names = append(names, step)
			switch step {
			case "KRaft leads":
				c.SawController(kraft, i == 0)
				afterKRaft = true
			case "broker leads":
				c.SawController(broker, i == 0)
				afterKRaft = false
			case "/migration":
				c.Check(migrationAt(-1), c.clock)
				exists = true
			case "no /migration":
				c.Check(missing, c.clock)
				exists = false
			default:
				zk := &admin{now: c.now, failing: map[string]int{"first read fails": 1, "second read fails": 2}[step]}
				err := c.WarnOfOldRequests(t.Context(), zk.read, c.clock)
				suspect := exists || afterKRaft
				if (zk.calls > 0) != suspect || errors.Is(err, errLost) != (suspect && zk.failing > 0) {
					t.Fatalf("after %q: made %d calls, and returned %v", names, zk.calls, err)
				}
				var want map[string]time.Duration
				if suspect && err == nil {
					want, afterKRaft = ages, false
				}
				if got := agesIn(c.lines()); !maps.Equal(got, want) {
					t.Fatalf("after %q: warned of %v, want %v", names, got, want)
				}
			}
		}
	}
}

func TestOldPreferredElectionIsNamedToo(t *testing.T) {
	c := newCandidate()
	c.SawController(kraft, true)
	allExist := func(_ context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
		return make([]zkpaths.Node, len(reads)), nil
	}
	err := c.WarnOfOldRequests(t.Context(), allExist, c.clock)
	if got := agesIn(c.lines()); err != nil || got["/admin/preferred_replica_election"] == 0 {
		t.Errorf("warned of %v, and returned %v", got, err)
	}
}

func agesIn(lines []logrus.Entry) map[string]time.Duration {
	ages := map[string]time.Duration{}
	for _, line := range lines {
		ages[line.Data["path"].(string)], _ = time.ParseDuration(line.Data["age"].(string))
	}
	return ages
}
