package rehearsal

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// liveWithSilent returns the options for a live cluster in which some brokers give err instead of an answer.
func liveWithSilent(tree *zkmeta.Tree, err error, silent ...kafka.BrokerID) Options {
	o := asked(func(c *brokermeta.Cluster) {
		for i := range c.Brokers {
			c.Brokers[i].View = brokermeta.Known(brokermeta.View{})
			c.Brokers[i].Controller = 11
			for _, peer := range c.Brokers {
				c.Brokers[i].Peers = append(c.Brokers[i].Peers, brokermeta.Peer{ID: peer.ID})
			}
		}
		for _, id := range silent {
			*c.Broker(id) = brokermeta.Broker{ID: id, Err: err}
		}
	})
	o.ReadAgain = func(context.Context) (*zkmeta.Tree, error) { return tree, nil }
	return o
}

func TestSilentBrokerFailsOnlyAChangeThatReliesOnIt(t *testing.T) {
	const warning = "warning broker-not-compared broker 13"
	const failure = "error broker-not-compared broker 13: in-sync replica of "
	for name, c := range map[string]struct {
		tree   *zkmeta.Tree
		change Change
		want   string
	}{
		"another replica is wiped":             {given(), Wipe{ids{12}}, failure + "pay-0, pay-1 ("},
		"another replica stops":                {given(), Stop{ids{12}}, failure + "pay-0, pay-1 ("},
		"another replica fails":                {given(), Lose{ids{12}}, failure + "pay-0, pay-1 ("},
		"a replica that is down is wiped":      {given(without("/brokers/ids/12"), state(pay0, 13, 13), state(kafka.TopicPartition{Topic: "pay", Partition: 1}, 11, 11), state(log0, 11, 11)), Wipe{ids{12}}, failure + "pay-0 ("},
		"its partition is reassigned":          {given(), plan(pay0, 12, 13, 14), failure + "pay-0 ("},
		"it restarts after another replica":    {given(), Restart{ids{12, 13}}, failure + "pay-0, pay-1 ("},
		"it restarts first":                    {given(), Restart{ids{13, 12}}, warning},
		"it stops":                             {given(), Stop{ids{13}}, warning},
		"it is wiped":                          {given(), Wipe{ids{13}}, warning},
		"its replica is moved off":             {given(), plan(pay0, 11, 12, 14), warning},
		"a broker of other partitions stops":   {given(), Stop{ids{14}}, warning},
		"a partition without it is reassigned": {given(), plan(log0, 11, 14), warning},
	} {
		t.Run(name, func(t *testing.T) {
			found(t, run(t, c.tree, c.change, liveWithSilent(c.tree, brokermeta.ErrNoAnswer, 13)), c.want)
		})
	}
}

func TestPlanThatKeepsOnlyASilentBrokerFailsAsTheCommandDoes(t *testing.T) {
	tree := given()
	r := run(t, tree, plan(pay0, 13), liveWithSilent(tree, brokermeta.ErrUnreachable, 13))
	refuses := func(f report.Finding) bool { return f.Name == "would-lose-leader" && f.Severity == report.Error }
	if !slices.ContainsFunc(r.Findings, refuses) {
		t.Errorf("%s: %v", r.Says, r.Findings)
	}
}

func TestRehearsalIsIncompleteIfNoBrokerCanBeAsked(t *testing.T) {
	tree := given(solo(14))
	o := liveWithSilent(tree, brokermeta.ErrNoListener, 11, 12, 13, 14)
	r := run(t, tree, Stop{ids{12}}, o)
	found(t, r)
	answers(t, r, "possible as far as the znodes show")
	if r.Exit != report.Incomplete || len(r.NotChecked) != 1 || !strings.Contains(r.NotChecked[0].How, "--probe=false") {
		t.Errorf("exit %s, not checked: %v", r.Exit, r.NotChecked)
	}
	if r = run(t, tree, Stop{ids{14}}, o); r.Exit != report.Findings {
		t.Errorf("with another error, exit %s", r.Exit)
	}
}

func TestBrokersRegisteredByHandAreNotSilent(t *testing.T) {
	tree := given()
	r := run(t, tree, Stop{ids{12}}, liveWithSilent(tree, brokermeta.ErrByHand, 11, 12, 13, 14))
	if found(t, r); r.Exit != report.OK {
		t.Errorf("exit %s", r.Exit)
	}
}

func TestWipeOfTheOnlyReplicaFails(t *testing.T) {
	running := given(solo(14))
	stopped := given(solo(14), without("/brokers/ids/14"), state(kafka.TopicPartition{Topic: "solo"}, -1, 14))
	for name, tree := range map[string]*zkmeta.Tree{"running": running, "stopped": stopped} {
		if r := run(t, tree, Wipe{ids{14}}, Options{}); r.Exit != report.Findings || !strings.HasPrefix(r.Says, "not safe: it would ERASE") {
			t.Errorf("%s: exit %s: %s", name, r.Exit, r.Says)
		}
	}
}
