package cli

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

func TestForgottenChrootIsNoEmptyCluster(t *testing.T) {
	t.Parallel()
	root := " --zookeeper " + treetest.Serve(t, treetest.Below("/kafka", treetest.Healthy().Tree))
	empty := " --zookeeper " + treetest.Serve(t, treetest.New().Tree)
	for _, line := range []string{
		"topics list", "topics describe", "topics describe --under-replicated-partitions", "topics describe pay --if-exists",
		"reassign list", "elect preferred --all",
	} {
		expectZooKeeperExit(t, line+root, 1, "no Kafka cluster here")
		expectZooKeeperExit(t, line+empty, 0, "")
	}
	expectZooKeeperExit(t, "topics delete pay --if-exists"+root, 1, "")
	expectZooKeeperExit(t, "zk ls /"+root, 0, "kafka")
	expectZooKeeperExit(t, "zk tree /"+root, 0, "brokers")
}
