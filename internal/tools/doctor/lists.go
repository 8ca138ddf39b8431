package doctor

import (
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

type ids = []kafka.BrokerID

func names(ps []partition) []string { return slicesx.Map(ps, partition.String) }

func idsOf(ps []partition) []kafka.TopicPartition { return slicesx.Map(ps, partition.id) }

// listOf names partitions in a sentence. It shortens the list, so one on which the reader must act needs allOf.
func listOf(ps []partition) string { return listIDs(idsOf(ps)) }

func listIDs(tps []kafka.TopicPartition) string { return report.Partitions(tps, report.FewItems) }

func allOf(ps []partition) string { return report.AllPartitions(idsOf(ps)) }

// fitsSentence reports whether listIDs names every partition.
func fitsSentence(tps []kafka.TopicPartition) bool { return listIDs(tps) == report.AllPartitions(tps) }

func split[T any](items []T, match func(T) bool) (matching, others []T) {
	for _, item := range items {
		if match(item) {
			matching = append(matching, item)
		} else {
			others = append(others, item)
		}
	}
	return matching, others
}

// groups returns the items that share a key, in order of first appearance.
func groups[T any, K comparable](items []T, key func(T) K) (all [][]T) {
	index := map[K]int{}
	for _, item := range items {
		k := key(item)
		i, ok := index[k]
		if !ok {
			i, index[k] = len(all), len(all)
			all = append(all, nil)
		}
		all[i] = append(all[i], item)
	}
	return all
}

func byTopic(ps []partition) [][]partition { return groups(ps, partition.topicName) }
