package cli

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestMovesKeepAReplicaThatAnswers(t *testing.T) {
	const refusal = `pay-0: it could delete the last live in-sync replica: of those that stay, \[4\], none\s+answers`
	for _, way := range []string{"--zookeeper", "--bootstrap-server"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			c := startThroughZooKeeper(t, zktest.Release("3.9"))
			if _, err := c.AddBroker(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
			c.want("topics create pay --replica-assignment 4", 0, "created")
			c.want("topics create two --replica-assignment 4:2", 0, "created")
			c.settle("topics describe", `pay +0 +4 (?s:.*)two +0 +4 `)
			c.fault("pause", 3)
			c.way, c.stdin = "--bootstrap-server", movePay("2,3")
			c.want(executeStdin, 0, "started")
			c.settle("topics describe", `pay +0 +4 +\d+ +2,3,4 +(4,2|2,4) `)
			c.fault("crash", 4)

			c.way = way
			before := c.tree()
			c.want("reassign cancel --all", 4, refusal)
			c.stdin = movePay("1,3")
			c.want(executeStdin+" --additional", 4, refusal)
			c.stdin = `{"partitions":[{"topic":"two","partition":0,"replicas":[4]}]}`
			c.want(executeStdin+" --additional", 4, "two-0: it could delete the last live")
			if c.tree() != before {
				t.Fatal("the cluster has changed")
			}
			c.stdin = `{"partitions":[{"topic":"two","partition":0,"replicas":[2]}]}`
			c.want(executeStdin+" --additional", 0, "started")
		})
	}
}

// The silence of all brokers refuses nothing, since the fault may be between this host and them.
func TestPlanSaysThatNoBrokerAnswers(t *testing.T) {
	t.Parallel()
	const note = "not checked: whether the in-sync replicas that stay are alive"
	c := startThroughZooKeeper(t, zktest.Release("3.9"), zktest.Set("zookeeper.session.timeout.ms", "600000"))
	c.want("topics create pay --replica-assignment 1:2", 0, "created")
	c.settle("topics describe", `pay +0 +1 `)
	c.stdin = movePay("1")
	if stdout, stderr, code := c.call(executeStdin + " --dry-run"); code != 0 || strings.Contains(stdout+stderr, "not checked") {
		t.Fatalf("while the brokers answer: exit code %d\n%s%s", code, stdout, stderr)
	}
	for _, id := range []kafka.BrokerID{1, 2, 3} {
		c.fault("crash", id)
	}
	c.want(executeStdin+" --dry-run", 0, note)
	c.want(executeStdin+" --dry-run=rehearse", 5, "not checked: the brokers")
	c.want(executeStdin, 0, note)
}
