package report

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestPartitionsAreGroupedByTopic(t *testing.T) {
	of := func(topic string, n int32) (all []kafka.TopicPartition) {
		for i := range n {
			all = append(all, kafka.TopicPartition{Topic: topic, Partition: 10 - i%10 + i/10*10})
		}
		return all
	}
	for want, tps := range map[string][]kafka.TopicPartition{
		"":                        nil,
		"a-9, a-10":               slices.Concat(of("a", 2), of("a", 1)),
		"a-{7,8,9,10}":            of("a", 4),
		"9 partitions of a, b-10": slices.Concat(of("b", 1), of("a", 9)),
		"clicks-10, and 17 partitions of __consumer_offsets":     slices.Concat(of(kafka.OffsetsTopic, 17), of("clicks", 1)),
		"a-8, a-9, a-10, b-8, b-9, b-10, and 53 more partitions": slices.Concat(of(kafka.OffsetsTopic, 50), of("c", 3), of("b", 3), of("a", 3)),
	} {
		if got := Partitions(tps, FewItems); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestTopicsThatLookLikePartitionsAreNotGrouped(t *testing.T) {
	f := NewFinding("single-replica", Info, "", "app-1", "app-2", "app-3", "app-4")
	if got := f.Subject(FewItems); got != "app-1, app-2, app-3, app-4" {
		t.Errorf("as topics: %s", got)
	}
	f.OfPartitions = true
	if got := f.Subject(FewItems); got != "app-{1,2,3,4}" {
		t.Errorf("as partitions: %s", got)
	}
}
