package report

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// FewItems is the limit of a list of partitions in a sentence.
const FewItems = 8

// How many partitions of a topic are named in full, and how many by their numbers. More are counted.
const (
	namedOfTopic    = 3
	numberedOfTopic = 8
)

// Partitions lists partitions for people: "clicks-1, and 17 partitions of __consumer_offsets". The user's
// topics come first. A topic that would take the list beyond limit items is only counted, like all after it.
func Partitions(tps []kafka.TopicPartition, limit int) string {
	return listPartitions(tps, limit, numberedOfTopic)
}

// AllPartitions is Partitions for a list on which the reader must act. It leaves none out.
func AllPartitions(tps []kafka.TopicPartition) string { return listPartitions(tps, len(tps), len(tps)) }

func listPartitions(tps []kafka.TopicPartition, limit, numbered int) string {
	tps = slices.Clone(tps)
	slices.SortFunc(tps, func(a, b kafka.TopicPartition) int { return cmp.Or(UsersFirst(a.Topic, b.Topic), a.Compare(b)) })
	tps = slices.Compact(tps)

	var items []string
	endsInCount := false
	for len(tps) > 0 {
		n := ofFirstTopic(tps)
		next := itemsOf(tps[:n], numbered)
		if items != nil && len(items)+len(next) > limit {
			items, endsInCount = append(items, humanize.Counted(len(tps), "more partition")), true
			break
		}
		items, endsInCount, tps = append(items, next...), n > numbered, tps[n:]
	}
	if last := len(items) - 1; endsInCount && last > 0 {
		items[last] = "and " + items[last]
	}
	return strings.Join(items, ", ")
}

func itemsOf(ofTopic []kafka.TopicPartition, numbered int) []string {
	topic := ofTopic[0].Topic
	switch n := len(ofTopic); {
	case n <= namedOfTopic:
		return slicesx.Map(ofTopic, kafka.TopicPartition.String)
	case n <= numbered:
		numbers := slicesx.Map(ofTopic, func(tp kafka.TopicPartition) string { return humanize.Number(tp.Partition) })
		return []string{topic + "-{" + strings.Join(numbers, ",") + "}"}
	}
	return []string{humanize.Counted(len(ofTopic), "partition") + " of " + topic}
}

// Internal reports whether a topic's name marks it as one of Kafka or of a vendor, and not of the user.
func Internal(topic string) bool { return strings.HasPrefix(topic, "_") }

// UsersFirst orders the user's topics before the internal ones, and is 0 within each group.
func UsersFirst(a, b string) int { return placeOf(a) - placeOf(b) }

func placeOf(topic string) int {
	if Internal(topic) {
		return 1
	}
	return 0
}

func ofFirstTopic(sorted []kafka.TopicPartition) int {
	if i := slices.IndexFunc(sorted, func(tp kafka.TopicPartition) bool { return tp.Topic != sorted[0].Topic }); i >= 0 {
		return i
	}
	return len(sorted)
}

// Subject returns what a finding is about, for people. limit applies if that is partitions.
func (f Finding) Subject(limit int) string {
	if !f.OfPartitions {
		return humanize.List(f.All)
	}
	tps := make([]kafka.TopicPartition, len(f.All))
	for i, name := range f.All {
		var err error
		if tps[i], err = kafka.ParseTopicPartition(name); err != nil { // a znode may have a negative number
			return humanize.List(f.All)
		}
	}
	return Partitions(tps, limit)
}
