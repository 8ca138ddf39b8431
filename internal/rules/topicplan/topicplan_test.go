package topicplan_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// newPlanner returns a planner for brokers 1 to 3 and the dedicated controller 1000.
func newPlanner(topics ...string) *topicplan.Planner {
	slices.Sort(topics)
	return &topicplan.Planner{Brokers: []kafka.Broker{{ID: 1}, {ID: 2}, {ID: 3}}, Dedicated: new(kafka.BrokerID(1000)),
		DefaultPartitions: 2, DefaultReplication: 1, Rand: func(int) int { return 0 },
		Seek: func(name string) string {
			if i, _ := slices.BinarySearch(topics, name); i < len(topics) {
				return topics[i]
			}
			return ""
		}}
}

// row holds the KEY=VALUE words of one line of a request.
type row struct {
	*testing.T
	words map[string]string
}

// number parses s; "" is -1, which asks for the default.
func (r row) number(s string) int32 {
	if s == "" {
		return -1
	}
	n, err := strconv.ParseInt(s, 10, 32)
	if err != nil {
		r.Fatal(err)
	}
	return int32(n)
}

// lists parses replica lists such as 1:2,2:3.
func (r row) lists(key string) (lists [][]kafka.BrokerID) {
	if r.words[key] == "" {
		return nil
	}
	for list := range strings.SplitSeq(r.words[key], ",") {
		var ids []kafka.BrokerID
		for id := range strings.FieldsSeq(strings.ReplaceAll(list, ":", " ")) {
			ids = append(ids, kafka.BrokerID(r.number(id)))
		}
		lists = append(lists, ids)
	}
	return lists
}

func (r row) create(p *topicplan.Planner) ([]zkpaths.PartitionAssignment, error) {
	t := events.NewTopic{Name: r.words["name"], Partitions: r.number(r.words["partitions"]), ReplicationFactor: int16(r.number(r.words["factor"]))}
	if key, value, ok := strings.Cut(r.words["config"], "="); ok {
		t.Configs = map[string]string{key: value}
	}
	if _, ok := r.words["assign"]; ok {
		t.Assignment = map[int32][]kafka.BrokerID{}
	}
	for i, ids := range r.lists("assign") {
		t.Assignment[int32(i)+max(0, r.number(r.words["from"]))] = ids
	}
	return p.Topic(t)
}

func (r row) grow(p *topicplan.Planner) ([]zkpaths.PartitionAssignment, error) {
	var existing []zkpaths.PartitionAssignment
	for i, ids := range r.lists("has") {
		existing = append(existing, zkpaths.PartitionAssignment{Partition: int32(i) + max(0, r.number(r.words["from"])),
			ReplicaAssignment: kafka.ReplicaAssignment{Replicas: ids, Adding: slices.Concat(r.lists("adding")...)}})
	}
	if gap := r.number(r.words["without"]); gap >= 0 {
		existing = slices.Delete(existing, int(gap), int(gap)+1)
	}
	return p.MorePartitions(events.MorePartitions{Topic: "t", Count: r.number(r.words["count"]), Assignment: r.lists("assign")}, existing)
}

// TestCases runs the case files. A directive is one request, with one row per line.
func TestCases(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			topics, _ := d.Arg("topics")
			p := newPlanner(topics.Vals...)
			p.TieredStorage, p.AllowUnknown = d.HasArg("tiered"), d.HasArg("allow-unknown")
			var out []string
			for line := range strings.Lines(d.Input) {
				r := row{t, map[string]string{}}
				for word := range strings.FieldsSeq(line) {
					key, value, _ := strings.Cut(word, "=")
					r.words[key] = value
				}
				switch d.Cmd {
				case "create":
					out = append(out, show(r.create(p)))
				case "grow":
					out = append(out, show(r.grow(p)))
				default:
					d.Fatalf(t, "unknown directive %q", d.Cmd)
				}
			}
			return strings.Join(out, "\n")
		})
	})
}

func show(partitions []zkpaths.PartitionAssignment, err error) string {
	if err != nil {
		return fmt.Sprintf("%s: %v", apierror.RowOf(err).Error, err)
	}
	if len(partitions) > 10 {
		return fmt.Sprintf("%d partitions", len(partitions))
	}
	var words []string
	for _, p := range partitions {
		words = append(words, fmt.Sprintf("%d=%v", p.Partition, p.Replicas))
	}
	return strings.Join(words, " ")
}

func TestCollisionCheckDoesNotVisitAllTopicsOrSpellings(t *testing.T) {
	const separators = 16
	prefix := strings.Repeat("a.", separators)
	var topics []string
	for i := range 1000 {
		topics = append(topics, prefix+strconv.Itoa(i))
	}
	p := newPlanner(topics...)
	seek, seeks := p.Seek, 0
	p.Seek = func(name string) string { seeks++; return seek(name) }
	if _, err := p.Topic(events.NewTopic{Name: prefix + "new", Partitions: 1, ReplicationFactor: 1}); err != nil || seeks > 2*separators+1 {
		t.Errorf("%d seeks, error %v", seeks, err)
	}
}

func TestUnknownDefaultsWithoutBrokersBlameTheBrokers(t *testing.T) {
	p := newPlanner()
	p.Brokers, p.DefaultPartitions, p.DefaultReplication = nil, 0, 0
	_, err := p.Topic(events.NewTopic{Name: "t", Partitions: -1, ReplicationFactor: -1})
	if err == nil || !strings.Contains(err.Error(), "start the brokers") {
		t.Errorf("the error is %v", err)
	}
}
