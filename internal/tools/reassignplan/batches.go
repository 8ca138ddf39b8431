package reassignplan

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Limit bounds the partitions that change and the bytes that are copied. Zero is no bound.
type Limit struct {
	Moves int
	Bytes int64
}

func (l Limit) allows(moves int, bytes int64) bool {
	return (l.Moves == 0 || moves <= l.Moves) && (l.Bytes == 0 || bytes <= l.Bytes)
}

// move is a partition that changes.
type move struct {
	index  int // in generator.partitions
	inSync int
	added  []kafka.BrokerID
	bytes  int64 // of all copies
}

// moves returns the partitions that change, those with the fewest in-sync replicas first.
func (g *generator) moves(lists [][]kafka.BrokerID) (moves []move) {
	for i, p := range g.partitions {
		if slices.Equal(lists[i], p.Replicas) {
			continue
		}
		added := kafka.Without(lists[i], p.Replicas)
		m := move{index: i, added: added, bytes: p.Size * int64(len(added))}
		for _, id := range g.states[i].State.Payload.ISR {
			if g.registered[id] {
				m.inSync++
			}
		}
		moves = append(moves, m)
	}
	slices.SortStableFunc(moves, func(a, b move) int { return a.inSync - b.inSync })
	return moves
}

// limit returns the moves that Goals.Max allows, and resets the lists of the others.
func (g *generator) limit(moves []move, lists [][]kafka.BrokerID) []move {
	kept, bytes := moves[:0], int64(0)
	for _, m := range moves {
		if g.goals.Max.allows(len(kept)+1, bytes+m.bytes) {
			kept, bytes = append(kept, m), bytes+m.bytes
		} else {
			lists[m.index] = g.partitions[m.index].Replicas
		}
	}
	switch len(kept) {
	case len(moves):
	case 0:
		g.find(report.Warning, "limit-reached", "plan", "every reassignment copies more than --max-bytes; raise it")
	default:
		g.find(report.Warning, "limit-reached", "plan", fmt.Sprintf("it has %d of %d reassignments; execute it, and generate again for the rest", len(kept), len(moves)))
	}
	return kept
}

// batchLimit returns Goals.Batch. Without a number of moves, it gets one with which
// each batch fits into the request znode.
func (g *generator) batchLimit() Limit {
	const room, perEntry, perReplica = 990_000, 50, 11
	moves, longest := g.report.Folder.All.Moves, 0
	for _, m := range moves {
		longest = max(longest, perEntry+len(m.Partition.Topic)+perReplica*len(m.Replicas))
	}
	if g.goals.Batch.Moves == 0 && longest*len(moves) > room {
		return Limit{Moves: room / longest, Bytes: g.goals.Batch.Bytes}
	}
	return g.goals.Batch
}

// shares returns how many replicas each broker may take in one batch: its total,
// divided by the fewest batches that the limit allows.
func shares(moves []move, limit Limit) map[kafka.BrokerID]int {
	share, bytes, batches := map[kafka.BrokerID]int{}, int64(0), 1
	for _, m := range moves {
		bytes += min(m.bytes, limit.Bytes)
		for _, id := range m.added {
			share[id]++
		}
	}
	if limit.Moves > 0 {
		batches = (len(moves)-1)/limit.Moves + 1
	}
	if limit.Bytes > 0 {
		batches = max(batches, int((bytes-1)/limit.Bytes+1))
	}
	for id, total := range share {
		share[id] = (total-1)/batches + 1
	}
	return share
}

// split puts each move into the first batch that has room for it, but never before
// a move with fewer in-sync replicas. One above the limit gets a batch of its own.
func split(moves []move, limit Limit) (batches [][]move) {
	if limit == (Limit{}) {
		return nil
	}
	var bytes []int64
	var taken []map[kafka.BrokerID]int
	share, first := shares(moves, limit), 0
	for i, m := range moves {
		if i > 0 && m.inSync > moves[i-1].inSync {
			first = len(batches) - 1
		}
		for first < len(batches) && !limit.allows(len(batches[first])+1, bytes[first]) {
			first++
		}
		n := first
		full := func(id kafka.BrokerID) bool { return taken[n][id] == share[id] }
		for n < len(batches) && (!limit.allows(len(batches[n])+1, bytes[n]+m.bytes) || slices.ContainsFunc(m.added, full)) {
			n++
		}
		if n == len(batches) {
			batches, bytes, taken = append(batches, nil), append(bytes, 0), append(taken, map[kafka.BrokerID]int{})
		}
		batches[n], bytes[n] = append(batches[n], m), bytes[n]+m.bytes
		for _, id := range m.added {
			taken[n][id]++
		}
	}
	return batches
}
