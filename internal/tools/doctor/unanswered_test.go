package doctor

import (
	"context"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
)

// failingWith returns an Ask under which the brokers, in order, give these errors. Nil is an answer.
func failingWith(errs ...error) func(context.Context, *zkmeta.Cluster, brokermeta.Parts) *brokermeta.Cluster {
	return func(_ context.Context, zk *zkmeta.Cluster, _ brokermeta.Parts) *brokermeta.Cluster {
		a := agreeing(zk)
		for i, err := range errs {
			if err != nil {
				a.silence(a.Brokers[i].ID, err)
			}
		}
		return a.Cluster
	}
}

func TestBrokersThatCannotBeAsked(t *testing.T) {
	closed, secured, byHand := brokermeta.ErrUnreachable, brokermeta.ErrNoListener, brokermeta.ErrByHand
	for name, c := range map[string]struct {
		options  Options
		findings string
		exit     report.Exit
		oneLine  bool
	}{
		"only ZooKeeper is in reach": {Options{Ask: failingWith(closed, closed, closed)}, "", report.Incomplete, true},
		"all are secured":            {Options{Ask: failingWith(secured, secured, secured)}, "", report.Incomplete, true},
		"a secured one has died":     {Options{Ask: failingWith(secured, closed, secured)}, "e broker-unreachable|broker 12|", report.Findings, true},
		"one has died":               {Options{Ask: failingWith(nil, closed, nil)}, "e broker-unreachable|broker 12|", report.Findings, false},
		"all are registered by hand": {Options{Ask: failingWith(byHand, byHand, byHand)}, "", report.OK, false},
		"the others are by hand":     {Options{Ask: failingWith(byHand, closed, byHand)}, "", report.Incomplete, true},
		"all should be in reach": {Options{Ask: failingWith(closed, closed, closed), ReachesBrokers: true},
			"e broker-unreachable|broker 11|; e broker-unreachable|broker 12|; e broker-unreachable|broker 13|", report.Findings, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := mustCheck(t, healthy().Tree, c.options)
			expect(t, r, c.findings)
			oneLine := len(r.NotChecked) == 1 && strings.Contains(r.NotChecked[0].How, "--command-config") && strings.Contains(r.NotChecked[0].How, "--probe=false")
			if r.Exit != c.exit || oneLine != c.oneLine {
				t.Errorf("exit %s, not checked: %v", r.Exit, r.NotChecked)
			}
		})
	}
}

func TestPrintedRehearsalLogsInAsDoctorDid(t *testing.T) {
	g := healthy()
	g.lose13()
	r := mustCheck(t, g.Tree, Options{Ask: failingWith(), Client: &Client{File: "my.properties"}})
	expectText(t, r, "zkcontroller rehearse wipe 13 --command-config my.properties")
}

func TestNoLoginIsSuggestedForBrokersThatHang(t *testing.T) {
	hangs := brokermeta.ErrNoAnswer
	r := mustCheck(t, healthy().Tree, Options{Ask: failingWith(hangs, hangs, hangs)})
	expectText(t, r, "none could be asked", "a longer --timeout", "!--command-config")
	r = mustCheck(t, healthy().Tree, Options{Ask: failingWith(hangs, brokermeta.ErrNoListener, hangs)})
	expectText(t, r, "none could be asked", "--command-config")
}

func TestAdviceToAskTheBrokersNamesTheFlagThatPreventedIt(t *testing.T) {
	g := healthy()
	g.Topic("pair", ids{15, 11})
	g.State("pair", 0, -1, 15)
	expectText(t, mustCheck(t, g.Tree, Options{}), brokermeta.AskByDefault, "!--probe=false", "!add --probe", "!with --probe")
}
