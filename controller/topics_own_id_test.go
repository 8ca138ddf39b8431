package controller_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// Brokers assign replicas to every node in their metadata, but a controller that is not a broker hosts none
// (spec/control-plane.md §3.5).
func TestVisibleControllerIsReplacedInNewAssignments(t *testing.T) {
	const assignment = `{"version":1,"partitions":{"0":[1],"1":[100,1,2]}}`
	path := zkpaths.TopicPath("new")
	for name, assign := range map[string]func(*scripted){
		"new topic": func(s *scripted) { s.create(path, []byte(assignment)) },
		"new partition": func(s *scripted) {
			s.createTopic("new", 1)
			s.ZK.Write(s.Admin, zkserver.Op{Kind: zkserver.OpSet, Path: path, Data: []byte(assignment), Version: zkserver.AnyVersion})
		},
		"before a failover": func(s *scripted) {
			s.replaceController()
			s.create(path, []byte(assignment))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScripted(t)
			s.Options.Self = &kafka.Broker{ID: 100}
			s.failOver()
			assign(s)
			s.must(s.Stabilize())

			data, _, _ := s.ZK.Tree.GetData(zkserver.Who{}, path)
			topic, err := zkpaths.DecodeTopic("new", data)
			s.must(err)
			if got := topic.Partitions[1].Replicas; !slices.Equal(got, []kafka.BrokerID{3, 1, 2}) {
				t.Errorf("the znode has the replicas %v, want [3 1 2]", got)
			}
			s.wantState("after the correction", kafka.TopicPartition{Topic: "new", Partition: 1}, 3, 1, 2, 3)
		})
	}
}
