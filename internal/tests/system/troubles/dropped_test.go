package troubles

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Somebody overwrites the znode of a topic that has four partitions with an assignment of two.
func TestDroppedPartitionsArePutBack(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "a", "a"})
	c.flags = []string{"--probe", "--ignore", "leaders-unbalanced"}
	c.create("t", "1:2:3,2:3:1,3:1:2,1:3:2")
	p := c.produce("t")
	c.edit("/brokers/topics/t", `^.*$`, `{"version":1,"partitions":{"0":[1],"1":[2]}}`)

	c.follow(c.diagnose("state-without-partition", "topic-id-lost", "views-differ", "isr-outside-assignment")[0], "put the partitions back before the next controller")
	c.follow(c.diagnose("topic-id-lost", "views-differ", "isr-outside-assignment", "mixed-replication-factor")[0], "restore it")
	// The step for views-differ leaves the work to the next one.
	c.follow(c.diagnose("views-differ", "isr-outside-assignment", "mixed-replication-factor")[1], "overwritten by mistake")
	c.wantHealthy()

	// A partition that the controller has forgotten keeps working until its leader stops.
	stopped, _ := c.bystander(3, 1)
	c.brokers[stopped].Stop()
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordDeliveryTimeout(testenv.Patience))
	defer client.Close()
	for partition := range int32(4) {
		c.must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: partition}).FirstErr())
	}
	p.check()
}
