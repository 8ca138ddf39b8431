package cli

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestNoteAboutInternalTopics(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	c.want("topics create --topic __transaction_state --replica-assignment 1 --force", 0, `\A\S+  created\n\z`)
	for line, harm := range map[string]string{
		"topics delete --force":                 "would be lost",
		"topics alter --partitions 3 --force":   "wrong ones",
		"topics alter --config segment.ms=9000": "wrong setting",
	} {
		c.want(line+" --dry-run --topic __transaction_state", 0, "^note: __transaction_state .*internal topics:\n.*"+harm)
		if out := c.want(line+" --dry-run --topic pay", 0, ""); strings.Contains(out, "internal") {
			t.Errorf("%s: %s", line, out)
		}
	}
}

func TestInternalTopicsNeedForce(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.want("topics create __consumer_offsets __transaction_state --replica-assignment 1 --force", 0, "created")
		c.settle("topics describe", `(?s)__consumer_offsets +0 +1 .*__transaction_state +0 +1 `)
		c.want("topics alter __consumer_offsets --set cleanup.policy=compact", 0, "altered")
		c.settle("topics describe __consumer_offsets", "cleanup.policy=compact")
		before := c.tree()
		for _, line := range []string{"delete pay __consumer_offsets", "delete __transaction_state --yes", "alter pay __consumer_offsets --partitions 60",
			"alter pay __consumer_offsets --unset cleanup.policy", "alter __consumer_offsets --set cleanup.policy=delete --dry-run",
			"alter __transaction_state --set retention.ms=1", // it has the brokers' policy
		} {
			c.want("topics "+line, 4, "internal topics: .*nothing was changed.*--force")
		}
		if c.tree() != before {
			t.Fatal("the cluster has changed")
		}
		c.want("topics alter __consumer_offsets --set segment.ms=9000000 --set retention.ms=1", 0, "altered")
		c.want("topics alter __consumer_offsets --unset cleanup.policy --force", 0, "altered")
		c.want("topics alter __consumer_offsets --partitions 2 --force", 0, "altered")
		c.want("topics delete __transaction_state --force", 0, "marked for deletion")
	})
}

func TestCreatingAnInternalTopic(t *testing.T) {
	for _, way := range []string{"--zookeeper", "--bootstrap-server"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			const compact = " --set cleanup.policy=compact"
			c := startThroughZooKeeper(t, zktest.Release("3.9"), zktest.Set("num.partitions", "3"),
				zktest.Set("offsets.topic.num.partitions", "4"), zktest.Set("transaction.state.log.num.partitions", "3"))
			c.way = way
			before := c.tree()
			for args, why := range map[string]string{
				"orders __consumer_offsets --partitions 2":                               "--partitions 4 --set cleanup.policy=compact",
				"__consumer_offsets --partitions 4 --dry-run":                            "retention deletes",
				"__transaction_state --partitions 3 --set cleanup.policy=compact,delete": "retention deletes",
				"__consumer_offsets --partitions 50" + compact:                           "offsets.topic.num.partitions=4",
				"__consumer_offsets --replica-assignment 1,2,3" + compact:                "offsets.topic.num.partitions=4",
				"__consumer_offsets --if-not-exists" + compact:                           "offsets.topic.num.partitions=4",
				"__consumer_offsets __transaction_state --partitions 4" + compact:        "transaction.state.log.num.partitions=3",
			} {
				c.want("topics create "+args, 4, "internal topics: .*"+why+".*nothing was changed.*--force")
			}
			if c.tree() != before {
				t.Fatal("the cluster has changed")
			}
			c.want("topics create __consumer_offsets --replica-assignment 1,2,3,1"+compact, 0, "created")
			c.want("topics create __transaction_state"+compact, 0, "created")
			c.settle("topics describe", `(?s)__consumer_offsets +3 +1 .*__transaction_state +2 +\d `)
			c.want("topics create orders __consumer_offsets --if-not-exists", 0, `orders +created\n__consumer_offsets +unchanged`)
		})
	}
}

// Metadata lists a registered "run" as a broker, and it reports Kafka's default of 50 partitions.
func TestCreatingAnInternalTopicUnderRun(t *testing.T) {
	t.Parallel()
	c := startThroughZooKeeper(t, zktest.Release("3.9"), zktest.Set("offsets.topic.num.partitions", "4"))
	run := exec.Command(installed(t), "run", "--take-over", "--register", "--zookeeper", c.ZooKeeper.Connect(), "--broker-id", "1000", "--listener", "PLAINTEXT://127.0.0.1:0")
	c.way = "--bootstrap-server"
	testenv.Start(t, "run", run).Await("its row in the metadata", func() bool {
		out, _, _ := c.call("status")
		return strings.Contains(out, "\n1000 ")
	})
	c.want("topics create __consumer_offsets --partitions 4 --set cleanup.policy=compact", 0, "created")
}
