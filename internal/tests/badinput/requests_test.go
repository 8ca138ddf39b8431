package badinput

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// TestMillionsOfPartitions: a number alone costs neither memory nor time.
func TestMillionsOfPartitions(t *testing.T) {
	a := start(t, kafka.V3_9IV0, false)
	var topics []events.NewTopic
	for i, n := range []int32{math.MaxInt32, 1_000_000, 150_000} {
		topics = append(topics, events.NewTopic{Name: fmt.Sprint("v", i), Partitions: n, ReplicationFactor: 1})
	}
	for i := range 2000 { // each on its own would do
		topics = append(topics, events.NewTopic{Name: fmt.Sprint("w", i), Partitions: 85_000, ReplicationFactor: 1})
	}
	topics = append(topics, events.NewTopic{Name: "small", Partitions: 3, ReplicationFactor: 2})
	answered := false
	a.w.Active().Put(events.CreateTopics{Topics: topics, ValidateOnly: true, Reply: func(rows []events.NewTopicResult) {
		answered = true
		for i, r := range rows {
			want := kafka.InvalidPartitions
			if i == 3 || i == 4 || i == len(rows)-1 {
				want = kafka.NoError
			}
			if r.Error != want {
				t.Errorf("%s with %d partitions: %s %s", topics[i].Name, topics[i].Partitions, r.Error, r.Message)
			}
		}
	}})
	a.pass("topics that are too large")
	if !answered {
		t.Error("no answer")
	}
	answered = false
	a.w.Active().Put(events.CreatePartitions{Topics: []events.MorePartitions{{Topic: "h0", Count: math.MaxInt32}, {Topic: "h1", Count: 3}}, Reply: func(rows []events.MorePartitionsResult) {
		answered = true
		if rows[0].Error != kafka.InvalidPartitions || rows[1].Error != kafka.NoError {
			t.Errorf("2147483647 partitions: %s; 3: %s %s", rows[0].Error, rows[1].Error, rows[1].Message)
		}
	}})
	a.pass("partitions that are too many")
	if !answered {
		t.Error("no answer")
	}
}

func TestCollidingNamesInOneRequest(t *testing.T) {
	a := start(t, kafka.V3_9IV0, false)
	var got []kafka.ErrorCode
	a.w.Active().Put(events.CreateTopics{
		Topics: []events.NewTopic{{Name: "net.in", Partitions: 1, ReplicationFactor: 1}, {Name: "net_in", Partitions: 1, ReplicationFactor: 1}},
		Reply:  func(rows []events.NewTopicResult) { got = []kafka.ErrorCode{rows[0].Error, rows[1].Error} }})
	a.pass("two names that collide")
	if want := []kafka.ErrorCode{kafka.NoError, kafka.InvalidTopicException}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// A broker that still has an earlier topic's replicas refuses the new ones by id or
// by epoch. The same code for an epoch that is merely repeated is no news.
func TestRefusedPartitionsAreReported(t *testing.T) {
	for _, c := range []struct {
		code  kafka.ErrorCode
		isNew bool
		lines int
	}{{kafka.InconsistentTopicID, false, 1}, {kafka.StaleControllerEpoch, true, 1}, {kafka.StaleControllerEpoch, false, 0}} {
		a := start(t, kafka.V3_9IV0, false)
		p := &control.PartitionState{TopicPartition: kafka.TopicPartition{Topic: "h0"}, IsNew: c.isNew}
		a.w.Active().Put(events.LeaderAndISRResponse{Broker: 2, Request: &control.LeaderAndISRRequest{Partitions: []*control.PartitionState{p}},
			Errors: map[kafka.TopicPartition]kafka.ErrorCode{p.TopicPartition: c.code}})
		a.pass("a refusal")
		if n := a.lines("an earlier topic"); n != c.lines {
			t.Errorf("%+v: reported %d times", c, n)
		}
	}
}
