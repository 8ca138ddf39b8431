package placement

import (
	"cmp"
	"slices"
)

// byteBalancer evens out the brokers' bytes greedily; the exact problem is NP-hard.
// Every move lowers the sum of the squares of the loads, so it terminates.
type byteBalancer struct {
	*balancer
	mean  int64
	slack int64 // a difference that is not worth a copy
}

func (l *layout) balanceBytes() {
	mean := l.meanBytes()
	g := byteBalancer{balancer: newBalancer(l, 1), mean: mean, slack: slackOf(mean)}
	for g.pass(g.towardMean) || g.pass(g.narrowing) {
	}
}

func (l *layout) meanBytes() int64 {
	var total int64
	for _, n := range l.bytes {
		total += n
	}
	return total / int64(len(l.brokers))
}

// slackOf returns the difference in bytes that a plan ignores: 5% of the mean.
func slackOf(mean int64) int64 { return mean / 20 }

// pass moves what pick selects from the fullest brokers to the emptiest, and
// reports whether it moved anything. pick returns an index in held[from], or -1.
func (g *byteBalancer) pass(pick func(from, to int) int) (moved bool) {
	order, stuck := make([]int, len(g.brokers)), make([]bool, len(g.brokers))
	for b := range order {
		order[b] = b
	}
	tried := make([]bool, len(order)*len(order)) // pairs for which pick found nothing
	step := func() bool {
		slices.SortFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(g.bytes[a], g.bytes[b]), a-b) })
		for _, from := range slices.Backward(order) {
			for _, to := range order {
				if stuck[from] || g.bytes[from]-g.bytes[to] <= g.slack {
					break
				}
				if tried[from*len(order)+to] || !g.connected(from, to) {
					continue
				}
				if i := pick(from, to); i >= 0 {
					g.move(g.held.take(from, i), from, to)
					return true
				}
				tried[from*len(order)+to] = true
			}
			stuck[from] = true
		}
		return false
	}
	for step() {
		moved = true
	}
	return moved
}

// connected reports whether any replica can move between two brokers.
func (g *byteBalancer) connected(from, to int) bool {
	return !g.exhausted(edge{from, to, 1}) || !g.exhausted(edge{from, to, 0}) || !g.exhausted(edge{from, to, -1})
}

// towardMean picks a replica that takes neither broker past the mean, so no byte
// is copied in vain.
func (g *byteBalancer) towardMean(from, to int) int {
	return g.largest(from, to, min(g.bytes[from]-g.mean, g.mean-g.bytes[to]))
}

// narrowing picks a replica that narrows the gap by at least its own size.
func (g *byteBalancer) narrowing(from, to int) int {
	gap := g.bytes[from] - g.bytes[to]
	if i := g.largest(from, to, gap/2); i >= 0 {
		return i
	}
	return g.largest(from, to, gap*2/3)
}

func (g *byteBalancer) largest(from, to int, limit int64) int {
	for i := g.held.upTo(from, limit) - 1; i >= 0 && g.held[from][i].size > 0; i-- {
		if g.movable(g.held[from][i], from, to) {
			return i
		}
	}
	return -1
}
