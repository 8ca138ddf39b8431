package clusteradmin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Status is a snapshot of a cluster. With --bootstrap-server, fields that only ZooKeeper has
// are null, and broker epochs are -1.
type Status struct {
	Controller      *statusController `json:"controller"` // null if there is none
	Epoch           *int32            `json:"controller_epoch"`
	Brokers         []StatusBroker    `json:"brokers"`
	DownBrokers     []downBroker      `json:"down_brokers,omitempty"`
	Topics          int               `json:"topics"`
	Partitions      int               `json:"partitions"`
	Leaderless      []string          `json:"leaderless"`
	UnderReplicated []string          `json:"under_replicated"`
	OfflineReplicas []string          `json:"offline_replicas,omitempty"` // partitions that have one on a live broker; only brokers know them
	NotPreferred    int               `json:"not_led_by_preferred"`
	Reassignments   []Move            `json:"reassignments"`
	Deletions       []string          `json:"deletions"`
	Elections       []string          `json:"elections"`
	Notifications   map[string]int    `json:"notifications"`
	Migration       *statusMigration  `json:"migration"`
	Problems        []string          `json:"problems"`
	Unserved        []string          `json:"unserved,omitempty"`       // requests that cannot proceed or are misplaced; they do not count as problems
	NotAuthorized   []string          `json:"not_authorized,omitempty"` // what ACLs keep out of the other fields
}

type statusController struct {
	ID    kafka.BrokerID `json:"id"`
	Since time.Time      `json:"since,omitzero"`
}

// StatusBroker is one live broker. Its epoch is -1 if that is unknown.
type StatusBroker struct {
	ID        kafka.BrokerID `json:"id"`
	Epoch     int64          `json:"epoch"`
	Rack      string         `json:"rack,omitempty"`
	Endpoints []string       `json:"endpoints"`
	Leads     int            `json:"leads"`
	Replicas  int            `json:"replicas"`
}

// downBroker is a broker that has replicas but is not registered.
type downBroker struct {
	ID       kafka.BrokerID `json:"id"`
	Replicas int            `json:"replicas"`
}

// addDownBrokers lists the brokers that have replicas of the topics and are known not to be registered.
func (s *Status) addDownBrokers(topics []Topic) {
	replicas := map[kafka.BrokerID]int{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				if t.down != nil && t.down(id) {
					replicas[id]++
				}
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(replicas)) {
		s.DownBrokers = append(s.DownBrokers, downBroker{id, replicas[id]})
	}
}

func newStatus() *Status {
	return &Status{Brokers: []StatusBroker{}, Leaderless: []string{}, UnderReplicated: []string{}, Problems: []string{}}
}

// checkRegistered returns an error unless the broker is live or negative.
func checkRegistered(ctx context.Context, admin Reader, broker kafka.BrokerID) error {
	if broker < 0 {
		return nil
	}
	live, err := LiveBrokers(ctx, admin)
	if _, ok := live[broker]; !ok {
		return cmp.Or(err, fmt.Errorf("broker %d is not registered", broker))
	}
	return nil
}

// add counts one topic.
func (s *Status) add(t Topic) {
	s.Topics++
	if t.Error != "" {
		s.Problems = append(s.Problems, t.Error)
	}
	broker := func(id kafka.BrokerID) *StatusBroker {
		if i := slices.IndexFunc(s.Brokers, func(b StatusBroker) bool { return b.ID == id }); i >= 0 {
			return &s.Brokers[i]
		}
		return &StatusBroker{} // not registered: counted nowhere
	}
	for _, p := range t.Partitions {
		s.Partitions++
		name := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}.String()
		for _, id := range p.Replicas {
			broker(id).Replicas++
		}
		broker(p.Leader).Leads++
		if slices.ContainsFunc(s.Brokers, func(b StatusBroker) bool { return slices.Contains(p.Offline, b.ID) }) {
			s.OfflineReplicas = append(s.OfflineReplicas, name)
		}
		switch facts := t.Health(p); {
		case p.Error != "":
			s.Problems = append(s.Problems, p.Error)
		case t.Deleting:
		case facts.Leaderless:
			s.Leaderless = append(s.Leaderless, name)
		default:
			if facts.UnderReplicated() {
				s.UnderReplicated = append(s.UnderReplicated, name)
			}
			if len(p.Replicas) > 0 && p.Leader != p.Replicas[0] {
				s.NotPreferred++
			}
		}
	}
}

// setReassignments lists the reassignments, and reports those that no controller could carry out as they are stored.
func (s *Status) setReassignments(moves []Move) {
	s.Reassignments = append([]Move{}, moves...)
	for _, m := range moves {
		if why := health.Contradiction(kafka.ReplicaAssignment{Replicas: m.Replicas, Adding: m.Adding, Removing: m.Removing}); why != "" {
			s.Problems = append(s.Problems, fmt.Sprintf("the reassignment of %s contradicts itself: %s; run doctor before the next controller election", m.Partition, why))
		}
	}
}

// Unhealthy reports whether the cluster needs attention. Pending operations do not count.
func (s *Status) Unhealthy() bool {
	return s.Controller == nil || len(s.Leaderless) > 0 || len(s.UnderReplicated) > 0 || len(s.Problems) > 0
}
