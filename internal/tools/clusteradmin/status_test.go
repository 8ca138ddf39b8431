package clusteradmin

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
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

// Broker 1 leads t-1, and is the only one whose file sets min.insync.replicas.
func TestHealthThroughBrokers(t *testing.T) {
	const observers = `{"version":1,"replicas":[{"count":2}],"observers":[{"count":1}]}`
	for name, tc := range map[string]struct {
		p                             Partition
		placement                     string
		leaderless, missing, underMin bool
	}{
		"healthy":               {p: Partition{Leader: 1, Replicas: idList{1, 2, 3}, ISR: idList{1, 2, 3}}},
		"lagging follower":      {p: Partition{Leader: 1, Replicas: idList{1, 2, 3}, ISR: idList{1, 2}}, missing: true},
		"unregistered leader":   {p: Partition{Leader: 4, Replicas: idList{4, 1}, ISR: idList{4, 1}}, leaderless: true},
		"unregistered follower": {p: Partition{Leader: 1, Replicas: idList{1, 2, 4}, ISR: idList{1, 2, 4}}, missing: true},
		"reassignment":          {p: Partition{Leader: 1, Replicas: idList{1, 2, 3}, Adding: idList{3}, ISR: idList{1, 2}}},
		"observer":              {p: Partition{Leader: 1, Replicas: idList{1, 2, 3}, ISR: idList{1, 2}}, placement: observers},
		"observer and too few":  {p: Partition{Leader: 1, Replicas: idList{1, 2, 3}, ISR: idList{1}}, placement: observers, missing: true, underMin: true},
		"minimum of the leader": {p: Partition{Leader: 1, Replicas: idList{1, 2, 3}, ISR: idList{1}}, missing: true, underMin: true},
	} {
		t.Run(name, func(t *testing.T) {
			tc.p.Partition = 1
			k := &fakeKafka{live: idList{1, 2, 3}, partitions: []Partition{{Leader: 2, Replicas: idList{2, 1}, ISR: idList{2, 1}}, tc.p},
				inherited: map[kafka.BrokerID]map[string]string{1: {MinISRKey: "2"}}}
			a := k.start(t)
			k.with(func() { k.configs["t"] = map[string]string{zkmeta.PlacementKey: tc.placement} })
			s, err := a.Status(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if len(s.Leaderless) > 0 != tc.leaderless || len(s.UnderReplicated) > 0 != tc.missing || s.Unhealthy() != (tc.leaderless || tc.missing) {
				t.Errorf("status: %+v", s)
			}
			topics, err := a.DescribeTopics(t.Context(), nil, true)
			if err := errors.Join(err, a.AddDetails(t.Context(), topics)); err != nil {
				t.Fatal(err)
			}
			if f := topics[0].Health(topics[0].Partitions[1]); f.Leaderless != tc.leaderless || f.UnderReplicated() != tc.missing {
				t.Errorf("with details: %+v", f)
			}
			err = a.AddMinISR(t.Context(), topics)
			if f := topics[0].Health(topics[0].Partitions[1]); err != nil || f.UnderMinISR() != tc.underMin {
				t.Errorf("with the minimum ISR: %+v, %v", f, err)
			}
		})
	}
}
