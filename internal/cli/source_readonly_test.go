package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

// readingCommands succeed in this order on the cluster of TestReadingCommandsNeverWrite.
var readingCommands = []string{
	"snapshot save before", "status", "status --health", "topics list", "topics describe", "doctor --confirm 1ms",
	"reassign generate --decommission 4 --out plan",
	"rehearse reassign --additional --reassignment-json-file plan/all.json",
	"rehearse reassign --additional --by-znode --reassignment-json-file plan/all.json",
	"rehearse cancel", "rehearse elect preferred --all-topic-partitions", "rehearse elect unclean --all-topic-partitions",
	"rehearse stop 1", "rehearse kill 1", "rehearse wipe 1", "rehearse restart 1-2", "rehearse failover",
	"rehearse delete --topic t000000", "rehearse grow --topic t000000 --partitions 11",
	"reassign execute --dry-run=rehearse --additional --throttle 1000 --reassignment-json-file plan/all.json",
	"reassign cancel --dry-run=rehearse", "elect preferred --dry-run=rehearse --all-topic-partitions",
	"topics delete --dry-run=rehearse --topic t000000", "topics alter --dry-run=rehearse --topic t000000 --partitions 11",
	"zk ls /", "zk tree /", "zk get /controller", "zk acl /controller", "zk watch /controller --for 10ms",
	"timeline explain t000000-0", "snapshot diff before --all", "wait --broker 1 --session-timeout 1ms",
}

// The server receives nothing but reads, also if the chroot is missing.
func TestReadingCommandsNeverWrite(t *testing.T) {
	t.Chdir(t.TempDir())
	b := treetest.Large(4, 30)
	b.Topic("moving", treetest.IDs{1})
	b.Set("/brokers/topics/moving", []byte(`{"version":2,"partitions":{"0":[1,2,3]},"adding_replicas":{"0":[3]},"removing_replicas":{}}`))
	b.State("moving", 0, 1, 1, 2)
	server, addr := treetest.Server(t, treetest.Below("/kafka", b.Tree))
	tap, before := treetest.NewTap(t, addr), treeOf(server)
	for _, line := range readingCommands {
		if strings.HasPrefix(line, "doctor") || strings.Contains(line, "rehearse") {
			line += " " + znodesOnly
		}
		if out, err := outputAndError(t, line, "--zookeeper", tap.Addr+"/typo"); err == nil {
			t.Errorf("%s accepts a missing chroot:\n%s", line, out)
		}
		if out, err := outputAndError(t, line, "--zookeeper", tap.Addr+"/kafka"); err != nil || strings.Contains(line, "diff") && out != "" {
			t.Errorf("%s: %v\n%s", line, err, out)
		}
		requests := tap.Take()
		if requests[zkwire.OpSync] == 0 {
			t.Errorf("%s read without a sync", line)
		}
		if writes := withoutReads(requests); len(writes) > 0 {
			t.Errorf("%s sent these opcodes: %v", line, writes)
		}
	}
	t.Setenv("ZKC_ZOOKEEPER", tap.Addr+"/kafka")
	if _, err := outputAndError(t, "snapshot load before --data-dir data"); err != nil || len(withoutReads(tap.Take())) > 0 {
		t.Errorf("snapshot load failed, or wrote to the cluster: %v", err)
	}
	if after := treeOf(server); after != before {
		t.Errorf("the tree was\n%s\nand is\n%s", before, after)
	}
	if _, err := outputAndError(t, "topics delete --yes --topic t000000"); err != nil || len(withoutReads(tap.Take())) == 0 {
		t.Errorf("a real write was not noticed: %v", err)
	}
}

func withoutReads(requests map[int32]int) map[int32]int {
	for _, op := range []int32{zkwire.OpCreateSession, zkwire.OpCloseSession, zkwire.OpSync, zkwire.OpExists, zkwire.OpGetData,
		zkwire.OpGetChildren, zkwire.OpGetChildren2, zkwire.OpGetACL, zkwire.OpMultiRead, zkwire.OpSetWatches} {
		delete(requests, op)
	}
	return requests
}

// The remaining commands that never write, such as timeline replay, take no ZooKeeper address.
func TestReadingCommandsAreAllListed(t *testing.T) {
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		path := strings.TrimPrefix(cmd.CommandPath(), "zkcontroller ")
		reads := slices.Contains([]string{"doctor", "snapshot", "rehearse", "timeline"}, strings.Fields(path)[0])
		if reads && cmd.Flag("zookeeper") != nil && !slices.ContainsFunc(readingCommands, func(line string) bool { return strings.HasPrefix(line, path) }) {
			t.Errorf("%s is missing in readingCommands", path)
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(rootCommand())
}
