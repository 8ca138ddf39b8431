package placement

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
)

// lists turns the sets into lists: a new replica takes the place of one that leaves.
func (l *layout) lists(partitions []Partition) [][]kafka.BrokerID {
	lists := make([][]kafka.BrokerID, len(partitions))
	for i, p := range partitions {
		lists[i] = p.Replicas
	}
	var now []kafka.BrokerID
	for _, s := range l.sets {
		now = now[:0]
		for _, b := range s.now {
			now = append(now, l.ids[b])
		}
		old := lists[s.partition]
		list, added := make([]kafka.BrokerID, 0, s.factor), kafka.Without(now, old)
		for _, id := range old {
			if slices.Contains(now, id) && !slices.Contains(list, id) {
				list = append(list, id)
			} else if len(added) > 0 {
				list, added = append(list, added[0]), added[1:]
			}
		}
		lists[s.partition] = append(list, added...)
	}
	return lists
}

// ledBy returns list with one of its brokers in front.
func ledBy(list []kafka.BrokerID, leader kafka.BrokerID) []kafka.BrokerID {
	if i := slices.Index(list, leader); i > 0 {
		list = slices.Clone(list)
		list[0], list[i] = leader, list[0]
	}
	return list
}

// chooseLeaders picks a preferred leader where the old one left and, if allChanged,
// in every other list that changes anyway.
func chooseLeaders(partitions []Partition, lists [][]kafka.BrokerID, allChanged bool) {
	leads := map[kafka.BrokerID]int{}
	var leaderLeft, followerLeft []int
	for i, p := range partitions {
		switch list := lists[i]; {
		case len(p.Replicas) == 0:
		case list[0] != p.Replicas[0]:
			leaderLeft = append(leaderLeft, i)
		default:
			leads[list[0]]++
			if allChanged && !slices.Equal(list, p.Replicas) {
				followerLeft = append(followerLeft, i)
			}
		}
	}
	elect := func(i int) { // the first wins a tie
		lists[i] = ledBy(lists[i], slices.MinFunc(lists[i], func(a, b kafka.BrokerID) int { return leads[a] - leads[b] }))
		leads[lists[i][0]]++
	}
	for _, i := range leaderLeft {
		elect(i)
	}
	for _, i := range followerLeft {
		leads[lists[i][0]]--
		elect(i)
	}
}

// balanceLeaders evens out the preferred leaders with the fewest changes. That is
// the placement of one replica for each partition, limited to the brokers of its list.
func balanceLeaders(partitions []Partition, brokers []reassign.BrokerRack, lists [][]kafka.BrokerID) {
	l := newLayout(brokers)
	for i, p := range partitions {
		old := p.Replicas[:min(1, len(p.Replicas))]
		if p.Fixed || len(old) == 0 {
			l.admit(i, Partition{Topic: p.Topic, Replicas: old, Fixed: true}, Options{})
			continue
		}
		s := &replicaSet{partition: i, factor: 1, topicLoad: l.topicLoad(p.Topic), before: l.indexes(nil, old), only: l.indexes(nil, lists[i])}
		l.sets = append(l.sets, s)
		l.add(s, s.only[0])
	}
	newBalancer(l, 1).balance()
	for _, s := range l.sets {
		lists[s.partition] = ledBy(lists[s.partition], l.ids[s.now[0]])
	}
}
