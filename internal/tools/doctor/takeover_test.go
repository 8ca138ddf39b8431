package doctor

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const takesOver = "start another instance with --take-over"

func (a answers) guard() { a.GuardsLostDisks = brokermeta.Known(true) }

// Every finding of the other tests is made under "run", unless it has a controller of its own.
func TestEveryElectionUnderRunIsATakeover(t *testing.T) {
	takeovers := 0
	check := func(name string, stage func(tree, *Options)) {
		g, o := healthy(), Options{}
		g.Controller(1000)
		stage(g, &o)
		cluster, err := zkmeta.Read(t.Context(), g.Tree)
		if err != nil {
			t.Fatal(err)
		}
		if node := cluster.Controller; node.Payload.Broker != 1000 || node.Stat.EphemeralOwner == 0 || node.Payload.KRaftEpoch != zkpaths.NoKRaftEpoch {
			return
		}
		for _, f := range mustCheck(t, g.Tree, o).Findings {
			for course := range courses(f.Remedy) {
				k := newCase(course)
				elects := slices.ContainsFunc(k.Actions, func(a report.Action) bool { return a.Kind == report.ElectController })
				switch {
				case !elects || k.If == "they need Kerberos":
				case strings.Contains(k.Do, takesOver) && !strings.Contains(strings.Join(k.commands, "\n"), "zk delete /controller"):
					takeovers++
				default:
					t.Errorf("%s: %s has no takeover: %s %v", name, f.Name, k.Do, k.commands)
				}
			}
		}
	}
	for _, s := range scenarios {
		check(s.name, func(g tree, _ *Options) { s.change(g) })
	}
	for _, s := range answerScenarios {
		check(s.name, s.stage)
	}
	if takeovers < 20 {
		t.Errorf("only %d remedies have a takeover", takeovers)
	}
}

func TestTakeoverFollowsTheCommands(t *testing.T) {
	g := healthy()
	two(ids{15}, -1, ids{15})(g)
	expectText(t, mustCheck(t, g.Tree, Options{}), "zk delete /controller", "!--take-over")
	g.Controller(1000)
	expectText(t, mustCheck(t, g.Tree, Options{}), "after the commands, "+takesOver, `only when the new one logs "ready"`, "!zk delete /controller")
}

// Kafka's controller outlives the deletion of its broker's registration.
func TestUnregisteredBrokerIsNotTakenForRun(t *testing.T) {
	g := healthy()
	two(ids{15}, -1, ids{15})(g)
	g.Controller(15)
	expectText(t, mustCheck(t, g.Tree, Options{}), "zk delete /controller", "!--take-over")
}

// The role may go to a broker only if no empty replica could lead then. A takeover never has to wait.
func TestRoleIsLeftToTheBrokersOnlyIfThatErasesNothing(t *testing.T) {
	withhold := func(a answers) { a.withhold(13, "two-0") }
	for name, c := range map[string]struct {
		znodes  func(tree)
		brokers func(answers)
		waits   bool
	}{
		"the other replica is down":     {two(ids{13, 15}, -1, ids{13}), withhold, true},
		"the log directory has failed":  {two(ids{13, 11}, -1, ids{13}), func(a answers) { a.fail(13, "two-0") }, true},
		"the ISR is empty":              {two(ids{13, 11}, -1, nil), withhold, false},
		"unclean elections are on":      {two(ids{13, 15}, -1, nil, tree.allowUncleanTwo), withhold, true},
		"the empty one is not in sync":  {two(ids{13, 15}, -1, ids{15}), withhold, false},
		"the partition has one replica": {two(ids{13}, -1, ids{13}), func(a answers) { a.fail(13, "two-0") }, false},
	} {
		t.Run(name, func(t *testing.T) {
			g, o := healthy(), Options{}
			g.Controller(1000)
			answerScenario{znodes: c.znodes, brokers: func(a answers) {
				a.guard()
				a.ControllerLacks = []string{"PLAINTEXT"}
				c.brokers(a)
			}}.stage(g, &o)
			r := mustCheck(t, g.Tree, o)
			i := slices.IndexFunc(r.Findings, func(f report.Finding) bool { return f.Name == "controller-lacks-listener" })
			replace, leave := r.Findings[i].Remedy[0].Do, r.Findings[i].Remedy[1].Do
			if strings.Contains(leave, "not before") != c.waits || strings.Contains(replace, "not before") || !strings.Contains(replace, takesOver) {
				t.Errorf("want a wait: %t\n%s", c.waits, printed(t, r, true))
			}
		})
	}
}

func TestCommandsEndWithAReminderOfTheTakeover(t *testing.T) {
	g := healthy()
	two(ids{15}, -1, ids{15})(g)
	if text := printed(t, mustCheck(t, g.Tree, Options{}), true); strings.Contains(text, "# ") {
		t.Errorf("a reminder under Kafka's controller:\n%s", text)
	}
	g.Controller(1000)
	r := mustCheck(t, g.Tree, Options{})
	reminder := regexp.MustCompile(`zk set /brokers/topics/two/partitions/0/state .*\n +# [\w :,-]*--take-over\n`)
	if text := printed(t, r, true); !reminder.MatchString(text) {
		t.Errorf("no reminder after the last command:\n%s", text)
	}
	if text := printed(t, r, false); strings.Contains(text, "# ") {
		t.Errorf("a reminder without commands:\n%s", text)
	}
}

// The commands have given two-0 to broker 12, and the controller has not read that.
func TestSkippedTakeoverIsNamed(t *testing.T) {
	for controller, named := range map[kafka.BrokerID]bool{1000: true, 11: false} {
		g, o := healthy(), Options{}
		g.Controller(controller)
		answerScenario{znodes: two(ids{12}, -1, ids{12}), brokers: func(a answers) { a.seeTwo(ids{15}, -1, ids{15}) }}.stage(g, &o)
		text := shortText(t, mustCheck(t, g.Tree, o))
		if !strings.Contains(text, "Do this for views-differ") || strings.Contains(text, "or with recover topic, finish that step with its takeover") != named {
			t.Errorf("controller %d: %s", controller, text)
		}
	}
}

func TestTakeoverDependsOnTheGuard(t *testing.T) {
	for name, c := range map[string]struct {
		guard brokermeta.Answer[bool]
		want  []string
	}{
		"guard":     {brokermeta.Known(true), []string{takesOver, "!zk delete /controller"}},
		"no guard":  {brokermeta.Known(false), []string{"zk delete /controller", "!--take-over"}},
		"no answer": {brokermeta.Answer[bool]{}, []string{takesOver, "!zk delete /controller"}},
	} {
		t.Run(name, func(t *testing.T) {
			g, o := healthy(), Options{}
			g.Controller(1000)
			answerScenario{znodes: two(ids{15}, -1, ids{15}), brokers: func(a answers) { a.GuardsLostDisks = c.guard }}.stage(g, &o)
			expectText(t, mustCheck(t, g.Tree, o), c.want...)
		})
	}
}
