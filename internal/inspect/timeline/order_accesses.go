package timeline

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// accesses says which events of the controller wrote or read the znodes that leaders use too. See order.go.
type accesses struct {
	// Only partitions with a leader's line have an entry. It has several znodes if the topic was created again.
	states  map[kafka.TopicPartition][]stateZnode
	readers map[string][]*placed         // of each announcement's znode
	joins   map[kafka.BrokerID][]*placed // that found a new registration of each broker
}

// stateZnode has the accesses to one state znode from its creation to its deletion. Their versions never fall.
type stateZnode []access

type access struct {
	by      *placed
	version int32
	wrote   bool // the event has made that version; otherwise it found it
	term    term // as last known, since a read has none
}

// term is a leader with its leader epoch.
type term struct {
	leader kafka.BrokerID
	epoch  int32
	known  bool
}

func findAccesses(events []placed, changesOf func(*placed) iter.Seq[*Change]) *accesses {
	a := &accesses{states: map[kafka.TopicPartition][]stateZnode{}, readers: map[string][]*placed{}, joins: map[kafka.BrokerID][]*placed{}}
	for _, e := range events {
		if e.ISR != nil {
			a.states[e.ISR.Name()] = nil
		}
	}
	for i := range events {
		e := &events[i]
		if e.Seq == 0 || e.Deduced() { // a deduced event may be the leader's own write
			continue
		}
		for _, id := range slices.Concat(e.Joined, e.Restarted()) {
			a.joins[id] = append(a.joins[id], e)
		}
		if len(a.states) > 0 { // unpacking changes takes time
			for c := range changesOf(e) {
				a.addState(c.Name(), access{e, c.To.Version, c.Cause != Seen, term{c.To.Leader, c.To.Epoch, true}})
			}
		}
		a.addReads(e)
	}
	return a
}

// addReads takes both lists of an event, since Values has more of these znodes, and an admin port sends only Reads.
func (a *accesses) addReads(e *placed) {
	add := func(path string, version int32, missing bool) {
		if strings.HasPrefix(path, zkpaths.ISRNotificationPrefix) {
			a.readers[path] = append(a.readers[path], e)
		} else if tp, isState := zkpaths.ParsePartitionStatePath(path); isState && !missing {
			a.addState(tp, access{by: e, version: version})
		}
	}
	for _, r := range e.Reads {
		add(r.Path, r.Version, r.Missing)
	}
	for _, v := range e.Values {
		add(v.Path, v.Version, v.Missing)
	}
}

func (a *accesses) addState(tp kafka.TopicPartition, next access) {
	znodes, hasLines := a.states[tp]
	if !hasLines {
		return
	}
	if len(znodes) == 0 {
		a.states[tp] = []stateZnode{{next}}
		return
	}
	current := &znodes[len(znodes)-1]
	created := next.wrote && next.version == 0
	switch last := (*current)[len(*current)-1]; {
	case last.by == next.by && next.version <= last.version: // a read that led to the event's own write
	case created || next.version < last.version: // a new topic of the same name counts its versions from 0 again
		a.states[tp] = append(znodes, stateZnode{next})
	default:
		next.term = cmp.Or(next.term, last.term)
		*current = append(*current, next)
	}
}

// stateZnodeOf returns the znode that a line is about, which may be empty. That is the one that existed where the line
// stands in the input, unless only its predecessor or successor had the line's leader and leader epoch.
func (a *accesses) stateZnodeOf(line *placed) stateZnode {
	znodes := a.states[line.ISR.Name()]
	if len(znodes) == 0 {
		return nil
	}
	later := sort.Search(len(znodes), func(i int) bool { return znodes[i][0].by.index > line.index })
	own := max(later-1, 0)
	for _, i := range []int{own, own - 1, own + 1} {
		if i >= 0 && i < len(znodes) && znodes[i].isBaseOf(line.ISR) {
			return znodes[i]
		}
	}
	return znodes[own]
}

// isBaseOf reports whether the znode had a line's leader and leader epoch in the version that the line builds on.
func (z stateZnode) isBaseOf(c *eventlog.ISRChange) bool {
	later := sort.Search(len(z), func(i int) bool { return z[i].version > c.Proposal.Version })
	return later > 0 && z[later-1].term == term{c.Broker, c.Proposal.LeaderEpoch, true}
}

// around returns the last event up to the write of a version, and the first that came after it. Each may be nil.
func (z stateZnode) around(version int32) (earlier, later *placed) {
	i := sort.Search(len(z), func(i int) bool {
		foundIt := z[i].version == version && !z[i].wrote
		return foundIt || z[i].version > version
	})
	if i > 0 {
		earlier = z[i-1].by
	}
	if i < len(z) {
		later = z[i].by
	}
	return earlier, later
}

// readerOf returns the first event that read a znode of an announcement, or nil.
func (a *accesses) readerOf(announcement *placed) (first *placed) {
	if announcement.Announcement.Batch == nil {
		return nil
	}
	distance := func(e *placed) time.Duration { return e.Time.Sub(announcement.Time).Abs() }
	for _, path := range announcement.Announcement.Batch.Znodes {
		if len(a.readers[path]) == 0 {
			continue
		}
		// Each new cluster in a log numbers these znodes from 0 again.
		nearest := slices.MinFunc(a.readers[path], func(x, y *placed) int { return cmp.Compare(distance(x), distance(y)) })
		if first == nil || nearest.index < first.index {
			first = nearest
		}
	}
	return first
}

// joinOf returns the last event that had begun by a time and found a broker registered, or nil. The broker fetches
// because of that event, which need not write any state znode. So here no version gives the order.
func (a *accesses) joinOf(id kafka.BrokerID, by time.Time) *placed {
	joins := a.joins[id]
	later := sort.Search(len(joins), func(i int) bool { return joins[i].Time.After(by) })
	if later == 0 {
		return nil
	}
	return joins[later-1]
}
