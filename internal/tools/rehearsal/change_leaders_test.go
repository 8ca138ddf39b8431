package rehearsal

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestUncleanElectionOfTheShorterLog(t *testing.T) {
	r := run(t, given(without("/brokers/ids/11"), without("/controller"), state(pay0, -1, 11)), Elect{Partitions: []kafka.TopicPartition{pay0}, Unclean: true}, asked(func(c *brokermeta.Cluster) {
		c.Broker(12).Leaderless.Ends = map[kafka.TopicPartition]int64{pay0: 200}
		c.Broker(13).Leaderless.Ends = map[kafka.TopicPartition]int64{pay0: 300}
	}))
	found(t, r, "warning shorter-log-wins pay-0: 200 on broker 12 and 300 on broker 13", "warning unclean-election pay-0")
}
