package placement

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Racks holds the rule for spreading the replicas of a partition: no rack has two
// more of them than another rack that still has a broker without one. The planner
// obeys it, and rehearse and doctor check it.
type Racks struct {
	brokers []BrokerRack // by id; the other fields identify a broker by its index here
	index   map[kafka.BrokerID]int
	rack    []int   // by broker
	size    []int   // brokers by rack
	quotas  []quota // by replication factor
}

// quota is the rule for one replication factor: every rack gets level replicas, or
// one on each broker if it has fewer brokers, and any extra racks get one more.
type quota struct{ level, extra int }

// NewRacks returns the rule for the given brokers. Those without a rack share one.
func NewRacks(brokers []BrokerRack) *Racks {
	byID := func(a, b BrokerRack) int { return cmp.Compare(a.ID, b.ID) }
	r := &Racks{brokers: slices.SortedFunc(slices.Values(brokers), byID), index: map[kafka.BrokerID]int{}}
	racks := map[string]int{}
	reaching := make([]int, len(brokers)) // [n] counts the racks with more than n brokers
	for i, b := range r.brokers {
		rack, ok := racks[b.Rack]
		if !ok {
			rack = len(r.size)
			racks[b.Rack], r.size = rack, append(r.size, 0)
		}
		r.index[b.ID], r.rack = i, append(r.rack, rack)
		reaching[r.size[rack]]++
		r.size[rack]++
	}
	r.quotas = []quota{{}}
	for level, n := range reaching {
		for extra := 1; extra < n; extra++ {
			r.quotas = append(r.quotas, quota{level, extra})
		}
		if n > 0 {
			r.quotas = append(r.quotas, quota{level + 1, 0})
		}
	}
	return r
}

// fits reports whether b can join others in a set that will have factor replicas.
func (r *Racks) fits(others []int, b, factor int) bool {
	return !slices.Contains(others, b) && r.rackFits(others, r.rack[b], factor)
}

// rackFits reports whether a rack may get another replica. A set that is built with
// it can always be completed, in any order: the sets that obey the rule are the
// bases of a matroid. That is also why the balancer finds the best plan.
func (r *Racks) rackFits(others []int, rack, factor int) bool {
	q := r.quotas[factor]
	if n := r.inRack(others, rack); n != q.level || n == 0 {
		return n <= q.level
	}
	for i, o := range others {
		if r.inRack(others[:i], r.rack[o]) == q.level {
			q.extra--
		}
	}
	return q.extra > 0
}

func (r *Racks) inRack(brokers []int, rack int) (n int) {
	for _, b := range brokers {
		if r.rack[b] == rack {
			n++
		}
	}
	return n
}

// indexes appends to buf those of the brokers that are known, each once.
func (r *Racks) indexes(buf []int, ids []kafka.BrokerID) []int {
	for _, id := range ids {
		if b, ok := r.index[id]; ok && !slices.Contains(buf, b) {
			buf = append(buf, b)
		}
	}
	return buf
}

// Improvable reports whether replicas break the rule. It is false if one of them is
// on an unknown broker, which may be in any rack.
func (r *Racks) Improvable(replicas []kafka.BrokerID) bool {
	var buf [8]int
	set := r.indexes(buf[:0], replicas)
	if len(set) < len(replicas) {
		return false
	}
	for i, b := range set {
		if !r.rackFits(set[:i], r.rack[b], len(set)) {
			return true
		}
	}
	return false
}

// TopUp returns the distinct brokers of have, followed by others until there are n
// or no more. Each comes from a rack with the fewest replicas so far. Of equally
// good brokers it takes the first, counting from the one at index start.
func (r *Racks) TopUp(have []kafka.BrokerID, n, start int) (replicas []kafka.BrokerID) {
	for _, id := range have {
		if !slices.Contains(replicas, id) {
			replicas = append(replicas, id)
		}
	}
	for set := r.indexes(nil, have); len(replicas) < n && len(set) < len(r.brokers); {
		best := -1
		for i := range r.brokers {
			b := (start + i) % len(r.brokers)
			if !slices.Contains(set, b) && (best < 0 || r.inRack(set, r.rack[b]) < r.inRack(set, r.rack[best])) {
				best = b
			}
		}
		set, replicas = append(set, best), append(replicas, r.brokers[best].ID)
	}
	return replicas
}

// Spread is the number of a partition's replicas in each rack, the largest first.
type Spread []int

// Spread returns how replicas are spread, or nil if one is on an unknown broker.
func (r *Racks) Spread(replicas []kafka.BrokerID) Spread {
	var buf [8]int
	set := r.indexes(buf[:0], replicas)
	if len(set) < len(replicas) {
		return nil
	}
	s := make(Spread, len(r.size))
	for _, b := range set {
		s[r.rack[b]]++
	}
	slices.SortFunc(s, func(a, b int) int { return b - a })
	return s
}

// Best returns the spread of factor replicas that obey the rule.
func (r *Racks) Best(factor int) Spread { return r.Spread(r.TopUp(nil, factor, 0)) }

// Uneven reports whether a rack has two more replicas than another. Replicas that
// obey the rule are still uneven if a rack has too few brokers.
func (s Spread) Uneven() bool { return len(s) > 0 && s[0]-s[len(s)-1] > 1 }

// String returns a text such as "3+1" or "2+1+0". It shows at most one empty rack.
func (s Spread) String() string {
	var counts []string
	for _, n := range s {
		counts = append(counts, strconv.Itoa(n))
		if n == 0 {
			break
		}
	}
	return strings.Join(counts, "+")
}

// MostByKafka returns the most replicas of a partition that Kafka's placement of a
// new topic can put into one rack. Kafka uses every rack once and then takes brokers
// as they come, so it breaks the rule at times, even with racks of equal size.
func (r *Racks) MostByKafka(factor int) int {
	most, n := 1, len(r.brokers)
	if factor <= len(r.size) {
		return most
	}
	for shift := range n {
		rows, err := AutoAssign(r.brokers, n, factor, 0, shift, 0)
		if err != nil {
			return factor
		}
		for _, row := range rows {
			most = max(most, r.Spread(row)[0])
		}
	}
	return most
}
