package cli

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// refuseConnections makes a broker look as it does between its death and the end of its session.
func refuseConnections(t *testing.T, c *zktest.Cluster, id kafka.BrokerID) {
	t.Helper()
	if _, err := c.Fault(t.Context(), zktest.FaultRequest{Broker: id, Op: "refuse"}); err != nil {
		t.Fatal(err)
	}
}

func TestDeadLeaderIsNoticedBeforeItsSessionExpires(t *testing.T) {
	t.Parallel()
	c := zktest.StartCluster(t, zktest.Release("3.9"), zktest.BrokerIDs(11, 12), zktest.Topic("log", 1, 2), longSessions, noRebalance)
	live := " --timeout 10m --zookeeper " + c.ZooKeeper.Connect()
	var topics []struct {
		Partitions []struct{ Leader kafka.BrokerID }
	}
	decodeOutput(t, c.ZooKeeper.Connect(), "topics describe log", &topics)
	leader := topics[0].Partitions[0].Leader
	follower := 11 + 12 - leader
	refuseConnections(t, c, leader)

	rehearsed(t, "doctor --confirm 0"+live, 1, fmt.Sprint("broker-unreachable broker ", leader))
	for _, change := range []string{fmt.Sprint("rehearse wipe ", follower), fmt.Sprint("rehearse stop ", follower), "topics delete log --dry-run=rehearse"} {
		rehearsed(t, change+live, 1, "not safe", "relies on it as an in-sync replica of log-0")
		rehearsed(t, change+" --probe=false"+live, 0)
	}
	rehearsed(t, fmt.Sprint("rehearse restart ", leader)+live, 0, "possible, with warnings", "may be down or hang")

	refuseConnections(t, c, follower)
	for _, line := range []string{"doctor --confirm 0", fmt.Sprint("rehearse stop ", follower), "topics delete log --dry-run=rehearse"} {
		out := rehearsed(t, line+live, 5, "none could be asked", "--command-config", "--probe=false", "0 errors, 0 warnings")
		if strings.Count(out, "not checked:") != 1 {
			t.Errorf("%s:\n%s", line, out)
		}
	}
}

func TestBrokerRegisteredByHandIsNotAsked(t *testing.T) {
	t.Parallel()
	listener := doctorListener(t)
	g := treetest.New()
	g.Set(zkpaths.BrokerPath(1), fmt.Appendf(nil, `{"version":3,"host":null,"port":-1,"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://%s"]}`, listener.Addr()))
	g.Controller(1000)
	live := " --timeout 1m --zookeeper " + treetest.Serve(t, g.Tree)
	rehearsed(t, "doctor --confirm 0 --ignore persistent-registration"+live, 0, "registered by hand, so not asked")
	rehearsed(t, "rehearse failover"+live, 0, "safe", "registered by hand, so not asked")

	ours, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer ours.Close()
	first, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if first.RemoteAddr().String() != ours.LocalAddr().String() {
		t.Error("a command has connected to the broker's address")
	}
}

func TestChecksLogInToTheBrokersOfSecureDev(t *testing.T) {
	t.Parallel()
	cmd := testenv.Command(t.Context(), installed(t), "dev", "--secure", "--brokers=1", "--topic=pay", "--", "sh", "-ec", `
		zkcontroller doctor --confirm 0 --timeout 10m
		zkcontroller rehearse failover --timeout 10m
		zkcontroller topics delete pay --dry-run=rehearse --timeout 10m`)
	if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "none could be asked") {
		t.Errorf("%v\n%s", err, out)
	}
}

// The commands judge by the znode alone. The brokers of a cluster that has lost /cluster/id must still be asked.
func TestEphemeralRegistrationIsAskedOnlyWithAPresentTimestamp(t *testing.T) {
	t.Parallel()
	serve := func(timestamp int64) string {
		g := treetest.New()
		g.Broker(1, "")
		g.Controller(1000)
		z, _ := g.Get(zkpaths.BrokerPath(1))
		z.Data = fmt.Appendf(nil, `{"version":1,"host":"127.0.0.1","port":%d,"timestamp":"%d"}`, testenv.FreePort(t), timestamp)
		g.Put(z)
		g.Delete(zkpaths.ClusterID)
		return " --zookeeper " + treetest.Serve(t, g.Tree)
	}
	const doctor = "doctor --confirm 0 --ignore cluster-id-missing"
	old, present := serve(1), serve(treetest.Mtime)
	rehearsed(t, doctor+old, 0, "registered by hand, so not asked")
	expectZooKeeperExit(t, "topics create t"+old, 0, "created")
	rehearsed(t, doctor+present, 5)
	expectZooKeeperExit(t, "topics create t"+present, 4, "--partitions")
}
