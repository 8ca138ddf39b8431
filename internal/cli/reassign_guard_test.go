package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// No controller runs here, so only the commands can refuse. uno-0 was on its way from broker 4 to
// 4, 2 and 3 when broker 4 died.
func TestCommandsKeepTheLastInSyncReplica(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, replicas := range map[string]string{"back.json": "4", "other.json": "3,1", "keep.json": "2,1"} {
		if err := os.WriteFile(name, []byte(`{"version":1,"partitions":[{"topic":"uno","partition":0,"replicas":[`+replicas+`]}]}`), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const execute = "reassign execute --additional --reassignment-json-file "
	for name, tc := range map[string]struct {
		damage func(*treetest.Builder)
		want   string
	}{
		"as it is": {func(*treetest.Builder) {}, `--bootstrap-server HOST:PORT" with a target that keeps broker 2`},
		"unreadable state": {func(b *treetest.Builder) {
			b.Set(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "uno"}), []byte("{"))
		}, "the ISR is unknown"},
		"unreadable registration": {func(b *treetest.Builder) {
			b.State("uno", 0, 4, 4, 2)
			b.Set(zkpaths.BrokerPath(2), []byte("{"))
		}, "the only complete copy"},
	} {
		b := treetest.Large(3, 3)
		for id := kafka.BrokerID(1); id <= 3; id++ { // registered by hand, so that nothing dials their made-up hosts
			registration, _ := b.Get(zkpaths.BrokerPath(id))
			b.Delete(registration.Path)
			b.Set(registration.Path, registration.Data)
		}
		b.Topic("uno", treetest.IDs{4})
		b.Set("/brokers/topics/uno", []byte(`{"version":2,"partitions":{"0":[4,2,3]},"adding_replicas":{"0":[2,3]},"removing_replicas":{}}`))
		b.State("uno", 0, 2, 2)
		tc.damage(b)
		server, addr := treetest.Server(t, b.Tree)
		before := treeOf(server)
		for _, line := range []string{
			"reassign cancel --all", "reassign cancel --dry-run", "reassign cancel --reassignment-json-file back.json",
			execute + "back.json", execute + "other.json --dry-run", execute + "other.json --throttle 1000", execute + "other.json --throttle 1000 --wait",
		} {
			_, err := outputAndError(t, line, "--zookeeper", addr)
			if cmdutil.ExitCode(err) != 4 || !strings.Contains(err.Error(), "uno-0: ") || !strings.Contains(err.Error(), tc.want) || treeOf(server) != before {
				t.Fatalf("%s: %s: want exit code 4, %q and no change: %v", name, line, tc.want, err)
			}
		}
		if name == "as it is" {
			if out, _ := outputAndError(t, "reassign cancel --all -o json", "--zookeeper", addr); !strings.Contains(out, `"item": "uno-0"`) {
				t.Errorf("scripts get %q", out)
			}
			if _, err := outputAndError(t, execute+"keep.json", "--zookeeper", addr); err != nil || treeOf(server) == before {
				t.Errorf("the advice does not work: %v", err)
			}
		}
	}
}
