package doctor

import (
	"context"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// snapshot returns the cluster as it is now, for Options.Since.
func (g tree) snapshot() *zkmeta.Cluster {
	cluster, _ := zkmeta.Read(context.Background(), g.Tree) // a Tree does not fail
	return cluster
}

// loseData leaves what a broker writes into an empty ZooKeeper before it exits over its meta.properties.
func (g tree) loseData() {
	g.Builder.Tree = treetest.New().Tree
	g.Delete(zkpaths.ControllerEpoch)
	g.Set(zkpaths.ClusterID, zkpaths.EncodeClusterID("new"))
}

func TestLostData(t *testing.T) {
	const advice = "Do not restart brokers, touch meta.properties or create topics"
	g := healthy()
	o := Options{Since: g.snapshot(), Wait: noPause}
	expectText(t, mustCheck(t, zkmeta.NewTree(), Options{}), "no-kafka-here", advice)

	g.loseData()
	expectText(t, mustCheck(t, g.Tree, Options{}), "no-brokers", "did not finish its start", advice)
	for range 2 {
		r := mustCheck(t, g.Tree, o)
		expect(t, r, "e data-lost|/cluster/id|the snapshot has 2 topics")
		expectText(t, r, advice, "!zkcontroller zk")
		if r.Exit != report.Findings {
			t.Errorf("exit %s", r.Exit)
		}
		g.Broker(11, "") // its meta.properties was deleted
		g.Controller(11)
	}

	g.deny(zkpaths.BrokerTopics)
	expect(t, mustCheck(t, g.Tree, o), "e no-auth|/brokers/topics|read")
}

func TestEmptiedZooKeeperPointsToRecover(t *testing.T) {
	tried, shared := healthy(), zkmeta.NewTree()
	tried.loseData()
	shared.Put(zkmeta.Znode{Path: "/other" + zkpaths.TopicPath("t")})
	for _, tc := range []struct {
		name, chroot       string
		tree               *zkmeta.Tree
		rule, withSnapshot string
	}{
		{"wholly empty", "", zkmeta.NewTree(), "no-kafka-here", "although the snapshot has 2 topics"},
		{"chroot missing", "/kafka", zkmeta.NewTree(), "chroot-missing", "although the snapshot has 2 topics"},
		{"chroot missing beside another cluster", "/kafka", shared, "chroot-missing", "although the snapshot has 2 topics"},
		{"a broker has tried to start", "", tried.Tree, "no-brokers", "data-lost"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for want, since := range map[string]*zkmeta.Cluster{tc.rule: nil, tc.withSnapshot: healthy().snapshot()} {
				r := mustCheck(t, tc.tree, Options{Source: report.Source{Chroot: tc.chroot}, Since: since})
				expectText(t, r, want, "Do not restart brokers", "do not restore a backup", "docs/recovery.md", `"zkcontroller recover"`)
				if r.Exit == report.OK {
					t.Errorf("exit %s", r.Exit)
				}
			}
		})
	}
}

func TestEndOfAMigrationSaysThatBrokersAreUnseen(t *testing.T) {
	g := healthy()
	g.migrate()
	g.Set(zkpaths.Migration, krafttest.Migration(20))
	g.Delete(zkpaths.BrokerIDs)
	g.Set(zkpaths.BrokerIDs, nil)
	r := CheckLoaded(t.Context(), g.snapshot(), Options{})
	expect(t, r, "")
	expectText(t, r, "not checked: brokers in KRaft mode")
}

func TestUnfinishedRecoveryIsTheOnlyFinding(t *testing.T) {
	g := healthy()
	o := Options{Since: g.snapshot(), Wait: noPause}
	g.Delete(zkpaths.ControllerEpoch)
	begun := zkmeta.NewTree()
	for _, tree := range []*zkmeta.Tree{g.Tree, begun} {
		tree.Put(zkmeta.Znode{Path: zkpaths.ClusterID, Data: []byte(zkmeta.RebuildGuard)})
		r := mustCheck(t, tree, o)
		expect(t, r, "e invalid-json|/cluster/id|a recovery is unfinished")
		expectText(t, r, "run it again", "!zkcontroller zk")
	}
}
