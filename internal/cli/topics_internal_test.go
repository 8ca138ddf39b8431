package cli

import (
	"strings"
	"testing"
)

func TestNoteAboutInternalTopics(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	c.want("topics create --topic __transaction_state --replica-assignment 1", 0, `\A\S+  created\n\z`)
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
		c.want("topics create __consumer_offsets __transaction_state --replica-assignment 1", 0, "created")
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
