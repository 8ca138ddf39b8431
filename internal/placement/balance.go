package placement

import (
	"cmp"
	"math"
	"slices"
)

// balancer evens out a layout. It starts from the fewest copies possible and
// moves replicas along cheapest paths only, so at every step no layout with the
// same loads is cheaper, and the graph has no negative cycle.
type balancer struct {
	*layout
	// edges[a][b][c+1] counts the partitions that can move a replica from a to b
	// at cost c: 1 is one more copy, 0 redirects a copy, -1 takes one back.
	edges  [][][3]int32
	held   [][]*replicaSet // by broker
	cursor []int           // where the next search in held begins
}

type edge struct{ from, to, cost int }

func newBalancer(l *layout) *balancer {
	n := len(l.ids)
	g := &balancer{layout: l, edges: make([][][3]int32, n), held: make([][]*replicaSet, n), cursor: make([]int, n)}
	for a := range g.edges {
		g.edges[a] = make([][3]int32, n)
	}
	for i := range l.sets {
		s := &l.sets[i]
		g.count(s, 1)
		for _, b := range s.now {
			g.held[b] = append(g.held[b], s)
		}
	}
	return g
}

// copies returns what a replica on b costs.
func (s *replicaSet) copies(b int) int {
	if slices.Contains(s.before, b) {
		return 0
	}
	return 1
}

// count adds delta to every edge that s provides.
func (g *balancer) count(s *replicaSet, delta int32) {
	var buf [8]int
	for _, a := range s.now {
		others, saved := without(buf[:0], s.now, a), s.copies(a)
		for b := range g.ids {
			if b != a && g.fits(others, b, s.factor) {
				g.edges[a][b][s.copies(b)-saved+1] += delta
			}
		}
	}
}

func (g *balancer) balance() {
	for improved := true; improved; {
		improved = false
		for from := range g.ids {
			improved = g.relieve(from) || improved
		}
	}
}

// relieve moves replicas off a broker if that makes the loads more even, or as
// even with fewer copies. It reports whether it did.
func (g *balancer) relieve(from int) bool {
	distance, last := g.cheapestPaths(from)
	to := -1
	for b, d := range distance {
		gap := g.load[from] - g.load[b]
		gains := d != unreachable && (gap > 1 || gap == 1 && d < 0)
		if gains && (to < 0 || cmp.Or(g.load[b]-g.load[to], d-distance[to]) < 0) {
			to = b
		}
	}
	if to < 0 {
		return false
	}
	var path []edge
	for b := to; b != from; b = last[b].from {
		path = append(path, last[b])
	}
	// A path stays cheapest while its edges last. Closing only a part of the gap
	// leaves room for the other brokers, so little has to be taken back.
	exhausted := func(e edge) bool { return g.edges[e.from][e.to][e.cost+1] == 0 }
	for n := max(1, (g.load[from]-g.load[to])/16); n > 0 && !slices.ContainsFunc(path, exhausted); n-- {
		g.shift(path)
	}
	return true
}

const unreachable = math.MaxInt

// cheapestPaths is Bellman-Ford; it returns each broker's distance and the last
// edge of its path. Of equally cheap paths the shortest wins: without shortcuts
// a path is sound even if one partition provides several of its edges.
func (g *balancer) cheapestPaths(from int) (distance []int, last []edge) {
	n := len(g.ids)
	distance, last = slices.Repeat([]int{unreachable}, n), make([]edge, n)
	distance[from] = 0
	for queue := []int{from}; len(queue) > 0; queue = queue[1:] {
		a := queue[0]
		for b := range n {
			i := slices.IndexFunc(g.edges[a][b][:], func(count int32) bool { return count > 0 })
			if d := distance[a] + (i-1)*n + 1; i >= 0 && d < distance[b] {
				distance[b], last[b] = d, edge{a, b, i - 1}
				queue = append(queue, b)
			}
		}
	}
	return distance, last
}

// shift moves one replica along each edge. All are chosen before any moves,
// since the path was found in the layout as it is now.
func (g *balancer) shift(path []edge) {
	sets := make([]*replicaSet, len(path))
	for i, e := range path {
		sets[i] = g.take(e)
	}
	for i, e := range path {
		s := sets[i]
		g.count(s, -1)
		g.remove(s, e.from)
		g.add(s, e.to)
		g.count(s, 1)
		g.held[e.to] = append(g.held[e.to], s)
	}
}

// take removes from held and returns a partition that provides the edge: among
// the next few, the one whose topic gains most in spread.
func (g *balancer) take(e edge) *replicaSet {
	const candidates = 64
	var buf [8]int
	held := g.held[e.from]
	gain := func(s *replicaSet) int32 { return s.topicLoad[e.from] - s.topicLoad[e.to] }
	best := -1
	for seen, found := 0, 0; seen < len(held) && found < candidates; seen++ {
		i := g.cursor[e.from] % len(held)
		g.cursor[e.from] = i + 1
		s := held[i]
		if s.copies(e.to)-s.copies(e.from) != e.cost || !g.fits(without(buf[:0], s.now, e.from), e.to, s.factor) {
			continue
		}
		if found++; best < 0 || gain(s) > gain(held[best]) {
			best = i
		}
	}
	s := held[best]
	held[best] = held[len(held)-1]
	g.held[e.from] = held[:len(held)-1]
	return s
}
