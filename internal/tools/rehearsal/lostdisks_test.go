package rehearsal

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func guards(on bool) func(*brokermeta.Cluster) {
	return func(c *brokermeta.Cluster) { c.GuardsLostDisks = brokermeta.Known(on) }
}

// intact lets every broker list its replicas, with records.
func intact(c *brokermeta.Cluster) {
	for _, t := range c.Topics.Value {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				if b := c.Broker(id); b != nil {
					dir := &b.LogDirs.Value[0]
					dir.Replicas = append(dir.Replicas, brokermeta.Replica{TopicPartition: kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}, Size: 100})
				}
			}
		}
	}
}

// withheld takes the folder of log-0 from a broker, and lists that replica as offline, as the guard does.
func withheld(id kafka.BrokerID) func(*brokermeta.Cluster) {
	return func(c *brokermeta.Cluster) {
		dir := &c.Broker(id).LogDirs.Value[0]
		dir.Replicas = slices.DeleteFunc(dir.Replicas, func(r brokermeta.Replica) bool { return r.TopicPartition == log0 })
		c.Topic("log").Partitions[0].Offline = ids{id}
	}
}

// emptyFolder leaves a broker the folder of log-0, without records.
func emptyFolder(id kafka.BrokerID) func(*brokermeta.Cluster) {
	return func(c *brokermeta.Cluster) {
		replicas := c.Broker(id).LogDirs.Value[0].Replicas
		replicas[slices.IndexFunc(replicas, func(r brokermeta.Replica) bool { return r.TopicPartition == log0 })].Size = 0
	}
}

func withFailedDir(id kafka.BrokerID) func(*brokermeta.Cluster) {
	return func(c *brokermeta.Cluster) {
		dirs := &c.Broker(id).LogDirs.Value
		*dirs = append(*dirs, brokermeta.LogDir{Path: "/b", Error: kafka.KafkaStorageError})
	}
}

// down12 has broker 12 down and in no ISR, except for that of log-0, which the caller sets.
func down12(g *treetest.Builder) {
	g.Delete("/brokers/ids/12")
	g.State("pay", 0, 11, 11, 13)
	g.State("pay", 1, 13, 13, 11)
}

// The replicas of log-0 are on brokers 11 and 12.
func TestWipeUsesWhatTheOtherBrokersHave(t *testing.T) {
	outOfSyncRuns, inSyncRuns := given(underRun, down12, state(log0, -1, 12)), given(underRun, down12, state(log0, -1, 11))
	const startsEmpty = "error would-erase-records log-0: there are no records on broker 11 either"
	for name, c := range map[string]struct {
		tree    *zkmeta.Tree
		options Options
		want    string
	}{
		"records":              {outOfSyncRuns, asked(guards(true), intact), "error would-wait-for-records log-0"},
		"no folder":            {outOfSyncRuns, asked(guards(true), intact, withheld(11)), startsEmpty},
		"an empty folder":      {outOfSyncRuns, asked(guards(true), intact, emptyFolder(11)), startsEmpty},
		"a failed directory":   {outOfSyncRuns, asked(guards(true), intact, withheld(11), withFailedDir(11)), "error would-wait-for-records log-0"},
		"the other would lead": {inSyncRuns, asked(guards(true), intact, withheld(11)), startsEmpty},
	} {
		t.Run(name, func(t *testing.T) { found(t, run(t, c.tree, Wipe{ids{12}}, c.options), c.want) })
	}
}

func TestWipeWithAnEmptyISR(t *testing.T) {
	const last = "error would-erase-records log-0: its last records are on broker 12"
	underGuard, underKafka := given(underRun, state(log0, -1)), given(state(log0, -1))
	r := run(t, underGuard, Wipe{ids{12}}, asked(guards(true), intact, withheld(11)))
	found(t, r, last)
	equal(t, "{log-0:erased}", r.Destroys)
	found(t, run(t, underKafka, Wipe{ids{12}}, asked(intact, emptyFolder(11))), last)
	found(t, run(t, underKafka, Wipe{ids{12}}, Options{}), "error would-erase-records log-0: its latest records may be on broker 12")
	found(t, run(t, underGuard, Wipe{ids{11}}, asked(guards(true), intact, withheld(11))),
		"warning would-wait-for-records log-0: a disk that is not mounted may have its latest records")
}

