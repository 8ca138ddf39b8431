package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// throttledReplicas returns a list of so many bytes, for a partition that no test moves.
func throttledReplicas(bytes int) string {
	list := "1000000:1"
	for p := 1000001; len(list)+20 <= bytes; p++ {
		list += fmt.Sprintf(",%d:1", p)
	}
	return list + "," + strings.Repeat("0", bytes-len(list)-4) + "9:1"
}

func (c *toolCluster) byZnode() *toolCluster {
	return &toolCluster{Cluster: c.Cluster, t: c.t, way: "--zookeeper", stdin: c.stdin}
}

const setLeaders = " --set leader.replication.throttled.replicas="

func TestThrottleAtTheLimitOfTheProtocol(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	c.stdin = movePay("1,3")
	const room = 32767 - len(",0:1,0:2")
	c.want("topics alter pay"+setLeaders+throttledReplicas(room+1), 0, "altered")
	before := c.tree()
	const refusal = `replicas of pay would exceed (?s:.*)generate\s+--batch`
	for _, route := range []*toolCluster{c, c.byZnode()} {
		for _, flag := range []string{"", " --dry-run", " --wait", " --force"} {
			route.want(executeStdin+" --throttle 10MB"+flag, 4, refusal)
			if c.tree() != before {
				t.Fatalf("%s %q: the refused command has written to ZooKeeper", route.way, flag)
			}
		}
	}
	const rehearse = executeStdin + " --dry-run=rehearse"
	c.byZnode().want(rehearse+" --throttle 10MB", 1, `plan-too-large`)
	c.byZnode().want(rehearse, 0, "")
	c.want("topics alter pay"+setLeaders+throttledReplicas(room), 0, "altered")
	c.byZnode().want(rehearse+" --throttle 10MB", 0, "")
	c.want(executeStdin+" --throttle 10MB", 0, "pay-0 +started")
}

// Kafka's own tool can store such a list.
func TestTooLongAThrottleIsRemovedByZnode(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	c.want("topics create a b y z --replica-assignment 1"+setLeaders+"0:1", 0, "created")
	c.stdin = movePay("1,3")
	c.want(executeStdin, 0, "started")
	direct := c.byZnode()
	direct.want("topics alter pay"+setLeaders+throttledReplicas(32768), 1, "would exceed the 32767 bytes")
	// Kafka's own tools store such a list.
	direct.want(`zk set /config/topics/pay --force --yes {"version":1,"config":{"leader.replication.throttled.replicas":"`+throttledReplicas(32768)+`"}}`, 0, "")
	direct.want(`zk create /config/changes/config_change_ --sequential --yes {"version":2,"entity_path":"topics/pay"}`, 0, "")
	testenv.Eventually(t, "the brokers have the list", func() bool {
		stdout, stderr, _ := c.call("topics describe pay")
		return strings.Contains(stdout+stderr, "use --zookeeper")
	})
	c.settle(verifyStdin+" --preserve-throttles", "pay-0 +complete")

	const culprit = `configuration of topic pay: .*use --zookeeper`
	if out := c.want("topics describe", 0, culprit); strings.Count(out, "throttled.replicas=0:1") != 4 {
		t.Errorf("pay hides the settings of other topics:\n%s", out)
	}
	c.stdin = `{"partitions":[{"topic":"pay","partition":0,"replicas":[1,3]},{"topic":"z","partition":0,"replicas":[1]}]}`
	c.want(verifyStdin, 1, `topic z: throttle removed(?s:.*)`+culprit+`|`+culprit+`(?s:.*)topic z: throttle removed`)
	c.byZnode().want(verifyStdin, 0, "topics/pay: throttle removed")
}

func TestTooLongASettingIsNotSent(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	for _, line := range []string{"topics alter pay", "topics create u"} {
		c.want(line+setLeaders+throttledReplicas(32768), 1, `failed .*shorten that$`)
	}
}
