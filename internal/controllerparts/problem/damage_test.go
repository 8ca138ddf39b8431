package problem_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	topic   = "/brokers/topics/a"
	state   = "/brokers/topics/a/partitions/0/state"
	sibling = "/brokers/topics/ab" // begins like topic, but is not below it
	config  = "/config/topics/a"
)

type fixture struct {
	*problem.Damage
	problems *problem.Reporter
}

func newFixture(log logrus.FieldLogger) fixture {
	problems := problem.NewReporter(log, new(logging.Repeats))
	problems.BeginTerm()
	problems.BeginEvent(true)
	return fixture{problem.NewDamage(problems, log), problems}
}

// rows ends the event, and returns its rows.
func (f fixture) rows() []problem.Problem {
	rows, _ := f.problems.EndEvent()
	f.problems.BeginEvent(true)
	return rows
}

// entry is an unusable znode, or some blocked work on a znode.
type entry struct{ path, work string }

var entries = []entry{{topic, ""}, {state, ""}, {sibling, ""}, {topic, "deletion"}, {topic, "size"}}

// damageWorld has what is wrong in ZooKeeper.
type damageWorld struct {
	fixture
	wrong map[entry]string // the reason
}

func (w *damageWorld) damage(path, reason string) {
	w.ReportUnusable(path, reason, "remedy")
	w.wrong[entry{path, ""}] = reason
}

func (w *damageWorld) block(work, reason string) {
	w.Block(topic, work, reason, "remedy")
	w.wrong[entry{topic, work}] = reason
}

func (w *damageWorld) topicIsGone() {
	maps.DeleteFunc(w.wrong, func(e entry, _ string) bool { return e.path != sibling })
}

type damageStep struct {
	name string
	take func(*damageWorld)
}

var damageSteps = []damageStep{
	{"bad topic", func(w *damageWorld) { w.damage(topic, "is not JSON") }},
	{"bad topic, other reason", func(w *damageWorld) { w.damage(topic, "is empty") }},
	{"bad state", func(w *damageWorld) { w.damage(state, "is not JSON") }},
	{"bad sibling", func(w *damageWorld) { w.damage(sibling, "is not JSON") }},
	{"deletion blocked", func(w *damageWorld) { w.block("deletion", "has children") }},
	{"deletion blocked, other reason", func(w *damageWorld) { w.block("deletion", "has an ACL") }},
	{"other work blocked", func(w *damageWorld) { w.block("size", "is too large") }},
	{"good read", func(w *damageWorld) {
		w.Repaired(topic)
		delete(w.wrong, entry{topic, ""})
	}},
	{"forget", func(w *damageWorld) {
		w.Forget(topic)
		delete(w.wrong, entry{topic, ""})
	}},
	{"unblock", func(w *damageWorld) {
		w.Unblock(topic, "deletion")
		delete(w.wrong, entry{topic, "deletion"})
	}},
	{"tree deleted", func(w *damageWorld) {
		w.ForgetTree(topic)
		w.topicIsGone()
	}},
	{"topic unlisted", func(w *damageWorld) {
		w.ForgetUnlisted(zkpaths.BrokerTopics, []string{"ab"})
		w.topicIsGone()
	}},
}

