package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Broker 13 has started without its folder, and is the first replica.
func TestAdviceForAnEmptyISR(t *testing.T) {
	const mount, elect = "broker 13 still has its records, on a disk that is not mounted", "elect unclean --partition two-0 --bootstrap-server"
	underRun := func(a answers) { a.guard(); a.withhold(13, "two-0") }
	underKafka := func(a answers) { a.store(13, "two-0", 0) } // its LeaderAndIsr has created the folder
	for name, c := range map[string]struct {
		controller kafka.BrokerID
		replicas   ids
		brokers    func(answers)
		cases      []string // in this order
	}{
		"run":                           {1000, ids{13, 11}, underRun, []string{mount, elect}},
		"Kafka's controller":            {12, ids{13, 11}, underKafka, []string{mount, elect}},
		"the empty broker is that":      {13, ids{13, 11}, underKafka, []string{mount, elect}},
		"run does not answer":           {1000, ids{13, 11}, func(a answers) { a.withhold(13, "two-0") }, []string{mount, elect}},
		"a third replica is down":       {12, ids{13, 11, 15}, underKafka, []string{"broker 15 can come back", mount, elect}},
		"the intact one is down":        {12, ids{13, 15}, underKafka, []string{"broker 15 can come back", mount, "of brokers 13 and 15 are gone for good", elect}},
		"it is down under run":          {1000, ids{13, 15}, underRun, []string{"broker 15 can come back", mount, "all replicas are gone for good"}},
		"the empty broker is down":      {12, ids{15, 11}, nil, []string{"broker 15 can come back", elect}},
		"the disk is back":              {12, ids{13, 11}, nil, []string{"whichever has the latest records", elect}},
		"the disk is back, and is full": {12, ids{13, 11}, func(a answers) { a.fail(13, "two-0") }, []string{"repair /b", elect}},
	} {
		t.Run(name, func(t *testing.T) {
			g, o := healthy(), Options{}
			g.Controller(c.controller)
			answerScenario{znodes: two(c.replicas, -1, nil), brokers: c.brokers}.stage(g, &o)
			r := mustCheck(t, g.Tree, o)
			first := r.Findings[r.Plan[0].Index]
			var rest string
			for _, k := range first.Remedy {
				rest += k.If + ": " + k.Do + " " + k.Run + "\n"
			}
			for _, want := range c.cases {
				var found bool
				if _, rest, found = strings.Cut(rest, want); !found {
					t.Fatalf("want %q in its place:\n%s", want, printed(t, r, true))
				}
			}
			expectText(t, r, "1. offline-partition", "the ISR is empty", "!--first", "!unclean.leader.election.enable", "!zk set", "!seem edited", "!elect nothing",
				`!do not stop "run"`)
			if slices.Contains(c.replicas, 11) {
				expectText(t, r, "!ALL RECORDS", "!create the empty folder")
			}
		})
	}
}

// Once every replica has its log, the election loses nothing that is left, so the default text has the command.
func TestEmptyISRWithAllDisksBackNeedsOneCommand(t *testing.T) {
	g, o := healthy(), Options{}
	answerScenario{znodes: two(ids{13, 11}, -1, nil)}.stage(g, &o)
	if text := printed(t, mustCheck(t, g.Tree, o), false); !strings.Contains(text, "zkcontroller elect unclean --partition two-0") {
		t.Error(text)
	}
}

func TestEmptyISRWithoutAnswers(t *testing.T) {
	g := healthy()
	two(ids{13, 11}, -1, nil)(g)
	r := mustCheck(t, g.Tree, Options{})
	if len(r.Findings) != 1 || r.Findings[0].Remedy[0].Actions[0].Kind != report.Probe {
		t.Errorf("want one finding, which asks the brokers first:\n%s", printed(t, r, true))
	}
	expectText(t, r, "broker 11 still has its records", "broker 13 still has its records", "elect unclean")
}

func TestEmptyISRWhileNoBrokerRuns(t *testing.T) {
	g := healthy()
	two(ids{14, 15}, -1, nil)(g)
	for _, path := range []string{"/brokers/ids/11", "/brokers/ids/12", "/brokers/ids/13", "/controller"} {
		g.Delete(path)
	}
	expectText(t, mustCheck(t, g.Tree, Options{}), "the latest records may be on brokers 11, 12, 13, 14 and 15", "start each that can")
}

// The ISR does not say where the records are, so a lost replica list must name every broker that may have them.
func TestEmptyISRBesideALostReplicaList(t *testing.T) {
	g, o := healthy(), Options{}
	two(ids{11}, -1, nil)(g)
	g.text("/brokers/topics/two", `{"version":1,"partitions":{"0":[]}}`)
	expectText(t, mustCheck(t, g.Tree, o), "FIRST find out which brokers have folders of two-0", "!zk set /brokers/topics/two ")
}

