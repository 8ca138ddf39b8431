package placement

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
)

// Partition is a partition's topic and its current replicas.
type Partition struct {
	Topic    string
	Replicas []kafka.BrokerID
}

// ErrMixedRacks is returned when only some of the brokers have a rack.
var ErrMixedRacks = errors.New("some of the brokers have a rack and some have none")

// Propose returns the new replicas of each partition, in the order given. It fails if there are too
// few brokers, or with ErrMixedRacks.
func Propose(partitions []Partition, brokers []reassign.BrokerRack) ([][]kafka.BrokerID, error) {
	for _, b := range brokers {
		if b.HasRack != brokers[0].HasRack {
			return nil, ErrMixedRacks
		}
	}
	for _, p := range partitions {
		if len(p.Replicas) > len(brokers) {
			return nil, fmt.Errorf("topic %s has %d replicas, which need more brokers than the %d given", p.Topic, len(p.Replicas), len(brokers))
		}
	}
	l := newLayout(brokers)
	l.keep(partitions)
	l.fill()
	newBalancer(l).balance()
	return l.ordered(partitions), nil
}

// layout is a plan under construction. It identifies brokers by their index in ids.
type layout struct {
	ids   []kafka.BrokerID
	rack  []int // by broker; brokers without racks share one
	racks int
	load  []int // replicas by broker
	sets  []replicaSet
}

// replicaSet is the brokers of one partition, in no order.
type replicaSet struct {
	factor    int
	before    []int // those that have the data already
	now       []int
	topicLoad []int32 // replicas by broker, shared by the partitions of a topic
}

func newLayout(brokers []reassign.BrokerRack) *layout {
	l := &layout{load: make([]int, len(brokers))}
	racks := map[string]int{}
	byID := func(a, b reassign.BrokerRack) int { return cmp.Compare(a.ID, b.ID) }
	for _, b := range slices.SortedFunc(slices.Values(brokers), byID) {
		if _, ok := racks[b.Rack]; !ok {
			racks[b.Rack] = l.racks
			l.racks++
		}
		l.ids, l.rack = append(l.ids, b.ID), append(l.rack, racks[b.Rack])
	}
	return l
}

// fits reports whether b can join others in a set that will have factor
// replicas and must still reach as many racks as possible.
func (l *layout) fits(others []int, b, factor int) bool {
	if slices.Contains(others, b) {
		return false
	}
	if !l.sharesRack(others, b) {
		return true
	}
	repeats := 1
	for i, o := range others {
		if l.sharesRack(others[:i], o) {
			repeats++
		}
	}
	return repeats <= factor-l.racks
}

func (l *layout) sharesRack(others []int, b int) bool {
	return slices.ContainsFunc(others, func(o int) bool { return l.rack[o] == l.rack[b] })
}

func (l *layout) add(s *replicaSet, b int) {
	s.now = append(s.now, b)
	s.topicLoad[b]++
	l.load[b]++
}

func (l *layout) remove(s *replicaSet, b int) {
	s.now = without(s.now[:0], s.now, b)
	s.topicLoad[b]--
	l.load[b]--
}

// without appends all of brokers but b to buf.
func without(buf, brokers []int, b int) []int {
	for _, o := range brokers {
		if o != b {
			buf = append(buf, o)
		}
	}
	return buf
}

// keep leaves every replica where it is, if it may stay there.
func (l *layout) keep(partitions []Partition) {
	topics := map[string][]int32{}
	l.sets = make([]replicaSet, len(partitions))
	for i, p := range partitions {
		if topics[p.Topic] == nil {
			topics[p.Topic] = make([]int32, len(l.ids))
		}
		s := &l.sets[i]
		s.factor, s.topicLoad = len(p.Replicas), topics[p.Topic]
		for _, id := range p.Replicas {
			if b, ok := slices.BinarySearch(l.ids, id); ok {
				s.before = append(s.before, b)
				if l.fits(s.now, b, s.factor) {
					l.add(s, b)
				}
			}
		}
	}
}

// fill places the replicas that could not stay.
func (l *layout) fill() {
	for i := range l.sets {
		s := &l.sets[i]
		for len(s.now) < s.factor {
			best := -1
			for b := range l.ids {
				better := best < 0 || cmp.Or(cmp.Compare(s.topicLoad[b], s.topicLoad[best]), l.load[b]-l.load[best]) < 0
				if better && l.fits(s.now, b, s.factor) {
					best = b
				}
			}
			l.add(s, best)
		}
	}
}

// ordered turns the sets into lists: a new replica takes the place of one that
// leaves. Only a list that changes anyway may get another preferred leader.
func (l *layout) ordered(partitions []Partition) [][]kafka.BrokerID {
	lists := make([][]kafka.BrokerID, len(partitions))
	leads := map[kafka.BrokerID]int{}
	var leaderLeft, followerLeft [][]kafka.BrokerID
	for i, p := range partitions {
		list := l.inPlace(p.Replicas, l.sets[i].now)
		lists[i] = list
		switch {
		case len(list) == 0:
		case list[0] != p.Replicas[0]:
			leaderLeft = append(leaderLeft, list)
		default:
			leads[list[0]]++
			if !slices.Equal(list, p.Replicas) {
				followerLeft = append(followerLeft, list)
			}
		}
	}
	elect := func(list []kafka.BrokerID) { // the first wins a tie
		leader := slices.MinFunc(list, func(a, b kafka.BrokerID) int { return leads[a] - leads[b] })
		list[slices.Index(list, leader)] = list[0]
		list[0] = leader
		leads[leader]++
	}
	for _, list := range leaderLeft {
		elect(list)
	}
	for _, list := range followerLeft {
		leads[list[0]]--
		elect(list)
	}
	return lists
}

func (l *layout) inPlace(old []kafka.BrokerID, set []int) []kafka.BrokerID {
	var now []kafka.BrokerID
	for _, b := range set {
		now = append(now, l.ids[b])
	}
	list, added := slices.Clone(old), kafka.Without(now, old)
	for i, id := range old {
		if !slices.Contains(now, id) || slices.Contains(old[:i], id) {
			list[i], added = added[0], added[1:]
		}
	}
	return list
}
