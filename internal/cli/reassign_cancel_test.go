package cli

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// stallMove starts a reassignment of pay-0 from [1,2] to [1,3] through ZooKeeper, which cannot end.
func (c *toolCluster) stallMove() {
	c.t.Helper()
	c.fault("pause", 3)
	c.stdin = movePay("1,3")
	c.want(executeStdin, 0, "started")
	c.settle("topics describe", "1,3,2|1,2,3")
}

func TestCancelWithoutAPlanNeedsAll(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	c.stallMove()
	before := c.tree()
	c.want("reassign cancel", 2, "give a PLAN, or --all")
	c.want("reassign cancel --yes", 2, "give a PLAN, or --all")
	c.want("reassign cancel - --all", 2, "not both")
	c.want("reassign cancel --dry-run", 0, "cancel pay-0")
	if c.tree() != before {
		t.Fatal("the cluster has changed")
	}
	c.want("reassign cancel --all", 0, "^pay-0  cancel")
}

// startWithBrokerAsController has the topic pay, and a stalled reassignment that its controller, a broker, has read from ZooKeeper.
func startWithBrokerAsController(t *testing.T, options ...zktest.Option) *toolCluster {
	t.Parallel()
	c := startThroughZooKeeper(t, options...)
	c.want("topics create pay --replica-assignment 1:2", 0, "created")
	c.settle("topics describe", `pay +0 +1 `)
	if id, err := c.ActiveController(t.Context()); err != nil || !c.Registered(id) {
		t.Fatalf("the controller %d is not a broker: %v", id, err)
	}
	c.stallMove()
	return c
}

func TestCancelThroughZooKeeperGoesToABrokersController(t *testing.T) {
	c := startWithBrokerAsController(t, zktest.Release("3.9"))
	before := c.tree()
	c.want("reassign cancel - --dry-run", 0, `^cancel pay-0: back to \[1,2\]`)
	if err := c.FailRequests(zktest.Requests{API: "AlterPartitionReassignments"}, "CLUSTER_AUTHORIZATION_FAILED"); err != nil {
		t.Fatal(err)
	}
	if out, notes, code := c.call("reassign cancel -"); code == 0 || !strings.Contains(out+notes, "Alter on the cluster") {
		t.Errorf("a refused request gives exit code %d: %s%s", code, out, notes)
	}
	c.ClearRequestFaults()
	withoutListener := (securedNodes{T: t}).file("security.protocol=SSL")
	c.want("reassign cancel - --command-config "+withoutListener, 4, "nothing was canceled: .*no SSL listener.*--command-config")
	if c.tree() != before {
		t.Fatal("the cluster has changed")
	}
	c.want("reassign cancel -", 0, "^pay-0  canceled$")
	c.settle("topics describe", `pay +0 +1 +\d+ +1,2 `)
	testenv.Eventually(t, "no request is left for the next controller", func() bool { return !c.ZooKeeper.Exists(zkpaths.ReassignPartitions) })
}

func TestCancelReachesAMoveThatIsNotMarkedYet(t *testing.T) {
	c := startWithBrokerAsController(t, zktest.Release("3.9"))
	// The topic looks as it does when the controller has read the plan, but has not come to this partition.
	c.want(`zk set --force /brokers/topics/pay {"version":2,"partitions":{"0":[1,2]}}`, 0, "")
	c.want("reassign list -o json", 0, `"source": ?"znode"`)
	withoutListener := (securedNodes{T: t}).file("security.protocol=SSL")
	c.want("reassign cancel --all --command-config "+withoutListener, 4, "nothing was canceled")
	c.want("reassign cancel --all", 0, "^pay-0  canceled$")
	testenv.Eventually(t, "no request is left for the next controller", func() bool { return !c.ZooKeeper.Exists(zkpaths.ReassignPartitions) })
}

func TestCancelRewritesAnEntryThatTheControllerHasNotRead(t *testing.T) {
	c := startWithBrokerAsController(t, zktest.Release("3.9"))
	c.want("topics create log --replica-assignment 1", 0, "created")
	c.settle("topics describe", `log +0 +1 `)
	c.want(`zk set --force /admin/reassign_partitions {"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[1,3]},{"topic":"log","partition":0,"replicas":[2]}]}`, 0, "")
	c.want("reassign cancel --all", 0, `^pay-0  canceled\nlog-0  cancellation requested$`)
}

func TestCancelBeforeKafka24WritesTheZnode(t *testing.T) {
	for name, option := range map[string]zktest.Option{"release": zktest.Release("2.3"), "protocol": zktest.ProtocolVersion("2.3")} {
		t.Run(name, func(t *testing.T) {
			c := startWithBrokerAsController(t, option)
			withoutListener := (securedNodes{T: t}).file("security.protocol=SSL")
			c.want("reassign cancel - --dry-run --command-config "+withoutListener, 0, "^cancel pay-0")
			c.want("reassign cancel -", 0, "^pay-0  cancellation requested$")
		})
	}
}
