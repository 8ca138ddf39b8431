package rehearsal

import (
	"cmp"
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

func TestOnlyAStallThatTheNamedBrokerCausesIsAWarning(t *testing.T) {
	const unknown = -1
	for name, c := range map[string]struct {
		ends   map[kafka.BrokerID]int64 // of the followers; the high watermark is 5, and the leader has 9
		silent ids
		change Change
		want   string // "" is views-differ
	}{
		"it stops":                   {map[kafka.BrokerID]int64{13: unknown}, ids{13}, Stop{ids{13}}, "writes to pay-0 with acks=all wait for it"},
		"it restarts":                {map[kafka.BrokerID]int64{13: unknown}, ids{13}, Restart{ids{13}}, "writes to pay-0 with acks=all wait for it"},
		"another broker stops":       {map[kafka.BrokerID]int64{13: unknown}, ids{13}, Stop{ids{14}}, ""},
		"it answers":                 {map[kafka.BrokerID]int64{13: 5}, nil, Stop{ids{13}}, ""},
		"another follower is stuck":  {map[kafka.BrokerID]int64{13: unknown, 12: 5}, ids{13}, Stop{ids{13}}, ""},
		"it has no replica of those": {nil, ids{14}, Stop{ids{14}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			tree := given(state(pay0, 11, 11, 12, 13))
			o := liveWithSilent(tree, brokermeta.ErrNoAnswer, c.silent...)
			ask := o.Ask
			o.Ask = func(ctx context.Context, zk *zkmeta.Cluster, parts brokermeta.Parts) *brokermeta.Cluster {
				answers, offsets := ask(ctx, zk, parts), brokermeta.Offsets{HighWatermark: 5}
				for _, id := range zk.Partition(pay0).Replicas {
					offsets.Ends = append(offsets.Ends, cmp.Or(c.ends[id], 9))
				}
				answers.Uneven = []brokermeta.Uneven{{TopicPartition: pay0, First: offsets, Second: offsets}}
				return answers
			}
			r := run(t, tree, c.change, o)
			differs := slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Name == "views-differ" })
			warns := slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return strings.Contains(f.Says, c.want) })
			if differs != (c.want == "") || !warns || (r.Exit == report.OK) == differs {
				t.Errorf("exit %s: %v", r.Exit, r.Findings)
			}
		})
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