// takeInAnEvent takes a step, and checks that there is a row for each entry that it changes, and for no other.
func (w *damageWorld) takeInAnEvent(s damageStep) error {
	before := maps.Clone(w.wrong)
	s.take(w)
	rows, changes := w.rows(), 0
	for _, e := range entries {
		reason, outcome, has := w.wrong[e], problem.Ignored, w.Unusable(e.path)
		if e.work != "" {
			outcome, has = problem.Waits, w.Blocked(e.path, e.work)
		}
		if has != (reason != "") {
			return fmt.Errorf("the entry %v exists: %t", e, has)
		}
		if reason == before[e] {
			continue
		}
		changes++
		if !slices.ContainsFunc(rows, func(p problem.Problem) bool {
			if p.Path != e.path || p.Outcome != outcome {
				return false
			}
			if reason == "" {
				return p.Ended && p.Reason == before[e]
			}
			return !p.Ended && p.Key != "" && p.Reason == reason && p.Remedy == "remedy"
		}) {
			return fmt.Errorf("no row for %v among %v", e, rows)
		}
	}
	switch {
	case len(rows) != changes:
		return fmt.Errorf("%d entries have changed, but the rows are %v", changes, rows)
	case w.Any() != (len(w.wrong) > 0):
		return fmt.Errorf("any entry exists: %t", w.Any())
	case w.TopicUnusable("a") != w.Unusable(topic), w.StateUnusable(kafka.TopicPartition{Topic: "a"}) != w.Unusable(state):
		return errors.New("the answers by name and by path differ")
	}
	return nil
}

func TestEachEntryIsReportedOnceAndLastsAsLongAsItsCause(t *testing.T) {
	for path := range choices.All() {
		w := &damageWorld{newFixture(silent), map[entry]string{}}
		var names []string
		for range 3 {
			s := damageSteps[path.Pick(len(damageSteps))]
			names = append(names, s.name)
			if err := w.takeInAnEvent(s); err != nil {
				t.Fatalf("after %q: %v", names, err)
			}
		}
	}
}

func TestForgetUnlistedDropsOnlyWhatIsBelowAMissingChild(t *testing.T) {
	all := []string{"/brokers/topics", "/brokers/topics2/b", state, sibling}
	for _, c := range []struct {
		listed, gone []string
		blocked      bool
	}{
		{[]string{"a", "ab"}, nil, true},
		{[]string{"a"}, []string{sibling}, true},
		{[]string{"ab"}, []string{state}, false},
		{nil, []string{state, sibling}, false},
	} {
		f := newFixture(silent)
		for _, path := range all {
			f.ReportUnusable(path, "is empty", "")
		}
		f.Block(topic, "deletion", "has children", "")
		some := f.ForgetUnlisted(zkpaths.BrokerTopics, c.listed)
		gone := slices.DeleteFunc(slices.Clone(all), f.Unusable)
		if !slices.Equal(gone, c.gone) || some != (c.gone != nil) || f.Blocked(topic, "deletion") != c.blocked {
			t.Errorf("listed %q: returned %t and left %v", c.listed, some, f.Reasons())
		}
		if f.ForgetUnlisted(zkpaths.BrokerTopics, c.listed) {
			t.Errorf("listed %q: the second call has found something too", c.listed)
		}
	}
}

func TestForgetTreeLeavesOtherTreesAlone(t *testing.T) {
	f := newFixture(silent)
	f.ReportUnusable(config, "is empty", "")
	f.ReportUnusable(zkpaths.BrokerTopics, "cannot be read", "")
	f.ForgetTree(topic)
	if !f.Unusable(config) || !f.Unusable(zkpaths.BrokerTopics) {
		t.Errorf("left %v", f.Reasons())
	}
}

// Any other error must still fail the event.
func TestOnlyAPayloadErrorCountsAsDamage(t *testing.T) {
	f := newFixture(silent)
	if f.Report(nil) || f.Report(zkpaths.ErrSessionExpired) || f.Any() {
		t.Fatal("an error that is not about a payload was taken")
	}
	bad := fmt.Errorf("loading: %w", &zkpaths.PayloadError{Path: topic, Reason: "is empty"})
	for i := range 2 {
		if !f.Report(bad) || !f.Unusable(topic) {
			t.Errorf("report %d: a wrapped PayloadError was not taken", i)
		}
	}
}

