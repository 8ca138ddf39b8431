package remedies

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// droppedPartitions are edits of a topic's znode that leave out partitions which the brokers serve.
var droppedPartitions = []trouble{
	{name: "an edit has dropped a partition", findings: "state-without-partition", probe: true, last: true, cause: func(s scene) {
		s.editTopic(func(t *zkpaths.Topic) { t.Partitions = t.Partitions[:1] })
	}},
	{name: "a new controller has forgotten that partition", findings: "state-without-partition", probe: true, last: true, cause: func(s scene) {
		s.editTopic(func(t *zkpaths.Topic) { t.Partitions = t.Partitions[:1] })
		s.remove(zkpaths.Controller)
	}},
	{name: "an edit has dropped the first partition", findings: "state-without-partition partition-0-missing", probe: true, last: true, cause: func(s scene) {
		s.editTopic(func(t *zkpaths.Topic) { t.Partitions = t.Partitions[1:] })
	}},
	{name: "an edit has dropped partitions and replicas", findings: "state-without-partition isr-outside-assignment", replicas: "abc,bca,cab,abc",
		probe: true, last: true, cause: func(s scene) {
			s.put(s.path(), `{"version":1,"partitions":{"0":[`+s.list("a", ",")+`],"1":[`+s.list("b", ",")+`]}}`)
		}},
}

// A partition that the controller has forgotten keeps working until its leader stops.
func TestDroppedPartitionsFailOverAfterTheRepair(t *testing.T) {
	for _, dropped := range droppedPartitions {
		for _, version := range []kafka.ProtocolVersion{oldRelease, kafka.V3_9IV0} {
			inBubble(t, dropped.name+"/"+version.String(), func(t *testing.T) {
				how := circumstances{version: version, probe: true, coverage: &coverage{ran: map[string]bool{}}}
				c := stage(t, how, role{dropped, "t1", brokerIDs})
				c.finish(c.diagnose())
				scene{c, "t1", brokerIDs}.down("c")
				c.settle()
				for _, r := range c.records {
					if err := c.produce(r.TopicPartition); err != nil {
						t.Fatalf("%s takes no write: %v", r.TopicPartition, err)
					}
				}
			})
		}
	}
}
