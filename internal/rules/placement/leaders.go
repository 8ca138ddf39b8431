package placement

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// chooseLeaders evens out the preferred leaders. That is the placement of one replica for each
// partition, limited to the brokers of its list. Without o.Leaders, it only replaces the leaders that
// left and, if o balances replicas or bytes, those of the lists that change anyway.
//
// With o.Bytes, the large partitions get their leaders first, and only the others even out the totals.
func chooseLeaders(partitions []Partition, racks *Racks, lists [][]kafka.BrokerID, o Options) {
	balances := o.Replicas || o.Bytes
	changesAnyway := func(i int) bool { return balances && !slices.Equal(lists[i], partitions[i].Replicas) }
	mayChange := func(i int) bool { return o.Leaders || lists[i][0] != partitions[i].Replicas[0] || changesAnyway(i) }
	l, small := newLayout(racks), negligibleSize(partitions)
	for i, p := range partitions {
		old := p.Replicas[:min(1, len(p.Replicas))]
		if !o.Bytes || p.Size <= small {
			p.Size = 0 // this leader is only counted
		} else {
			p.Topic += "/large" // counted apart, or evening out the totals would give a second plan more to do
		}
		if p.Fixed || len(old) == 0 || !mayChange(i) {
			l.admit(i, Partition{Topic: p.Topic, Replicas: old, Size: p.Size, Fixed: true}, Options{})
			continue
		}
		s := &replicaSet{partition: i, size: p.Size, topic: l.topicIndex(p.Topic),
			before: l.indexes(nil, old), only: l.indexes(nil, lists[i])}
		s.now = []int{s.only[0]}
		l.sets = append(l.sets, s)
		l.tally(s, 1)
	}
	if len(l.sets) == 0 {
		return
	}
	all := slices.Clone(l.sets)
	l.leadByTopic()
	l.sets = slices.DeleteFunc(l.sets, func(s *replicaSet) bool { return s.size > 0 })
	if len(l.sets) > 0 {
		newBalancer(l, 1).balance()
		for _, s := range l.sets {
			if changesAnyway(s.partition) {
				s.before = s.only // another leader costs no further reassignment
			}
		}
		l.spreadTopics()
	}
	for _, s := range all {
		lists[s.partition] = ledBy(lists[s.partition], l.brokers[s.now[0]].ID)
	}
}

// negligibleSize returns a size below which all partitions together are within the slack.
func negligibleSize(partitions []Partition) int64 {
	var total int64
	for _, p := range partitions {
		total += p.Size
	}
	return slackOf(total / int64(max(1, len(partitions))))
}

// leadByTopic evens out the leaders of the sets that have a size: within each topic, and then by
// their bytes. Even totals alone would make a broker that has few but large replicas lead them all.
// Every change lowers one of two sums of squares and raises no earlier one, so this terminates.
func (l *layout) leadByTopic() {
	slack := slackOf(l.meanBytes())
	gains := func(s *replicaSet, from, to int) bool {
		if gap := l.topicLoad[from][s.topic] - l.topicLoad[to][s.topic]; gap != 1 {
			return gap > 1
		}
		return l.bytes[from]-l.bytes[to] > max(s.size, slack)
	}
	for improved := true; improved; {
		improved = false
		for _, s := range l.sets {
			for _, b := range s.only {
				if s.size > 0 && gains(s, s.now[0], b) {
					l.replace(s, s.now[0], b)
					improved = true
				}
			}
		}
	}
}

// ledBy returns list with one of its brokers in front.
func ledBy(list []kafka.BrokerID, leader kafka.BrokerID) []kafka.BrokerID {
	if i := slices.Index(list, leader); i > 0 {
		list = slices.Clone(list)
		list[0], list[i] = leader, list[0]
	}
	return list
}
