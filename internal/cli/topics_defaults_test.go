package cli

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// These tests are about settings that only the brokers' files have, which a command with --zookeeper has to ask for.

func startThroughZooKeeper(t *testing.T, options ...zktest.Option) *toolCluster {
	return &toolCluster{Cluster: zktest.StartCluster(t, append(options, longSessions, noRebalance)...), t: t, way: "--zookeeper"}
}

func (c *toolCluster) hideSettings() {
	c.t.Helper()
	if err := c.FailRequests(zktest.Requests{API: "DescribeConfigs"}, "CLUSTER_AUTHORIZATION_FAILED"); err != nil {
		c.t.Fatal(err)
	}
}

func TestCreateTakesTheBrokersDefaults(t *testing.T) {
	t.Parallel()
	c := startThroughZooKeeper(t, zktest.Set("num.partitions", "4"), zktest.Set("default.replication.factor", "2"))
	create := func(name, flags, want string) {
		t.Helper()
		c.want("topics create "+name+" "+flags, 0, "created")
		c.want("topics describe "+name, 0, want)
	}
	create("both", "", "4 partitions, replication factor 2")
	create("wide", "--partitions 5", "5 partitions, replication factor 2")
	create("safe", "--replication-factor 3", "4 partitions, replication factor 3")
	create("file", "--config "+testenv.PropertiesFile(t, "default.replication.factor=1"), "4 partitions, replication factor 1")

	c.hideSettings()
	for _, flags := range []string{"", "--partitions 2", "--replication-factor 2", "--dry-run"} {
		c.want("topics create unknown "+flags, 4, "broker 1: not authorized.*--partitions and --replication-factor")
	}
	c.want("topics describe unknown", 1, "no such topic")
	c.want("topics create both --if-not-exists", 0, "unchanged")
	create("given", "--partitions 2 --replication-factor 3", "2 partitions, replication factor 3")
	create("placed", "--replica-assignment 1:2", "1 partition, replication factor 2")
}

func TestCreateRefusesToGuessForOldBrokers(t *testing.T) {
	t.Parallel()
	c := startThroughZooKeeper(t, zktest.Release("0.10.2"), zktest.Brokers(1))
	c.want("topics create t", 4, "too old.*--partitions and --replication-factor")
	c.want("topics create t --partitions 1 --replication-factor 1", 0, "created")
}

func TestCreateAsksNoBrokerThatWasRegisteredByHand(t *testing.T) {
	t.Parallel()
	b := treetest.New()
	b.Set(zkpaths.BrokerPath(1), fmt.Appendf(nil, `{"version":1,"host":"127.0.0.1","port":%d}`, testenv.FreePort(t)))
	at := " --zookeeper " + treetest.Serve(t, b.Tree)
	expectZooKeeperExit(t, "topics create t"+at, 0, "created")
	expectZooKeeperExit(t, "topics describe t"+at, 0, "1 partition, replication factor 1")
}

func TestMinISRFiltersAskTheBrokers(t *testing.T) {
	t.Parallel()
	c := startThroughZooKeeper(t, zktest.Set("min.insync.replicas", "2"))
	c.want("topics create t --replica-assignment 1:2,1:3", 0, "")
	c.want("topics create own --replica-assignment 1:3 --set min.insync.replicas=1", 0, "")
	c.want("topics create dark --replica-assignment 3", 0, "")
	c.settle("topics describe", `(?s)dark +0 +3 .*own +0 +1 .*t +1 +1 `)
	c.fault("kill", 3)
	c.settle("topics describe", `(?s)dark +0 +none.*own +0 +1 +1 .*t +1 +1 +1 `)
	c.wantPartitions("--under-min-isr-partitions", "dark-0 t-1")
	c.wantPartitions("--at-min-isr-partitions", "own-0 t-0")

	c.hideSettings()
	c.want("topics describe --under-min-isr-partitions", 1, `\Aerror: .*min.insync.replicas of t-0 is unknown \(broker 1: not authorized.*--command-config`)
	c.want("topics describe dark --at-min-isr-partitions", 1, "dark-0 is unknown")
	c.wantPartitions("own dark --under-min-isr-partitions --at-min-isr-partitions", "own-0 dark-0")
	c.wantPartitions("--under-min-isr-partitions --config "+testenv.PropertiesFile(t, "min.insync.replicas=2"), "dark-0 t-1")
}

func TestMinISRFilterOutlivesALeaderThatIsStillRegistered(t *testing.T) {
	t.Parallel()
	c := startThroughZooKeeper(t, zktest.Set("min.insync.replicas", "2"))
	c.want("topics create thin --replica-assignment 3,1", 0, "")
	c.want("topics create wide --replica-assignment 3:1", 0, "")
	c.settle("topics describe", `(?s)thin +0 +3 .*thin +1 +1 .*wide +0 +3 `)
	c.fault("freeze", 3)
	c.wantPartitions("--under-min-isr-partitions", "thin-0 thin-1")
}

func TestBatchDoesNotGuessTheMinISR(t *testing.T) {
	t.Chdir(t.TempDir())
	c := startToolCluster(t, "--zookeeper")
	c.want("topics create thin --replica-assignment 1:3", 0, "")
	c.settle("topics describe", "^thin +0 +1 ")
	c.fault("kill", 3)
	c.settle("topics describe --under-replicated-partitions", "thin")
	c.want("reassign generate pay --replication-factor 1 --batch 1 --out-dir plan", 0, "2 batches")
	c.hideSettings()
	c.want(executeWait+"plan", 5, "before batch 2 of 2: .*min.insync.replicas of thin-0 is unknown")
	c.ClearRequestFaults()
	c.want(executeWait+"plan", 0, "complete")
}

func TestMinISRFilterDoesNotGuessForASnapshot(t *testing.T) {
	t.Parallel()
	b := treetest.Healthy()
	b.State("pay", 0, 12, 12)
	line := "topics describe pay --under-min-isr-partitions --snapshot " + saveTree(t, b.Tree)
	expectZooKeeperExit(t, line, 1, "min.insync.replicas of pay-0 is unknown")
	expectZooKeeperExit(t, line+" --config "+testenv.PropertiesFile(t, "min.insync.replicas=2"), 0, "pay ")
}

func saveTree(t *testing.T, tree *zkmeta.Tree) string {
	t.Helper()
	file := t.TempDir() + "/cluster.jsonl"
	if err := snapshot.Save(t.Context(), file, tree, snapshot.Header{}); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestCommandsUnderDevSecureLogInToTheBrokers(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := testenv.Command(ctx, installed(t), "dev", "--secure", "--brokers=1", "--set=num.partitions=4", "--", "sh", "-ec", `
		zkcontroller topics create x
		zkcontroller wait
		zkcontroller topics describe --at-min-isr-partitions`)
	cmd.Env, cmd.WaitDelay = append(os.Environ(), "GORACE=atexit_sleep_ms=0"), time.Minute
	if out, err := cmd.CombinedOutput(); err != nil || strings.Count(string(out), "\nx ") < 4 {
		t.Errorf("%v, want four partitions:\n%s", err, out)
	}
}
