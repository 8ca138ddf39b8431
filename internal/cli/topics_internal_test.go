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
		"topics delete":                        "will be lost",
		"topics alter --partitions 3":          "wrong ones",
		"topics alter --config retention.ms=1": "wrong setting",
	} {
		c.want(line+" --dry-run --topic __transaction_state", 0, "^note: __transaction_state .*internal topics:\n.*"+harm)
		if out := c.want(line+" --dry-run --topic pay", 0, ""); strings.Contains(out, "internal") {
			t.Errorf("%s: %s", line, out)
		}
	}
}
