package troubles

import (
	"os"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// TestElectLongest needs Kafka to let a follower's log be read to its end, and to reorder the replicas of an offline partition.
func TestElectLongest(t *testing.T) {
	for _, release := range []string{"3.9.1", "2.4.1"} {
		t.Run(release, func(t *testing.T) {
			c := startCluster(t, release, []string{"a", "b", "c"})
			write := func(topic string, n int) {
				client := c.client(kgo.DefaultProduceTopic(topic), kgo.UnknownTopicRetries(-1))
				defer client.Close()
				for range n {
					c.must(client.ProduceSync(c.Context(), kgo.StringRecord("a")).FirstErr())
				}
			}
			elect := func(topic string, more ...string) []string {
				return append([]string{"elect", "unclean", topic, "--yes", "--bootstrap-server", c.brokers[3].Addr()}, more...)
			}
			awaitComparison := func(topic, pattern string) {
				testenv.Eventually(c, pattern, func() bool {
					out, _ := program.Run(c.T, elect(topic, "--dry-run")...)
					return regexp.MustCompile(pattern).MatchString(out)
				})
			}
			c.create("short", "1:2:3")
			c.create("wiped", "1:2:3")
			c.create("split", "1:2:3")
			write("short", 1)
			write("wiped", 1)
			c.brokers[2].Stop()
			write("short", 2)
			write("split", 3)
			c.brokers[3].Stop()
			c.brokers[1].Stop()
			for _, folder := range c.folders(2, "wiped-0") {
				c.must(os.RemoveAll(folder))
			}

			// Broker 2 leads "split" for a while, and writes other records at the same offsets.
			c.start(2)
			c.awaitNode("/controller", `"brokerid":2`)
			testenv.Eventually(c, "the election", func() bool {
				_, code := program.Run(c.T, "elect", "unclean", "split", "--first", "--yes", "--bootstrap-server", c.brokers[2].Addr())
				return code == 0
			})
			write("split", 1)
			c.brokers[2].Stop()
			c.edit("/brokers/topics/split/partitions/0/state", `"leader":-?\d+`, `"leader":-1`)
			c.edit("/brokers/topics/split/partitions/0/state", `"isr":\[2\]`, `"isr":[1]`)
			c.start(3)
			c.start(2)

			awaitComparison("split", "end offset 1 on broker 2 and 3 on broker 3: the logs diverge")
			c.want(4, "the logs diverge", elect("split")...)
			awaitComparison("short", "broker 3 would lead; end offset 1 on broker 2 and 3 on broker 3")
			awaitComparison("wiped", "broker 3 would lead; end offset 0 on broker 2 and 1 on broker 3")
			for _, topic := range []string{"short", "wiped"} {
				c.want(0, topic+"-0 elected", elect(topic)...)
				c.awaitState(topic, `"leader":3.*"isr":\[(3,2|2,3)\]`)
				c.awaitNode("/brokers/topics/"+topic, `"0":\[1,2,3\]`)
			}
			c.start(1)
			c.awaitState("short", `"isr":\[\d,\d,\d\]`)
		})
	}
}
