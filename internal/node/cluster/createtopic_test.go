package cluster

import "testing"

// The controller refuses over 200,000 partitions in one request, but dev takes any number of large topics.
func TestLargeTopicsGetRequestsOfTheirOwn(t *testing.T) {
	for _, c := range []struct {
		partitions []int
		want       int
	}{
		{[]int{3, 3, 3}, 3},
		{[]int{100_000, 100_000, 100_000}, 1},
		{[]int{25_000, 25_000, 1}, 2},
	} {
		var topics []ConfiguredTopic
		for _, n := range c.partitions {
			topics = append(topics, ConfiguredTopic{Topic: Topic{Partitions: n}})
		}
		if got := topicsThatFit(topics); got != c.want {
			t.Errorf("%v: %d topics in the first request, want %d", c.partitions, got, c.want)
		}
	}
}
