package failover

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// operation is a reassignment or a deletion, during which topic t is removed by hand. Topic u must not be affected.
type operation struct {
	scenario
	withoutT func(*play) // leads to the state that u must reach
}

// Broker 2 is no preferred leader, so a topic that is created while it is down has the usual leaders.
var (
	oldTopics = all(topic("t", rows("1,2", "3,2")...), topic("u", ids("1,2")))
	movedU    = inTurn(topic("u", ids("1,2")), byZnode("u-0=3,4"))
)

var operations = []operation{
	{scenario{name: "reassignment by request", before: oldTopics, steps: do{byRequest("t-0=3,4 t-1=3,4 u-0=3,4")}}, movedU},
	{scenario{name: "reassignment by znode", old: true, before: oldTopics, steps: do{byZnode("t-0=3,4 t-1=3,4 u-0=3,4")}}, movedU},
	{scenario{name: "deletion", before: oldTopics, steps: do{deletion("t", "u")}}, nil},
	// Here u stays. The removal of its marker would make the controller check t's marker too.
	{scenario{name: "deletion that waits for a broker", before: inTurn(oldTopics, die(2)), steps: do{deletion("t"), back(2)}},
		inTurn(topic("u", ids("1,2")), die(2), back(2))},
}

// replacement is how the new topic t is created.
type replacement struct {
	name       string
	partitions []string
	// atOnce creates it before the controller can notice the removal. The user then also withdraws the requests that name t,
	// since they would apply to the new topic, as in Kafka.
	atOnce bool
}

var replacements = []replacement{
	{"later, the same replicas", []string{"1,2", "3,2"}, false},
	{"later, other replicas", []string{"4,1"}, false},
	{"at once, the same replicas", []string{"1,2", "3,2"}, true},
	{"at once, other replicas", []string{"4,1"}, true},
}

func (r replacement) create(p *play) { topic("t", rows(r.partitions...)...)(p) }

// laterUses happen to the new topic one after another. Each would show other remains of the old one.
var laterUses = []struct {
	name string
	act  func(*play)
}{
	{"its creation", func(*play) {}},
	{"a broker's failure", die(1)},
	{"that broker's return", back(1)},
	{"a reassignment to the old topic's target", byZnode("t-0=3,4")},
	{"a failover", func(p *play) {
		p.beforeRequest = nil // it needs an active controller
		p.w.Crash(firstController)
	}},
	{"its deletion", deletion("t")},
}

// settleSingly is settle, but calls beforeRequest, if that is set, also for the requests that follow an ISR change. It
// limits the rounds, because leaders would repeat a refused ISR change forever.
func (p *play) settleSingly() {
	if p.beforeRequest == nil {
		if err := p.settle(); err != nil {
			panic(err)
		}
		return
	}
	for range 5 {
		p.deliverSingly()
		if !p.w.CatchUp() {
			return
		}
	}
	p.deliverSingly()
}

// use does something to the new topic, waits out the controller's timeouts, and returns the result.
func (p *play) use(act func(*play)) world {
	act(p)
	p.settleSingly()
	p.w.Advance(15 * time.Second)
	p.settleSingly()
	return snapshot(p.w)
}

// ignorePartitionEpochs makes a broker take its next request about t as Kafka does before 3.3, whatever the znode's version.
// TestNewTopicStartsBelowTheOldPartitionEpoch shows what later brokers do.
func (p *play) ignorePartitionEpochs(to kafka.BrokerID) {
	r, ok := p.w.Active().Links[to].Queue[0].(*control.LeaderAndISRRequest)
	if !ok {
		return
	}
	for _, s := range r.Partitions {
		if h := p.w.Brokers[to].Hosted[s.TopicPartition]; h != nil && s.Topic == "t" {
			h.ZKVersion = min(h.ZKVersion, s.ZKVersion)
		}
	}
}

// withdrawEntries takes a topic's entries out of /admin/reassign_partitions.
func (p *play) withdrawEntries(name string) {
	data, version, _ := tree{p.w.ZK.Tree}.get(zkpaths.ReassignPartitions)
	entries, _ := zkpaths.DecodeReassignments(data, true)
	rest := slices.DeleteFunc(slices.Clone(entries), func(e zkpaths.Reassignment) bool { return e.Partition.Topic == name })
	switch len(rest) {
	case len(entries):
	case 0:
		withdraw(p)
	default:
		p.write(zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.ReassignPartitions, Data: zkpaths.EncodeReassignments(rest), Version: version})
	}
}

// replaced is a run in which t was removed and created again.
type replaced struct {
	*play
	steps int // the controller's reads, writes and requests during the operation
	// hits has the controller's writes to the new topic's znode or configuration, from before it had read that znode.
	hits []sim.Step
}

// checkAndUndoHits checks a limit in docs/differences.md, and follows its remedy. As in Kafka, a write for the old
// topic can hit the new one, because ZooKeeper cannot make it depend on the znode's czxid.
func (p *replaced) checkAndUndoHits(r replacement) (bad []string) {
	if len(p.hits) == 0 {
		return nil
	}
	wantReplicas, wantConfig := "", true
	for _, replicas := range rows(r.partitions...) {
		wantReplicas += fmt.Sprint(replicas)
	}
	for _, hit := range p.hits {
		switch hit {
		case sim.Step{Op: "set", Path: zkpaths.TopicPath("t")}:
			wantReplicas = "[3 4 1 2][3 4 2]" // the start of the old topic's reassignment
		case sim.Step{Op: "delete", Path: zkpaths.TopicPath("t")}:
			wantReplicas = ""
		case sim.Step{Op: "delete", Path: zkpaths.TopicConfigPath("t")}:
			wantConfig = false
		}
	}
	_, hasConfig := p.use(func(*play) {})[zkpaths.TopicConfigPath("t")]
	replicas := p.assignment("t")
	if replicas != wantReplicas || hasConfig != wantConfig {
		bad = append(bad, fmt.Sprintf("after %v: replicas %q and configuration %t, want %q and %t", p.hits, replicas, hasConfig, wantReplicas, wantConfig))
	}

	if replicas != "" {
		p.use(deletion("t"))
	}
	r.create(p.play)
	return bad
}

