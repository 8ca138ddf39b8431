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

// Kafka refuses a topic for which too few brokers are up, but a visible controller makes up the number.
func TestReplicaOfTheControllerGoesToAStoppedBroker(t *testing.T) {
	const dropped = "has fewer replicas"
	for name, c := range map[string]struct {
		before         func(*scripted)
		assigned, want []kafka.BrokerID
	}{
		"one is down":     {func(s *scripted) { s.killInTurn(3) }, []kafka.BrokerID{100, 1, 2}, []kafka.BrokerID{3, 1, 2}},
		"a live one wins": {func(s *scripted) { s.killInTurn(3) }, []kafka.BrokerID{1, 100}, []kafka.BrokerID{1, 2}},
		"one is shutting down": {func(s *scripted) { s.Active().Controller().State().SetShuttingDown(3) },
			[]kafka.BrokerID{1, 100, 2}, []kafka.BrokerID{1, 3, 2}},
		"the last to stop wins": {func(s *scripted) { s.killInTurn(2, 3); s.startInTurn(2); s.killInTurn(2) },
			[]kafka.BrokerID{1, 100}, []kafka.BrokerID{1, 2}},
		"it has a replica already": {func(s *scripted) { s.killInTurn(2, 3) }, []kafka.BrokerID{1, 3, 100}, []kafka.BrokerID{1, 3, 2}},
		"it is back":               {func(s *scripted) { s.killInTurn(3); s.startInTurn(3) }, []kafka.BrokerID{1, 2, 3, 100}, []kafka.BrokerID{1, 2, 3}},
		"it stopped in an earlier term": {func(s *scripted) { s.createTopic("old", 1, 3); s.killInTurn(3); s.failOver() },
			[]kafka.BrokerID{100, 1, 2}, []kafka.BrokerID{3, 1, 2}},
		"the one with most replicas wins": {func(s *scripted) { s.createTopic("a", 1, 7, 8); s.createTopic("b", 1, 8) },
			[]kafka.BrokerID{1, 2, 3, 100}, []kafka.BrokerID{1, 2, 3, 8}},
		"only a partition that never started names it": {func(s *scripted) { s.createTopic("typo", 7) },
			[]kafka.BrokerID{1, 2, 3, 100}, []kafka.BrokerID{1, 2, 3}},
		"only a reassignment names it": {func(s *scripted) { s.reassignGone(1, 2, 7) },
			[]kafka.BrokerID{1, 2, 3, 100}, []kafka.BrokerID{1, 2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScripted(t)
			s.Options.Self = &kafka.Broker{ID: 100}
			s.failOver()
			c.before(s)
			s.createTopic("new", c.assigned...)
			s.must(s.Stabilize())

			data, _, _ := s.ZK.Tree.GetData(zkserver.Who{}, zkpaths.TopicPath("new"))
			topic, err := zkpaths.DecodeTopic("new", data)
			s.must(err)
			if got := topic.Partitions[0].Replicas; !slices.Equal(got, c.want) {
				t.Errorf("the znode has the replicas %v, want %v", got, c.want)
			}
			if got, want := s.logged(dropped), len(c.want) < len(c.assigned); got != want {
				t.Errorf("the log warns of a dropped replica: %t, want %t", got, want)
			}
		})
	}
}
