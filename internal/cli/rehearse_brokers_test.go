package cli

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestRehearseAsksTheBrokers(t *testing.T) {
	t.Parallel()
	c := zktest.StartCluster(t, zktest.Release("3.9"), zktest.BrokerIDs(11, 12), zktest.Topic("log", 1, 2), longSessions, noRebalance)
	live, bootstrap := " --timeout 10m --zookeeper "+c.ZooKeeper.Connect(), " --bootstrap-server "+c.BootstrapServers()
	rehearsed(t, "rehearse stop 12 --probe=false"+live, 0, "safe, if min.insync.replicas is 1", "not checked: the brokers' static settings")
	for _, ask := range []string{"", " --probe", bootstrap, " --probe=false" + bootstrap} {
		rehearsed(t, "rehearse stop 12"+live+ask, 0, "safe: ", "min.insync.replicas=1 (brokers 11 and 12)")
	}
	rehearsed(t, "rehearse stop 12 --probe --snapshot g.jsonl", 2, "--probe needs a live cluster")

	if err := c.FailLogDir(t.Context(), 12, kafka.TopicPartition{Topic: "log"}); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the brokers report the offline replica", func() bool {
		var out strings.Builder
		_ = run(t.Context(), strings.Fields("topics delete --topic log --dry-run=rehearse"+live+bootstrap), &out) // the output says it all
		return strings.Contains(out.String(), "broker 12 has a failed log directory")
	})
	rehearsed(t, "topics delete --topic log --dry-run=rehearse"+live, 1, "broker 12 has a failed log directory")
	rehearsed(t, "rehearse delete --topic log --probe=false"+live, 0, "destructive: ", "not checked: ")
}
