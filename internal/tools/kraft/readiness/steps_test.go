package readiness

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func kraftBroker(changes ...string) string {
	return krafttest.Edit(krafttest.KRaftBrokerFile, changes...)
}

func finalController() string { return controller(keyZooKeeper, keyMigration) }

// inDualWrite returns a cluster whose /migration grows, and in which the given brokers run in KRaft mode.
func inDualWrite(restarted ...kafka.BrokerID) (*treetest.Builder, liveTree) {
	g := underKRaft(krafttest.Base())
	for _, id := range restarted {
		g.Delete(zkpaths.BrokerPath(id))
	}
	return g, liveTree{Tree: g.Tree, onRead: func() error { g.Set(zkpaths.Migration, krafttest.Migration(20)); return nil }}
}

func expectVerdict(t *testing.T, r *Report, want string) {
	t.Helper()
	if got := r.verdict("COMMAND"); !strings.Contains(got, want) {
		t.Errorf("the verdict is %q, want %q", got, want)
	}
}

func TestBrokersFilesInDualWrite(t *testing.T) {
	t.Chdir(writeTree(t, map[string]string{"logs/meta.properties": "broker.id=3"}))
	const otherVoter = keyVoters + "=3001@127.0.0.1:9093"
	for _, c := range []struct{ name, file, want, text string }{
		{"right", kraftBroker("node.id=3", "log.dirs=logs"), "", ""},
		{"another host's, with the same path", kraftBroker("node.id=2", "log.dirs=logs"), "", ""},
		{"K-050 other id than on disk", kraftBroker("node.id=33", "log.dirs=logs"), "error node-id-changed", "meta.properties has 3"},
		{"another broker's id", kraftBroker("node.id=2", "advertised.listeners=PLAINTEXT://k3.example.net:9092"), "error node-id-changed", "k3.example.net:9092 has 3"},
		{"K-049 other voter", kraftBroker(otherVoter), "error voters-differ", "lacks 3000, which is the active controller"},
		{"migration key kept", kraftBroker(keyMigration + "=true"), "error setting-invalid", "together with zookeeper.connect"},
		{"K-051 the file from before", broker(keyMigration, keyControllerListeners), "error broker-out-of-step", "does not register"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, src := inDualWrite()
				r := expect(t, src, withFiles(t, c.file), c.want)
				if expectText(t, r, c.text); strings.Contains(fmt.Sprint(r.NotChecked), "no file of a broker") {
					t.Error(r.NotChecked)
				}
			})
		})
	}
	swapped := withFiles(t, controller(keyVoters+"=3000@a:1,3001@b:1"), broker(keyVoters+"=3000@b:1,3001@a:1"), broker(keyVoters+"=3001@b.example.net:1,3000@a:1"))
	expectText(t, expect(t, krafttest.Base().Tree, swapped, "error voters-differ"), "belongs to another voter")
}

func TestMayFinalize(t *testing.T) {
	for _, c := range []struct {
		name          string
		restarted     treetest.IDs
		change        func(*treetest.Builder)
		want, verdict string
	}{
		{"all in KRaft mode", treetest.IDs{1, 2, 3}, nil, "", "yes, you may finalize"},
		{"K-052 one is left", treetest.IDs{1, 2}, nil, "error finalize-too-early", "no, do not finalize: ZooKeeper is still used by broker 3"},
		{"one is down", treetest.IDs{1, 2, 3}, func(g *treetest.Builder) {
			krafttest.Topic(g, "alone", treetest.IDs{4})
			g.State("alone", 0, kafka.NoLeader, 4)
		}, "error offline-partition, error finalize-too-early", "nothing shows that broker 4"},
		{"one lags", treetest.IDs{1, 2, 3}, func(g *treetest.Builder) { g.State("pay", 0, 1, 1, 2) },
			"error under-replicated, error finalize-too-early", "the check finds under-replicated"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g, src := inDualWrite(c.restarted...)
				if c.change != nil {
					c.change(g)
				}
				r := expect(t, src, withFiles(t, finalController()), c.want)
				if expectVerdict(t, r, c.verdict); r.MayFinalize != (c.want == "") || strings.Contains(fmt.Sprint(r.Findings), "format") {
					t.Errorf("%+v", r)
				}
			})
		})
	}
}

func TestFinalFileMustStillAdmitTheBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const standard = keyAuthorizer + "=" + StandardAuthorizer
		_, src := inDualWrite(1, 2, 3)
		r := check(t, src, withFiles(t, kraftBroker(standard), krafttest.Edit(finalController(), standard)))
		expectVerdict(t, r, "no, do not finalize: the check finds quorum-login")
	})
}

func TestHiddenBrokersForbidFinalizing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, src := inDualWrite(1, 2, 3)
		g.Put(zkmeta.Znode{Path: zkpaths.BrokerIDs, Code: zkpaths.NoAuth})
		expectVerdict(t, check(t, src, withFiles(t, finalController())), "no, do not finalize: some znodes could not be read")
	})
}

func TestMigrationIsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, src := inDualWrite(1, 2, 3)
		g.State("pay", 0, 1, 1, 2) // as it was when the writes ended
		src.onRead = nil
		r := expect(t, src, withFiles(t, kraftBroker(), finalController()), "")
		if expectVerdict(t, r, "the migration is over"); !r.Over || r.Exit != report.OK || !strings.Contains(fmt.Sprint(r.Gaps), "KRaft controllers are running") {
			t.Errorf("%+v", r)
		}
	})
}

func TestWaitingNamesTheBroker(t *testing.T) {
	g := krafttest.Base()
	g.Set(zkpaths.Migration, krafttest.Unclaimed())
	for _, id := range []kafka.BrokerID{1, 2} {
		g.Delete(zkpaths.BrokerPath(id))
		g.Broker(id, "")
	}
	expectVerdict(t, expect(t, g.Tree, Options{}, ""), "once you have restarted broker 3 in migration mode")
}

func TestReadySaysWhatItCovers(t *testing.T) {
	r := expect(t, krafttest.Base().Tree, Options{}, "")
	expectVerdict(t, r, "ready: as far as checked, which excludes the brokers' settings and the controllers' settings")
	var out strings.Builder
	must(t, r.Print(&out, report.Style{}, 0, "COMMAND"))
	_, last, _ := strings.Cut(strings.Join(strings.Fields(out.String()), " "), "not checked: ")
	if !strings.Contains(last, "(no file of a controller); give --controller-properties") {
		t.Error(out.String())
	}
}
