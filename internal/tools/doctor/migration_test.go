package doctor

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// migrated is a live tree that a KRaft controller has copied, and may still write to.
type migrated struct {
	tree
	writing bool
}

func afterTheCopy(g tree, writing bool, inKRaftMode ...kafka.BrokerID) migrated {
	g.migrate()
	g.Set(zkpaths.Migration, krafttest.Migration(20))
	for _, id := range inKRaftMode {
		g.Delete(zkpaths.BrokerPath(id))
	}
	return migrated{g, writing}
}

func (m migrated) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	if m.writing {
		m.Set(zkpaths.Migration, krafttest.Migration(20))
	}
	return m.Tree.Read(ctx, reads)
}

func TestMigrationIsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := healthy()
		g.lag13() // as it was when the writes ended
		r := mustCheck(t, afterTheCopy(g, false, 11, 12, 13), Options{})
		expect(t, r, "w kraft-controller|/controller|the migration is over")
		if text := printed(t, r, true); r.Exit != report.OK || strings.Contains(text, "--force") {
			t.Errorf("%s:\n%s", r.Exit, text)
		}
		const silent = "e kraft-controller|/controller|silent; w migration-left-over|/migration|"
		expect(t, mustCheck(t, afterTheCopy(healthy(), false, 11, 12), Options{}), silent)

		g = healthy()
		g.deny(zkpaths.BrokerIDs)
		if r := mustCheck(t, afterTheCopy(g, false), Options{}); strings.Contains(fmt.Sprint(r.Findings), "is over") {
			t.Error("with hidden brokers:", r.Findings)
		}
	})
}

func TestNoRemedyElectsAControllerUnderKRaft(t *testing.T) {
	election := regexp.MustCompile(`(?i)elect\w* (a |another )?(new )?controller|new election|next controller`)
	for _, s := range scenarios {
		g := healthy()
		s.change(g)
		g.migrate()
		for _, f := range mustCheck(t, g.Tree, Options{}).Findings {
			if text := fmt.Sprint(f.Remedy); election.MatchString(text) {
				t.Errorf("%s: %s: %s", s.name, f.Name, text)
			}
		}
	}
}

func TestBrokerDownInDualWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := healthy()
		g.lose13()
		r := mustCheck(t, afterTheCopy(g, true), Options{})
		if f := r.Findings[0]; f.Name != "under-replicated" || f.Remedy[0].Do != "start it" {
			t.Errorf("%+v", f)
		}
	})
}

func TestPreparedMigrationNamesBrokersToRestart(t *testing.T) {
	g := healthy()
	g.Set(zkpaths.Migration, krafttest.Unclaimed())
	for _, id := range (ids{12, 13}) {
		g.Delete(zkpaths.BrokerPath(id))
		g.Broker(id, string(rune('a'+id-11)))
	}
	if got := fmt.Sprint(mustCheck(t, g.Tree, Options{}).Findings); !strings.Contains(got, "since the quorum began: broker 11 ") {
		t.Error(got)
	}
}

func TestGrowingMigrationNodeDoesNotProveThatBrokersAreServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := afterTheCopy(healthy(), true)
		if r := mustCheck(t, src, Options{}); !strings.Contains(fmt.Sprint(r.NotChecked), "whether the KRaft controller reaches the brokers") {
			t.Error(r.NotChecked)
		}
		expect(t, mustCheck(t, src, Options{Ask: func(_ context.Context, zk *zkmeta.Cluster, _ brokermeta.Parts) *brokermeta.Cluster {
			a := agreeing(zk)
			a.silence(12, brokermeta.ErrNoAnswer)
			return a.Cluster
		}}), "e broker-not-answering|broker 12|unable to reach the brokers, which is an outage")
	})
}
