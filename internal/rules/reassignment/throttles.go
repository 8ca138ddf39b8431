package reassignment

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The keys of a topic that list its throttled replicas.
const (
	LeaderReplicasKey   = "leader.replication.throttled.replicas"
	FollowerReplicasKey = "follower.replication.throttled.replicas"
)

// ThrottledReplicas has the entries that a plan adds to those lists, by topic and key.
type ThrottledReplicas map[string]map[string][]string

// Add throttles the original replicas of a partition as leaders, and its new ones as followers.
func (t ThrottledReplicas) Add(tp kafka.TopicPartition, original, target []kafka.BrokerID) {
	if t[tp.Topic] == nil {
		t[tp.Topic] = map[string][]string{}
	}
	add := func(key string, replicas []kafka.BrokerID) {
		for _, id := range replicas {
			t[tp.Topic][key] = append(t[tp.Topic][key], fmt.Sprintf("%d:%d", tp.Partition, id))
		}
	}
	add(LeaderReplicasKey, original)
	add(FollowerReplicasKey, kafka.Without(target, original))
}

// JoinThrottled adds entries to a stored list, whose replicas may belong to other reassignments.
func JoinThrottled(stored string, entries []string) string {
	have := strings.Fields(strings.ReplaceAll(stored, ",", " "))
	if slices.Contains(have, "*") {
		return stored
	}
	return strings.Join(slicesx.Distinct(append(have, entries...)), ",")
}

// SplitThePlan is the remedy for an error of CheckLength. "*" is no way out: it counts all
// traffic of the topic against the rate, which can stall the reassignment.
const SplitThePlan = `split the plan with "reassign generate --batch N --out-dir DIR", and execute that folder with --wait`

// CheckLength returns an error if a list would grow too long for a string in Kafka's protocol. Brokers
// could then no longer describe the topic's settings. stored has the present settings, by topic.
func (t ThrottledReplicas) CheckLength(stored map[string]map[string]string) error {
	var topics []string
	for topic, lists := range t {
		for key, entries := range lists {
			before := stored[topic][key]
			if len(JoinThrottled(before, entries)) > max(len(before), math.MaxInt16) {
				topics = append(topics, topic)
				break
			}
		}
	}
	if topics == nil {
		return nil
	}
	slices.Sort(topics)
	return fmt.Errorf("the list of throttled replicas of %s would exceed the %d bytes that Kafka's protocol can carry", humanize.List(topics), math.MaxInt16)
}
