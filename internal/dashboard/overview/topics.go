package overview

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
)

// Topic is one topic in figures.
type Topic struct {
	Name       string
	Partitions int
	Factor     string    // replicas of a partition, such as "3" or "2 to 3"
	Condition  Condition // the worst of its partitions'
	Troubles   []Trouble // the worst comes first

	each []Condition
}

// Trouble is the number of a topic's partitions that are in a condition other than Well.
type Trouble struct {
	Condition Condition
	Count     int
}

// Says returns a phrase such as "3 under-replicated".
func (t Trouble) Says() string {
	words := t.Condition.Words()
	if t.Condition == Leaderless || t.Condition == Unreadable {
		words = "with " + words
	}
	return fmt.Sprint(t.Count, " ", words)
}

// ListTopics returns up to limit of the topics whose name has the filter, after skipping some, and how many there are.
// Those in the worst condition come first, and among equals the user's.
func (s *Summary) ListTopics(c *zkmeta.Cluster, filter string, skip, limit int) (page []Topic, matching int) {
	filter = strings.ToLower(filter)
	return s.listTopics(c, func(name string) bool { return strings.Contains(strings.ToLower(name), filter) }, skip, limit)
}

// InternalTopics is like ListTopics for the internal ones.
func (s *Summary) InternalTopics(c *zkmeta.Cluster, limit int) (page []Topic, matching int) {
	return s.listTopics(c, report.Internal, 0, limit)
}

func (s *Summary) listTopics(c *zkmeta.Cluster, wanted func(name string) bool, skip, limit int) (page []Topic, matching int) {
	var users, internal [conditions][]int
	for i := range c.Topics {
		t := &c.Topics[i]
		if !wanted(t.Name) {
			continue
		}
		ranks := &users
		if report.Internal(t.Name) {
			ranks = &internal
		}
		worst := worstOf(t, s.ofTopic(c, i))
		ranks[worst] = append(ranks[worst], i)
	}
	var all []int
	for rank := range slices.Backward(users[:]) {
		all = append(append(all, users[rank]...), internal[rank]...)
	}
	rest := all[min(skip, len(all)):]
	for _, i := range rest[:min(limit, len(rest))] {
		page = append(page, s.topicAt(c, i))
	}
	return page, len(all)
}

// Topic returns one topic of the cluster that s was made from.
func (s *Summary) Topic(c *zkmeta.Cluster, name string) (Topic, bool) {
	i := slices.IndexFunc(c.Topics, func(t zkmeta.Topic) bool { return t.Name == name })
	if i < 0 {
		return Topic{}, false
	}
	return s.topicAt(c, i), true
}

// ofTopic returns the conditions of the partitions of c.Topics[i].
func (s *Summary) ofTopic(c *zkmeta.Cluster, i int) []Condition {
	return s.each[s.starts[i]:][:len(c.Topics[i].Partitions)]
}

func worstOf(t *zkmeta.Topic, each []Condition) Condition {
	switch {
	case len(each) > 0:
		return slices.Max(each)
	case t.Status != zkmeta.Present:
		return Unreadable
	case t.Deleting:
		return Deleting
	}
	return Well
}

func (s *Summary) topicAt(c *zkmeta.Cluster, i int) Topic {
	t, each := &c.Topics[i], s.ofTopic(c, i)
	v := Topic{Name: t.Name, Partitions: len(each), Condition: worstOf(t, each), each: each}
	if len(each) == 0 {
		return v
	}
	var counts [conditions]int
	factors := make([]int, len(each))
	for j := range t.Partitions {
		p := &t.Partitions[j]
		counts[each[j]]++
		factors[j] = len(p.Replicas) - len(s.znodes.Assignment(t, p).Removing)
	}
	v.Factor = fmt.Sprint(slices.Min(factors))
	if most := slices.Max(factors); most != slices.Min(factors) {
		v.Factor += fmt.Sprint(" to ", most)
	}
	for condition := conditions - 1; condition > Well; condition-- {
		if counts[condition] > 0 {
			v.Troubles = append(v.Troubles, Trouble{condition, counts[condition]})
		}
	}
	return v
}

// Each returns the condition of every partition of the topic, by number. The caller must not change it.
func (t Topic) Each() []Condition { return t.each }
