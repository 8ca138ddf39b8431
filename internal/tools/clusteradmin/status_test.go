package clusteradmin

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// What status counts, from a handful of topics.
func TestStatusCounts(t *testing.T) {
	s := &Status{Brokers: []StatusBroker{{ID: 1}, {ID: 2}}}
	part := func(n int32, leader kafka.BrokerID, replicas, isr []kafka.BrokerID) Partition {
		return Partition{Partition: n, Leader: leader, Replicas: replicas, ISR: isr}
	}
	one, both := []kafka.BrokerID{1}, []kafka.BrokerID{1, 2}
	s.add(Topic{Name: "t", Partitions: []Partition{part(0, 1, both, both), part(1, 1, both, one), part(2, -1, both, one), part(3, 2, both, both)}})
	s.add(Topic{Name: "going", Deleting: true, Partitions: []Partition{part(0, -1, both, nil)}})
	s.add(Topic{Name: "moving", Partitions: []Partition{{Partition: 0, Leader: 1, Replicas: both, Adding: []kafka.BrokerID{2}, ISR: one}}})
	s.add(Topic{Name: "bad", Error: "/brokers/topics/bad: broken (repair it)"})
	got := map[string]any{"topics": s.Topics, "partitions": s.Partitions, "leaderless": s.Leaderless, "under": s.UnderReplicated,
		"not preferred": s.NotPreferred, "problems": s.Problems, "leads": s.Brokers[0].Leads, "replicas": s.Brokers[1].Replicas}
	want := map[string]any{"topics": 4, "partitions": 6, "leaderless": []string{"t-2"}, "under": []string{"t-1"},
		"not preferred": 1, "problems": []string{"/brokers/topics/bad: broken (repair it)"}, "leads": 3, "replicas": 6}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	if !s.Unhealthy() {
		t.Error("that is not well")
	}
	if _, err := json.Marshal(s); err != nil {
		t.Error(err)
	}
}