// shortText returns the default report on one line.
func shortText(t *testing.T, r *Report) string {
	t.Helper()
	return strings.Join(strings.Fields(printed(t, r, false)), " ")
}

func TestDefaultTextForAnEmptyISR(t *testing.T) {
	const list, mount = "Do this for offline-partition (two-0). Take the first case that is true: - ", "If broker 13 still has its records"
	adding12 := func(g tree) {
		g.text("/brokers/topics/two", `{"version":2,"partitions":{"0":[11,12,13]},"adding_replicas":{"0":[12]},"removing_replicas":{"0":[13]}}`)
	}
	for name, c := range map[string]struct {
		znodes func(tree)
		want   []string // in this order
	}{
		"a replica is down": {two(ids{13, 11, 15}, -1, nil),
			[]string{"Do this: start broker 15", "may have records of two-0 that the running replicas lack", "if broker 13 still has its records"}},
		"the only other one is down": {two(ids{13, 15}, -1, nil), []string{"Do this: start broker 15"}},
		"all replicas run": {two(ids{13, 11}, -1, nil),
			[]string{"the ISR is empty, as after a lost disk; two-0 has", list + mount, "gone for good, elect broker 11", "only --all prints the commands"}},
		"one is being added": {two(ids{11, 12, 13}, -1, nil, adding12),
			[]string{list + mount, "If broker 12, which a reassignment is only adding, had already copied", "If any records of brokers 12 and 13 are gone"}},
	} {
		t.Run(name, func(t *testing.T) {
			g, o := healthy(), Options{}
			g.Controller(1000)
			answerScenario{znodes: c.znodes, brokers: func(a answers) {
				a.guard()
				a.withhold(13, "two-0")
				a.endTwoAt(11, 100)
				if name == "one is being added" {
					a.store(12, "two-0", 0)
				}
			}}.stage(g, &o)
			r := mustCheck(t, g.Tree, o)
			rest := shortText(t, r)
			for _, want := range c.want {
				var found bool
				if _, rest, found = strings.Cut(rest, want); !found {
					t.Fatalf("want %q in its place:\n%s", want, printed(t, r, false))
				}
			}
		})
	}
}

// The command asks before it cuts a log, which it cannot do if it reads its partitions from a pipe.
func TestElectionOfSeveralEmptyISRsCanAsk(t *testing.T) {
	g, o := healthy(), Options{}
	answerScenario{znodes: func(g tree) {
		g.Topic("two", ids{13, 11}, ids{13, 11})
		g.State("two", 0, -1)
		g.State("two", 1, -1)
	}}.stage(g, &o)
	expectText(t, mustCheck(t, g.Tree, o), "elect unclean --partition two-0 --partition two-1", "!--path-to-json-file")
}

// Below protocol version 2.4, no target can be replaced.
func TestElectionDuringAnOldReassignmentStopsTheEmptyBrokerAhead(t *testing.T) {
	g, o := healthy(), Options{}
	moving := func(g tree) {
		g.text("/brokers/topics/two", `{"version":1,"partitions":{"0":[12,11,13]}}`)
		g.text(request, `{"version":1,"partitions":[{"topic":"two","partition":0,"replicas":[12,11]}]}`)
	}
	answerScenario{znodes: two(ids{12, 11, 13}, -1, nil, moving), brokers: func(a answers) {
		a.endTwoAt(12, 0)
		a.endTwoAt(11, 100)
		a.endTwoAt(13, 0)
	}}.stage(g, &o)
	expectText(t, mustCheck(t, g.Tree, o), "stop broker 12, which the reassignment puts before")
}

// Stopping a broker with records could hide that the logs diverge, and let a stale tail win.
func TestElectionDuringAReassignmentStopsNoBrokerWithRecords(t *testing.T) {
	const stop = "stop broker 12, which the reassignment puts before"
	for name, c := range map[string]struct {
		topic   string
		endOn12 int64
		want    string
	}{
		"the added broker runs":          {`{"0":[12,11,13]},"adding_replicas":{"0":[12]}`, 0, "!" + stop},
		"it is down":                     {`{"0":[15,12,11,13]},"adding_replicas":{"0":[15]}`, 0, stop},
		"it is down, and 12 has records": {`{"0":[15,12,11,13]},"adding_replicas":{"0":[15]}`, 50, "!" + stop},
	} {
		t.Run(name, func(t *testing.T) {
			g, o := healthy(), Options{}
			moving := func(g tree) {
				g.text("/brokers/topics/two", `{"version":2,"partitions":`+c.topic+`,"removing_replicas":{"0":[13]}}`)
			}
			answerScenario{znodes: two(ids{12, 11, 13}, -1, nil, moving), brokers: func(a answers) {
				a.endTwoAt(12, c.endOn12)
				a.endTwoAt(11, 100)
				a.endTwoAt(13, 0)
			}}.stage(g, &o)
			expectText(t, mustCheck(t, g.Tree, o), "elect unclean --partition two-0", c.want)
		})
	}
}