func TestFailoverEndsTheGuard(t *testing.T) {
	const erases = "error would-erase-records log-0: elects the empty replica on broker 11, which erases the records on broker 12"
	held := []edit{underRun, state(log0, -1, 11)}
	for name, c := range map[string]struct {
		edits   []edit
		options Options
		want    []string
	}{
		"the ISR is empty": {[]edit{underRun, state(log0, -1)}, asked(guards(true), intact, withheld(11)), nil},
		"and a broker allows unclean elections": {[]edit{underRun, state(log0, -1)}, asked(guards(true), intact, withheld(11), static(uncleanKey, "true", 13)),
			[]string{erases, "warning settings-differ " + uncleanKey}},
		"the intact one is in sync":  {[]edit{underRun, down12, state(log0, -1, 12)}, asked(guards(true), intact, withheld(11)), nil},
		"the intact one is down":     {append(held, down12), asked(guards(true), intact, withheld(11)), []string{erases}},
		"the guard has not answered": {append(held, down12), asked(intact, withheld(11)), []string{erases}},
		"a failed directory": {held, asked(guards(true), intact, withheld(11), withFailedDir(11)),
			[]string{"error would-erase-records log-0: the failed log directory /b is then replaced"}},
		"and nothing to erase":     {held, asked(guards(true), intact, withheld(11), withFailedDir(11), emptyFolder(12)), nil},
		"and no guard to lose":     {held, asked(guards(false), intact, withheld(11), withFailedDir(11)), nil},
		"under Kafka's controller": {held[1:], asked(intact, withheld(11)), nil},
		"and under Kafka's":        {held[1:], asked(intact, withheld(11), withFailedDir(11)), nil},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, given(c.edits...), Failover{}, c.options)
			found(t, r, c.want...)
			if strings.Contains(text(r.NotChecked), "keeps log-0 offline") {
				t.Errorf("not checked: %v", r.NotChecked)
			}
		})
	}
}

func TestReassignmentsWithAnEmptyISR(t *testing.T) {
	tree := given(moving, state(pay0, -1))
	for _, byZnode := range []bool{false, true} {
		for _, change := range []Change{Cancel{}, Reassign{Moves: plan(pay0, 12, 13).Moves, Additional: true}} {
			r := run(t, tree, change, Options{ByZnode: byZnode})
			found(t, r, "error would-lose-leader pay-0: the ISR is empty", "warning differs-from-kafka pay-0: may have the last records")
			if !strings.Contains(text(r.Findings), "elect unclean") {
				t.Errorf("no remedy names elect unclean: %s", text(r.Findings))
			}
		}
	}
	found(t, run(t, given(state(pay0, -1)), plan(pay0, 12, 13, 14), Options{}), "error never-completes pay-0: the ISR is empty")
}

func TestElectionNamesTheGuard(t *testing.T) {
	tree, first := given(underRun, down12, state(log0, -1, 12)), Elect{Unclean: true, First: true}
	found(t, run(t, tree, first, asked(intact, withheld(11))), "error never-completes log-0: the guard against lost disks holds back the empty replica on broker 11")
}

func TestWipeKnowsTheGuard(t *testing.T) {
	dedicated := func(g *treetest.Builder) { g.Controller(1000) }
	guard := func(on bool) Options { return asked(guards(on), intact) }
	lastInSync := given(append(offline, dedicated)...)
	for name, c := range map[string]struct {
		options           Options
		finding, destroys string
		unknown           bool
	}{
		"on":      {guard(true), "would-wait-for-records", "{}", false},
		"off":     {guard(false), "would-erase-records", "{log-0:erased}", false},
		"unknown": {asked(), "would-erase-records", "{log-0:erased}", true},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, lastInSync, Wipe{ids{12}}, c.options)
			found(t, r, "error "+c.finding+" log-0")
			equal(t, c.destroys, r.Destroys)
			if strings.Contains(text(r.NotChecked), "guards against lost disks") != c.unknown {
				t.Errorf("not checked: %v", r.NotChecked)
			}
		})
	}
	found(t, run(t, given(dedicated), Wipe{ids{12}}, guard(true)))
	equal(t, "{solo-0:erased}", run(t, given(dedicated, solo(12)), Wipe{ids{12}}, guard(true)).Destroys)
}

// The copy's controller would elect broker 12 at once, so that no election seems to be left.
func TestAPartitionThatTheGuardMayKeepOfflineIsNotChecked(t *testing.T) {
	guardOff := asked(func(c *brokermeta.Cluster) { c.GuardsLostDisks = brokermeta.Known(false) })
	for name, c := range map[string]struct {
		edits   []edit
		options Options
		want    bool
	}{
		"it may wait":        {[]edit{underRun, state(log0, -1, 12)}, asked(), true},
		"no guard":           {[]edit{underRun, state(log0, -1, 12)}, guardOff, false},
		"Kafka's controller": {[]edit{state(log0, -1, 12)}, asked(), false},
		"the member is down": {append(offline, underRun), asked(), false},
	} {
		r := run(t, given(c.edits...), Wipe{ids{13}}, c.options)
		if got := strings.Contains(text(r.NotChecked), "keeps log-0 offline"); got != c.want {
			t.Errorf("%s: not checked: %v", name, r.NotChecked)
		}
	}
}

func TestTheControllerIsAskedForItsGuardIfAPartitionHasNoLeader(t *testing.T) {
	for want, tree := range map[bool]*zkmeta.Tree{false: given(underRun), true: given(underRun, state(log0, -1, 12))} {
		run(t, tree, Failover{}, Options{Ask: func(_ context.Context, _ *zkmeta.Cluster, parts brokermeta.Parts) *brokermeta.Cluster {
			if got := parts&brokermeta.ControllerListeners != 0; got != want {
				t.Errorf("asked: %v, want %v", got, want)
			}
			return nil
		}})
	}
}
