package incidents

import (
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// refresher is what producers know of the nodes if they refresh their metadata as the Java client does:
//
//   - They ask when their metadata has reached its age, and for as long as a partition takes no writes.
//   - They ask only nodes that the last answer has listed, "run" among them. Java picks one by chance. These take
//     turns, so that every node's answer is seen soon.
//   - They believe an answer that names no leader or leaves brokers out, unless they know a higher leader epoch.
//   - After a closed connection they keep what they know, and ask the next node. So they do after an answer that lists
//     no node at all, which a broker gives until it has heard from a controller.
type refresher struct {
	age   time.Duration
	nodes map[party]string // with their addresses
	due   time.Time
	asked party // at the last refresh that was due
}

// nextNode returns whose turn it is.
func (r *refresher) nextNode() party {
	ids := slices.Sorted(maps.Keys(r.nodes))
	i, _ := slices.BinarySearch(ids, r.asked+1)
	return ids[i%len(ids)]
}

// beginRefreshing starts a goroutine for each node that an answer may list.
func (t *traffic) beginRefreshing(p *play) {
	t.refresher = &refresher{age: time.Duration(p.script.Refresh) * time.Second, nodes: map[party]string{}}
	for _, id := range p.script.ids() {
		t.refresher.nodes[id] = p.site.address(id)
	}
	for _, id := range append(p.script.ids(), ourID, standbyID) {
		t.everyBeat(p.site.dial, 0, func(c *client) {
			if address, ok := t.mayAsk(id); ok {
				t.believe(id, c.metadata(address))
			}
		})
	}
}

// mayAsk returns a node's address if the producers ask it now.
func (t *traffic) mayAsk(id party) (address string, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.refresher
	address, listed := r.nodes[id]
	if !listed {
		return "", false
	}
	if !time.Now().Before(r.due) && id == r.nextNode() {
		r.asked, r.due = id, time.Now().Add(beat/2) // without an answer, it is the next node's turn at the next beat
		return address, true
	}
	return address, t.anyDoubt()
}

func (t *traffic) believe(from party, v view) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.refresher
	// Java has one request in flight, so it would not have asked a node that another answer has just left out.
	if _, listed := r.nodes[from]; !listed || len(v.nodes) == 0 {
		return
	}
	r.nodes, r.due = v.nodes, time.Now().Add(r.age-beat/2)
	for tp, named := range v.leaders {
		known := t.newest[tp]
		if named.epoch < 0 { // the node does not say
			named.epoch = known.epoch
		}
		if named.epoch >= known.epoch {
			t.newest[tp] = named
		}
	}
	for key, s := range t.streams {
		s.leader = t.newest[key.TopicPartition].leader
		if _, listed := r.nodes[s.leader]; !listed {
			s.leader = kafka.NoLeader
		}
	}
}
