package doctor

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

type ids = []kafka.BrokerID

func brokerName(id kafka.BrokerID) string { return "broker " + number(id) }

func number[T ~int | ~int32](n T) string { return strconv.Itoa(int(n)) }

// list returns "1,2,3" or "none".
func list(brokers ids) string { return cmp.Or(strings.Join(each(brokers, number), ","), "none") }

// brokerNames returns "broker 1" or "brokers 1,2".
func brokerNames(brokers ids) string {
	if len(brokers) == 1 {
		return brokerName(brokers[0])
	}
	return "brokers " + list(brokers)
}

func names(ps []partition) []string { return each(ps, partition.String) }

func sortedSet[T cmp.Ordered](items []T) []T {
	return slices.Compact(slices.Sorted(slices.Values(items)))
}

func each[T, U any](items []T, convert func(T) U) []U {
	out := make([]U, len(items))
	for i, item := range items {
		out[i] = convert(item)
	}
	return out
}

func filter[T any](items []T, keep func(T) bool) (kept []T) {
	for _, item := range items {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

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
