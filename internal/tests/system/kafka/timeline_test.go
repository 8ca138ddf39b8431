package kafka

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// checkImportedElection imports the log of a running server, and compares its account of a partition of "orders"
// with the znode. It waits until the partition has the given leader.
func checkImportedElection(t *testing.T, z *testenv.ZKServer, partition int32, leader kafka.BrokerID, rule, because string) {
	t.Helper()
	tp, conn := kafka.TopicPartition{Topic: "orders", Partition: partition}, dialZooKeeper(t, z.Addr())
	var state kafka.Leadership
	var mtime int64
	testenv.Eventually(t, fmt.Sprintf("%d leads %s", leader, tp), func() bool {
		data, stat, err := conn.Get(zkpaths.PartitionStatePath(tp))
		if err == nil {
			mtime = stat.Mtime
			state, err = zkpaths.DecodePartitionState(tp, data, stat.Version)
		}
		return err == nil && state.Leader == leader
	})
	file := filepath.Join(t.TempDir(), "log.jsonl")
	program.Must(t, "timeline", "import", z.DataDir(), file)
	out := program.Must(t, "timeline", "explain", tp.String(), file, "-o", "json")
	var x timeline.Explanation
	if err := json.Unmarshal([]byte(out), &x); err != nil || x.Written == nil {
		t.Fatalf("%v: %s", err, out)
	}
	if x.Leader != leader || !x.Inferred || !strings.HasPrefix(x.Rule, rule+":") || !strings.Contains(x.Because, because) || !strings.Contains(x.Because, "(inferred)") {
		t.Errorf("want leader %d by the rule %s because %s, got %s", leader, rule, because, out)
	}
	// The other elections are followed by further writes.
	if rule == "offline" && (x.Since.UnixMilli() != mtime || x.Epoch != state.LeaderEpoch) {
		t.Errorf("the znode has %v since %v, got %s", state, time.UnixMilli(mtime), out)
	}
}
