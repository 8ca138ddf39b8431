package remedies

import (
	"strings"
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
	{name: "all brokers have forgotten that partition", findings: "state-without-partition", facts: "had partition 1", probe: true, last: true,
		cause: scene.dropAndRestart},
	{name: "an edit has dropped the first partition", findings: "state-without-partition partition-0-missing", probe: true, last: true, cause: func(s scene) {
		s.editTopic(func(t *zkpaths.Topic) { t.Partitions = t.Partitions[1:] })
	}},
	{name: "an edit has dropped partitions and replicas", findings: "state-without-partition isr-outside-assignment", replicas: "abc,bca,cab,abc",
		probe: true, last: true, cause: func(s scene) {
			s.put(s.path(), `{"version":1,"partitions":{"0":[`+s.list("a", ",")+`],"1":[`+s.list("b", ",")+`]}}`)
		}},
}

// dropAndRestart leaves only the state znode and the folders of partition 1.
func (s scene) dropAndRestart() {
	s.editTopic(func(t *zkpaths.Topic) { t.Partitions = t.Partitions[:1] })
	s.remove(zkpaths.Controller)
	s.settle()
	for _, id := range s.live() {
		s.restart(id)
		s.settle()
	}
}

// The leader of t1-1 would come back empty, and its follower would truncate the last copy.
func TestForgottenPartitionIsNotPutBackOnAnEmptyDisk(t *testing.T) {
	onScene(t, kafka.V3_9IV0, "ab,ca", func(s scene) {
		s.dropAndRestart()
		s.says("doctor", 0, `topic t1 had partition 1.* zk set /brokers/topics/t1 `)
		s.kill(s.id('c'))
		s.wipe(s.id('c'))
		s.start(s.id('c'))
		s.settle()
		if text := s.says("doctor --all", 0, `had partition 1: Keep the node.* ISR of t1-1 .* ERASE`); strings.Contains(text, "zk set") {
			t.Error(text)
		}
	})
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