func TestLogHasEachDamageAndEachRepairOnce(t *testing.T) {
	log, hook := test.NewNullLogger()
	f := newFixture(log)
	for range 2 {
		f.ReportUnusable(topic, "is empty", "")
		f.ReportUnusable(topic, "is empty", "")
		f.rows()
		f.Repaired(topic)
		f.Repaired(topic)
		f.rows()
	}
	f.Block(topic, "deletion", "has children", "")
	var levels []logrus.Level
	for _, line := range hook.Entries {
		levels = append(levels, line.Level)
		if line.Data["path"] != topic {
			t.Errorf("%q does not name the znode", line.Message)
		}
	}
	bad, good := logrus.ErrorLevel, logrus.InfoLevel
	if want := []logrus.Level{bad, good, bad, good, bad}; !slices.Equal(levels, want) {
		t.Errorf("got %v, want %v", levels, want)
	}
}

func TestReasonsIsACopy(t *testing.T) {
	f := newFixture(silent)
	f.ReportUnusable(topic, "is empty", "")
	clear(f.Reasons())
	if got := f.Reasons(); !maps.Equal(got, map[string]string{topic: "is empty"}) {
		t.Errorf("got %v", got)
	}
}

func TestDamagedConfigHasNoSettings(t *testing.T) {
	f := newFixture(silent)
	settings := map[string]string{"cleanup.policy": "compact"}
	good := zkpaths.Node{Data: zkpaths.EncodeConfig(settings)}
	bad := zkpaths.Node{Data: []byte("{")}
	for i, c := range []struct {
		node     zkpaths.Node
		want     map[string]string
		unusable bool
	}{
		{zkpaths.Node{Code: zkpaths.NoNode}, nil, false},
		{good, settings, false},
		{bad, nil, true},
		{zkpaths.Node{Code: zkpaths.NoAuth}, nil, true},
	} {
		if got := f.DecodeConfig(config, c.node); !maps.Equal(got, c.want) || f.Unusable(config) != c.unusable {
			t.Errorf("read %d: got %v, unusable: %t", i, got, f.Unusable(config))
		}
	}
}

func TestDeniedReportsOnlyWhatAnACLForbids(t *testing.T) {
	f := newFixture(silent)
	if err := f.Denied(topic, zkpaths.Node{}); err != nil {
		t.Errorf("a good read gives %v", err)
	}
	broken := errors.New("broken")
	err := f.Denied(topic, zkpaths.Node{Code: zkpaths.Failed, Err: broken})
	if !errors.Is(err, broken) || errors.Is(err, problem.ErrDenied) || f.Any() {
		t.Errorf("another failure gives %v and the entries %v", err, f.Reasons())
	}
	for range 2 {
		err := f.Denied(topic, zkpaths.Node{Code: zkpaths.NoAuth})
		if !errors.Is(err, problem.ErrDenied) || !strings.Contains(err.Error(), topic) || !f.Unusable(topic) {
			t.Errorf("a denied read gives %v and the entries %v", err, f.Reasons())
		}
	}
	if rows := f.rows(); len(rows) != 1 || !strings.Contains(rows[0].Remedy, "right to read") {
		t.Errorf("got %#v", rows)
	}
}

func TestRemedyAsksForARightOnlyIfAnACLIsTheCause(t *testing.T) {
	for cause, want := range map[error]bool{zkpaths.ErrNoAuth: true, problem.ErrDenied: true, errors.New("broken"): false} {
		err := fmt.Errorf("%s: %w", topic, cause)
		if got := problem.RemedyFor(err, "delete it"); got == "" || strings.Contains(got, "right to delete it") != want {
			t.Errorf("%v: %q", cause, got)
		}

		f := newFixture(silent)
		f.ReportFailedRead(topic, zkpaths.Node{Code: zkpaths.Failed, Err: cause})
		rows := f.rows()
		if len(rows) != 1 || !f.Unusable(topic) {
			t.Fatalf("%v: a failed read gives %v", cause, rows)
		}
		if !strings.Contains(rows[0].Reason, cause.Error()) || strings.Contains(rows[0].Remedy, "right to read it") != want {
			t.Errorf("%v: a failed read gives %#v", cause, rows[0])
		}
	}
}
