package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/guide"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// The later steps need Kafka; see TestGuidedMigration.
func TestKRaftConfigsAndStatus(t *testing.T) {
	t.Chdir(t.TempDir())
	c := zktest.StartCluster(t, zktest.Release("3.9"), zktest.BrokerIDs(1), zktest.Topic("orders", 1, 1), longSessions)
	tap := treetest.NewTap(t, c.ZooKeeper.Connect())
	port := testenv.FreePort(t)
	if err := os.WriteFile("1.properties", []byte("broker.id=1\nlog.dirs=data\nzookeeper.connect="+tap.Addr+"\nnum.partitions=6\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	status := "kraft status --timeout 10m --zookeeper " + tap.Addr
	configs := fmt.Sprintf("kraft configs --server-properties 1.properties --controllers 3000@127.0.0.1:%d --metadata-dir /kraft --out-dir ", port)
	for _, step := range []struct {
		line, has string
		code      int
	}{
		{status, "zkcontroller kraft configs", 0},
		{status + " --configs .", "name the directory that kraft configs wrote", 2},
		{status + "/typo", "may I finalize? no", 3},
		{"kraft configs --out-dir m", "give --server-properties", 2},
		{configs + "m --controllers c2:9093", "is not ID@HOST:PORT", 2},
		{configs + "m --metadata-dir kraft", "absolute path", 2},
		{configs + "m --controller-settings typo", "--controller-settings", 2},
		{configs + "no/such/m", "cannot create", 2},
		{configs + "m", "kraft status --configs m", 0},
		{configs + "m", "nothing is ever overwritten", 2},
		{"kraft check --server-properties m/2-brokers-migrating --controller-properties m/1-controllers-migrating --zookeeper " + tap.Addr, "0 errors, 0 warnings", 0},
		{status + " --configs m", "kafka-storage.sh format --cluster-id=", 0},
	} {
		if out, err := outputAndError(t, step.line); cmdutil.ExitCode(err) != step.code || !strings.Contains(fmt.Sprint(out, err), step.has) {
			t.Errorf("%s: want exit code %d and %q: %v\n%s", step.line, step.code, step.has, err, out)
		}
	}
	var s guide.Status
	out, _ := outputAndError(t, status+" --configs m -o json")
	if err := json.Unmarshal([]byte(out), &s); err != nil || s.MayFinalize || s.Next.Name != guide.StartControllers || s.Brokers[0].Mode != "zookeeper" || s.Controllers[0].Mode != "down" {
		t.Errorf("%v: %s", err, out)
	}
	if writes := withoutReads(tap.Take()); len(writes) > 0 {
		t.Errorf("these opcodes were sent: %v", writes)
	}
}
