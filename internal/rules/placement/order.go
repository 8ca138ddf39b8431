package placement

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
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
			now = append(now, l.brokers[b].ID)
		}
		old := lists[s.partition]
		list, added := make([]kafka.BrokerID, 0, len(now)), kafka.Without(now, old)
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
func balanceLeaders(partitions []Partition, racks *Racks, lists [][]kafka.BrokerID) {
	l := newLayout(racks)
	for i, p := range partitions {
		old := p.Replicas[:min(1, len(p.Replicas))]
		if p.Fixed || len(old) == 0 {
			l.admit(i, Partition{Topic: p.Topic, Replicas: old, Fixed: true}, Options{})
			continue
		}
		s := &replicaSet{partition: i, topicLoad: l.topicLoad(p.Topic), before: l.indexes(nil, old), only: l.indexes(nil, lists[i])}
		s.now = []int{s.only[0]}
		l.sets = append(l.sets, s)
		l.tally(s, 1)
	}
	newBalancer(l, 1).balance()
	for _, s := range l.sets {
		lists[s.partition] = ledBy(lists[s.partition], l.brokers[s.now[0]].ID)
	}
}

// chooseSuccessors varies the second replica of the lists that change anyway. It
// takes over when the leader fails, so no broker should be second to the same
// leader much more often than the others.
func chooseSuccessors(partitions []Partition, racks *Racks, lists [][]kafka.BrokerID) {
	n := len(racks.brokers)
	seconds := make([]int32, n*n)
	count := func(leader, second kafka.BrokerID) *int32 { return &seconds[racks.index[leader]*n+racks.index[second]] }
	var changed [][]kafka.BrokerID
	for i, list := range lists {
		var buf [2]int
		if len(list) < 2 || len(racks.indexes(buf[:0], list[:2])) < 2 {
			continue
		}
		seconds[buf[0]*n+buf[1]]++
		if len(list) > 2 && !slices.Equal(list, partitions[i].Replicas) {
			changed = append(changed, list)
		}
	}
	// Every swap lowers the sum of the squares of the counts, so this terminates.
	for improved := true; improved; {
		improved = false
		for _, list := range changed {
			for i := 2; i < len(list); i++ {
				if from, to := count(list[0], list[1]), count(list[0], list[i]); *from > *to+1 {
					*from, *to = *from-1, *to+1
					list[1], list[i] = list[i], list[1]
					improved = true
				}
			}
		}
	}
}
