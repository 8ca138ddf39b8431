package kafka

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// On a real broker, execute sets throttles and verify takes them away, by
// requests and by znodes, and nothing else.
func TestVerifyRemovesThrottles(t *testing.T) {
	z := testenv.ZooKeeper(t)
	k := testenv.KafkaBroker(t, z.Addr(), "3.9.1", "broker.id=1")
	plan := filepath.Join(t.TempDir(), "plan.json")
	if err := os.WriteFile(plan, []byte(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	program.Must(t, "topics", "create", "--bootstrap-server", k.Addr(), "--topic", "t", "--partitions", "1", "--replication-factor", "1", "--config", "retention.ms=86400000")
	client, err := kadm.NewOptClient(kgo.SeedBrokers(k.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	hasRate := func() bool {
		brokers, err := client.DescribeBrokerConfigs(t.Context(), 1)
		if err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(brokers[0].Configs, func(c kadm.Config) bool { return c.Key == "leader.replication.throttled.rate" })
	}
	for _, at := range [][]string{{"--bootstrap-server", k.Addr()}, {"--zookeeper", z.Addr()}} {
		throttle := append([]string{"reassign", "execute", "--reassignment-json-file", plan, "--throttle", "1000000"}, at...)
		program.Must(t, throttle...)
		testenv.Eventually(t, "the broker has taken up the rate", hasRate)
		verify := append([]string{"reassign", "verify", "--wait", "--reassignment-json-file", plan}, at...)
		program.Must(t, append(verify, "--preserve-throttles")...)
		has := func() bool {
			return strings.Contains(program.Must(t, "topics", "describe", "--zookeeper", z.Addr(), "--topic", "t", "-o", "json"), "throttled")
		}
		if !has() {
			t.Errorf("%s: the throttle is gone although it was to stay", at)
		}
		if out := program.Must(t, verify...); !strings.Contains(out, "complete") {
			t.Errorf("%s: %s", at, out)
		}
		if has() {
			t.Errorf("%s: the throttle is still there", at)
		}
		testenv.Eventually(t, "the broker has dropped the rate", func() bool { return !hasRate() })
		program.Must(t, append([]string{"status"}, at...)...)
		program.Must(t, append([]string{"topics", "create", "--topic", "dry", "--dry-run"}, at...)...)
		if out := program.Must(t, append([]string{"topics", "describe"}, at...)...); !strings.Contains(out, "retention.ms=86400000") || strings.Contains(out, "dry") {
			t.Errorf("%s: %s", at, out)
		}
	}
	if out := program.Must(t, "topics", "describe", "--zookeeper", z.Addr(), "--topic", "t", "-o", "json"); !strings.Contains(out, "86400000") {
		t.Errorf("another setting went too: %s", out)
	}
}
