package doctor

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const unmountedSentence = `If a broker has run with its disk unmounted, do NOT start it yet: follow "A leader came back empty" in docs/lost-disks.md.`

func timesSaid(text string) int {
	return strings.Count(strings.Join(strings.Fields(text), " "), unmountedSentence)
}

func TestWhichAdviceWarnsOfAnUnmountedDisk(t *testing.T) {
	for name, tc := range map[string]struct {
		damage         func(tree)
		inDefault, all int
	}{
		"one dead broker":      {tree.lose13, 1, 1},
		"and its only replica": {func(g tree) { g.lose13(); g.solo13() }, 1, 2},
		"a broker without a trace": {func(g tree) {
			g.Topic("t", ids{11, 15})
			g.State("t", 0, 11, 11)
		}, 1, 1},
		"a deletion waits for it": {func(g tree) { g.lose13(); g.text(zkpaths.DeleteTopicPath("log"), "") }, 1, 2},
		"a first start":           {func(g tree) { g.text(zkpaths.TopicPath("new"), `{"partitions":{"0":[15]}}`) }, 0, 0},
		"a reassignment to a broker that has nothing yet": {func(g tree) {
			g.text(zkpaths.TopicPath("log"), `{"version":2,"partitions":{"0":[11,12,15],"1":[13,11]},"adding_replicas":{"0":[15]}}`)
		}, 0, 0},
		"a new replica that is the last in sync": {func(g tree) {
			g.text(zkpaths.TopicPath("moving"), `{"version":2,"partitions":{"0":[15,12,11]},"adding_replicas":{"0":[15,12]},"removing_replicas":{"0":[11]}}`)
			g.State("moving", 0, -1, 15)
		}, 0, 2}, // the default report only has the brokers asked
		"a restart": {func(g tree) { g.text(zkpaths.BrokerPath(12), "{") }, 0, 0},
		"a check of the folders, which a mounted disk passes": {func(g tree) {
			g.Delete(zkpaths.Controller)
			for _, id := range (ids{11, 12, 13}) {
				g.Delete(zkpaths.BrokerPath(id))
			}
		}, 1, 4},
	} {
		g := healthy()
		tc.damage(g)
		r := mustCheck(t, g.Tree, Options{})
		short, whole := printed(t, r, false), printed(t, r, true)
		if r.Exit != report.Findings || timesSaid(short) != tc.inDefault || timesSaid(whole) != tc.all {
			t.Errorf("%s: want the sentence %d and %d times:\n%s\n%s", name, tc.inDefault, tc.all, short, whole)
		}
		if got := strings.Count(worded(t, r), ": "+unmountedCaution+"; "); got != tc.all {
			t.Errorf("%s: %d cases of the JSON begin with the caution, want %d", name, got, tc.all)
		}
	}
}

func TestQuestionThatEndsInAStartWarnsOfAnUnmountedDisk(t *testing.T) {
	g, o := healthy(), Options{}
	g.lose13()
	g.State("pay", 0, -1, 11)
	answerScenario{brokers: func(a answers) { a.silence(11, brokermeta.ErrUnreachable) }}.stage(g, &o)
	expectText(t, mustCheck(t, g.Tree, o), unmountedCaution+"; FIRST find out whether broker 11 has the records", "only if it has, start it")
}

func TestStartThatMustWaitWarnsOfAnUnmountedDisk(t *testing.T) {
	g := healthy()
	g.lose13()
	g.Delete(zkpaths.ClusterID)
	r := mustCheck(t, g.Tree, Options{Source: report.Source{Kind: "snapshot"}}) // which gets no command for the id
	expectText(t, r, unmountedCaution+"; start it", "but not before cluster-id-missing is gone")
}

func TestRestartOfARegisteredBrokerDoesNotWarnOfAnUnmountedDisk(t *testing.T) {
	g, o := healthy(), Options{}
	g.onePartition("solo", "12,11", -1, 12)
	answerScenario{brokers: func(a answers) {
		a.GuardsLostDisks = brokermeta.Known(true)
		a.withhold(12, "solo-0")
	}}.stage(g, &o)
	expectText(t, mustCheck(t, g.Tree, o), "put that disk back, and start the broker", "!unmounted")
}

// Of several brokers, the one that is killed may not be the one that is started.
func TestStartAfterAKillIsARestartOnlyForOneBroker(t *testing.T) {
	for want, gone := range map[string]ids{
		"where nothing answers: it hangs":        {13},
		unmountedCaution + "; it hangs, so kill": {12, 13},
	} {
		g, o := healthy(), Options{}
		for _, id := range gone {
			g.Delete(zkpaths.BrokerPath(id))
		}
		g.State("pay", 0, 11, 11)
		g.State("pay", 1, 11, 11)
		g.State("log", 0, 11, 11)
		g.State("log", 1, 11, 11)
		answerScenario{brokers: func(a answers) {
			a.Unheard = []brokermeta.Unheard{{Address: "k13:9092", Silent: true}}
		}}.stage(g, &o)
		expectText(t, mustCheck(t, g.Tree, o), want, "still starting; then start it")
	}
}

func TestEachStartedBrokerIsJudgedAlone(t *testing.T) {
	g := healthy()
	g.lose13()
	for name, tc := range map[string]struct {
		actions []action
		warns   bool
	}{
		"a registered and a stopped broker start": {[]action{start(12, 13)}, true},
		"one stops, and another starts":           {[]action{stop(12), start(12, 13)}, true},
		"it starts without some of its folders":   {[]action{removeFolders(ids{13}, nil), start(13)}, true},
		"the only stopped one restarts":           {[]action{stop(13), start(12, 13)}, false},
	} {
		c := newCheck(nil, Options{})
		c.noReads = true
		c.applyRules(t.Context(), loaded(t, g.Tree), nil)
		c.findings = []finding{{courses: []course{{actions: tc.actions}}}}
		c.cautionUnmounted()
		if got := c.findings[0].courses[0].mayBeUnmounted; got != tc.warns {
			t.Errorf("%s: the warning is %t", name, got)
		}
	}
}

func TestSeveralPrintedStepsWarnOfAnUnmountedDiskOnce(t *testing.T) {
	g := healthy()
	g.lose13()
	r := mustCheck(t, g.Tree, Options{})
	step := r.Findings[r.Plan[0].Index]
	warning := step
	warning.Severity = report.Warning
	if text := formatAdvice([]report.Finding{warning, step}); !strings.Contains(text, "Next") || timesSaid(text) != 1 {
		t.Error(text)
	}
}
