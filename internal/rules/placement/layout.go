package placement

import (
	"cmp"
	"slices"
	"sort"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
)

// layout is a plan under construction. It identifies brokers by their index in ids.
type layout struct {
	ids    []kafka.BrokerID
	index  map[kafka.BrokerID]int
	topics map[string][]int32 // replicas by topic and broker
	rack   []int              // by broker; brokers without racks share one
	racks  int
	load   []int         // replicas by broker
	bytes  []int64       // by broker
	sets   []*replicaSet // those that may change
}

// replicaSet is the brokers of one partition, in no order.
type replicaSet struct {
	partition int // index in the input
	factor    int
	size      int64
	pinned    []int // those that must stay
	only      []int // if not nil, no other broker may join
	before    []int // those that have the data already
	now       []int
	topicLoad []int32 // replicas by broker, shared by the partitions of a topic
}

func newLayout(brokers []reassign.BrokerRack) *layout {
	l := &layout{load: make([]int, len(brokers)), bytes: make([]int64, len(brokers)),
		index: map[kafka.BrokerID]int{}, topics: map[string][]int32{}}
	racks := map[string]int{}
	byID := func(a, b reassign.BrokerRack) int { return cmp.Compare(a.ID, b.ID) }
	for _, b := range slices.SortedFunc(slices.Values(brokers), byID) {
		if _, ok := racks[b.Rack]; !ok {
			racks[b.Rack] = l.racks
			l.racks++
		}
		l.index[b.ID] = len(l.ids)
		l.ids, l.rack = append(l.ids, b.ID), append(l.rack, racks[b.Rack])
	}
	return l
}

// fits reports whether b can join others in a set that will have factor
// replicas and must still reach as many racks as possible.
func (l *layout) fits(others []int, b, factor int) bool {
	return !slices.Contains(others, b) && l.rackFits(others, l.rack[b], factor)
}

// movable reports whether the replica of s on one broker may move to another.
func (l *layout) movable(s *replicaSet, from, to int) bool {
	var buf [8]int
	return !slices.Contains(s.pinned, from) && (s.only == nil || slices.Contains(s.only, to)) &&
		l.fits(without(buf[:0], s.now, from), to, s.factor)
}

func (l *layout) rackFits(others []int, rack, factor int) bool {
	if !l.inRack(others, rack) {
		return true
	}
	repeats := 1
	for i, o := range others {
		if l.inRack(others[:i], l.rack[o]) {
			repeats++
		}
	}
	return repeats <= factor-l.racks
}

func (l *layout) inRack(others []int, rack int) bool {
	return slices.ContainsFunc(others, func(o int) bool { return l.rack[o] == rack })
}

func (l *layout) add(s *replicaSet, b int) {
	s.now = append(s.now, b)
	s.topicLoad[b]++
	l.load[b]++
	l.bytes[b] += s.size
}

func (l *layout) remove(s *replicaSet, b int) {
	s.now = without(s.now[:0], s.now, b)
	s.topicLoad[b]--
	l.load[b]--
	l.bytes[b] -= s.size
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

// indexes appends to buf those of the brokers that the layout has.
func (l *layout) indexes(buf []int, ids []kafka.BrokerID) []int {
	for _, id := range ids {
		if b, ok := l.index[id]; ok && !slices.Contains(buf, b) {
			buf = append(buf, b)
		}
	}
	return buf
}

func (l *layout) topicLoad(topic string) []int32 {
	load := l.topics[topic]
	if load == nil {
		load = make([]int32, len(l.ids))
		l.topics[topic] = load
	}
	return load
}

// admit counts a partition and, if it must change or o lets it, adds it to the sets.
func (l *layout) admit(i int, p Partition, o Options) {
	var buf [8]int
	held, topicLoad := l.indexes(buf[:0], p.Replicas), l.topicLoad(p.Topic)
	sound := len(held) == len(p.Replicas) && len(held) == p.factor()
	if p.Fixed || sound && !o.Replicas && !o.Bytes && !o.Racks {
		for _, b := range held {
			topicLoad[b]++
			l.load[b]++
			l.bytes[b] += p.Size
		}
		return
	}
	s := &replicaSet{partition: i, factor: p.factor(), size: p.Size, topicLoad: topicLoad,
		before: append([]int(nil), held...), now: make([]int, 0, p.factor())}
	l.sets = append(l.sets, s)
	l.keep(s, l.indexes(nil, p.Keep))
	s.pinned = slices.Clone(s.now)
	l.keep(s, held)
}

// keep leaves replicas where they are, as far as they fit.
func (l *layout) keep(s *replicaSet, brokers []int) {
	for _, b := range brokers {
		if len(s.now) < s.factor && l.fits(s.now, b, s.factor) {
			l.add(s, b)
		}
	}
}

// fill places the replicas that could not stay.
func (l *layout) fill(byBytes bool) {
	for _, s := range l.sets {
		better := func(a, b int) bool {
			if byBytes && s.size > 0 && l.bytes[a] != l.bytes[b] {
				return l.bytes[a] < l.bytes[b]
			}
			return cmp.Or(int(s.topicLoad[a]-s.topicLoad[b]), l.load[a]-l.load[b]) < 0
		}
		for len(s.now) < s.factor {
			best := -1
			for b := range l.ids {
				if (best < 0 || better(b, best)) && l.fits(s.now, b, s.factor) {
					best = b
				}
			}
			l.add(s, best)
		}
	}
}

// holdings has the sets of each broker, smallest first.
type holdings [][]*replicaSet

func (l *layout) holdings() holdings {
	held, sets := make(holdings, len(l.ids)), slices.Clone(l.sets)
	slices.SortFunc(sets, func(a, b *replicaSet) int { return cmp.Or(cmp.Compare(a.size, b.size), a.partition-b.partition) })
	for _, s := range sets {
		for _, b := range s.now {
			held[b] = append(held[b], s)
		}
	}
	return held
}

// upTo returns how many sets of broker b have at most the given size.
func (h holdings) upTo(b int, size int64) int {
	return sort.Search(len(h[b]), func(i int) bool { return h[b][i].size > size })
}

func (h holdings) put(b int, s *replicaSet) { h[b] = slices.Insert(h[b], h.upTo(b, s.size), s) }

func (h holdings) take(b, i int) *replicaSet {
	s := h[b][i]
	h[b] = slices.Delete(h[b], i, i+1)
	return s
}