// replaceAt runs an operation, and removes t before the controller's nth read, write or request, if there is one.
func replaceAt(t *testing.T, op operation, v kafka.ProtocolVersion, r replacement, n int) *replaced {
	p, err := run(scenario{before: op.before}, v, 0)
	must(t, err)
	out := &replaced{play: p}
	counting, unread := true, false
	step := func(what string) {
		if !counting {
			return
		}
		out.steps++
		if out.steps != n+1 {
			return
		}
		p.tell("  t is removed before %s", what)
		removeByHand("t")(p)
		if r.atOnce {
			p.w.ZK.RemoveAll(p.w.Admin, zkpaths.DeleteTopicPath("t"))
			p.withdrawEntries("t")
			r.create(p)
			unread = true
		}
	}
	store := p.w.Active().Store
	store.Before = func(st sim.Step) {
		step(st.String())
		if st == (sim.Step{Op: "get", Path: zkpaths.TopicPath("t")}) {
			unread = false
		}
	}
	logWrite := store.After
	store.After = func(st sim.Step) {
		logWrite(st)
		changesT := st.Path == zkpaths.TopicPath("t") || st.Path == zkpaths.TopicConfigPath("t")
		if unread && changesT {
			out.hits = append(out.hits, st)
		}
	}
	p.beforeRequest = func(to kafka.BrokerID) {
		step(fmt.Sprint(p.w.Active().Links[to].Queue[0].Kind(), " to ", to))
		p.ignorePartitionEpochs(to)
	}

	for _, act := range op.steps {
		act(p)
		p.settleSingly()
	}
	counting = false
	if removed := n >= 0; removed && !r.atOnce {
		p.withdrawEntries("t") // see TestEntriesOfARemovedTopicStay
		r.create(p)
	}
	return out
}

// withoutNamesake returns the state after each of laterUses in a cluster that never had another topic t.
func withoutNamesake(t *testing.T, op operation, v kafka.ProtocolVersion, r replacement) (want []world) {
	p, err := run(scenario{before: op.withoutT}, v, 0)
	must(t, err)
	r.create(p)
	for _, use := range laterUses {
		want = append(want, p.use(use.act))
	}
	if bad := slices.Concat(p.w.Violations(), p.w.Final(), p.w.CheckAtRest()); len(bad) > 0 {
		t.Fatalf("%s, without a namesake: %v", v, bad)
	}
	return want
}

// countsOldRecords reports whether a violation may come from a StopReplica for the old topic that was on its way when the
// new one was created. The simulation knows replicas only by name, and takes the old log's deletion for the loss of the new
// topic's records. Had the request come too late, the comparison would show that the broker lacks the new replica.
func countsOldRecords(violation string) bool {
	aboutRecords := strings.Contains(violation, "though it lacks") || strings.Contains(violation, "is deleted while the topic znode lists it")
	return strings.HasPrefix(violation, "t-") && aboutRecords
}

// compareUses returns the first use after which the new topic differs from one without a namesake, and the differences.
func compareUses(p *play, r replacement, want []world) (bad []string) {
	for i, use := range laterUses {
		got := p.use(use.act)
		// Nobody tells brokers that a topic was removed by hand, so they keep the replicas and partitions that the new one lacks.
		maps.DeleteFunc(got, func(key, _ string) bool {
			return strings.HasPrefix(key, "broker ") && aboutTopic(key, "t") && !everExpected(key, want[:i+1])
		})
		violations := slices.Clone(p.w.Violations())
		if r.atOnce {
			violations = slices.DeleteFunc(violations, countsOldRecords)
		}
		if bad = append(violations, want[i].diff(got)...); len(bad) > 0 {
			return append([]string{"after " + use.name + ":"}, bad...)
		}
	}
	return nil
}

func everExpected(key string, want []world) bool {
	return slices.ContainsFunc(want, func(w world) bool { return w[key] != "" })
}

// TestTopicIsReplacedAtEveryStep removes a topic by hand before each read, write and request of a reassignment or a
// deletion, and creates it again. The new topic must behave like one that never had a namesake, and the operation must
// end for the other topic.
func TestTopicIsReplacedAtEveryStep(t *testing.T) {
	runs := 0
	stride := sampling.Every(23)
	for _, op := range operations {
		t.Run(op.name, func(t *testing.T) {
			next := 0 // it carries over, so that each version and replacement has other steps in the sample
			for _, v := range versionsOf(op.scenario) {
				steps := replaceAt(t, op, v, replacement{}, -1).steps
				for _, r := range replacements {
					want := withoutNamesake(t, op, v, r)
					for ; next < steps; next += stride {
						runs++
						t.Run(fmt.Sprintf("%s %s step %d", v, r.name, next), func(t *testing.T) {
							p := replaceAt(t, op, v, r, next)
							bad := p.checkAndUndoHits(r)
							bad = append(bad, compareUses(p.play, r, want)...)
							if len(bad) > 0 {
								p.fail(t, r.name, v, strings.Join(bad, "\n  "))
							}
						})
					}
					next -= steps
				}
			}
		})
	}
	t.Logf("%d runs", runs)
}
