package groups

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// offset is a committed offset.
type offset struct {
	offset      int64
	leaderEpoch int32 // -1 if unknown
	metadata    string
	committed   int64 // ms
	expires     int64 // ms; with noExpiry the broker's retention applies
	token       Token // of the append; zero if loaded from the log
	at          int64 // the offset of its record, if loaded from the log
}

// precedes reports whether o was written to the log before other.
func (o offset) precedes(other offset) bool {
	return o.token < other.token || o.token == other.token && o.at < other.at
}

const noExpiry int64 = -1

// groupOffsets are the offsets of a group. They outlast a change of its protocol.
type groupOffsets struct {
	offsets     map[kafka.TopicPartition]offset
	uncommitted map[kafka.TopicPartition][]Token     // appends in flight that may still change the offset
	txnOffsets  map[kafka.TopicPartition][]txnOffset // of open transactions
}

// hasOffsets reports whether the group has committed or pending offsets.
func (g *groupOffsets) hasOffsets() bool {
	return len(g.offsets)+len(g.uncommitted)+len(g.txnOffsets) > 0
}

// unstable reports whether an append in flight or an open transaction may change the offset of tp.
func (g *groupOffsets) unstable(tp kafka.TopicPartition) bool {
	_, coming := g.uncommitted[tp]
	return coming || len(g.txnOffsets[tp]) > 0
}

// commit applies an offset whose append succeeded.
func (g *groupOffsets) commit(tp kafka.TopicPartition, o offset) {
	if !slices.Contains(g.uncommitted[tp], o.token) {
		return // a later append has deleted or replaced it
	}
	if g.offsets[tp].token <= o.token {
		g.offsets[tp] = o
	}
	g.dropUncommitted(tp, func(t Token) bool { return t <= o.token })
}

// failed discards a pending offset whose append failed. Earlier appends may still succeed.
func (g *groupOffsets) failed(tp kafka.TopicPartition, failed Token) {
	g.dropUncommitted(tp, func(t Token) bool { return t == failed })
}

func (g *groupOffsets) dropUncommitted(tp kafka.TopicPartition, drop func(Token) bool) {
	if left := slices.DeleteFunc(g.uncommitted[tp], drop); len(left) > 0 {
		g.uncommitted[tp] = left
	} else {
		delete(g.uncommitted, tp)
	}
}

// removeOffsets removes the committed and pending offsets of tps and returns those that had one.
func (g *groupOffsets) removeOffsets(tps []kafka.TopicPartition) []kafka.TopicPartition {
	var had []kafka.TopicPartition
	for _, tp := range tps {
		_, stored := g.offsets[tp]
		coming := g.unstable(tp)
		delete(g.offsets, tp)
		delete(g.uncommitted, tp)
		delete(g.txnOffsets, tp)
		if stored || coming {
			had = append(had, tp)
		}
	}
	return had
}

// partitions returns the partitions with committed offsets, sorted.
func (g *groupOffsets) partitions() []kafka.TopicPartition {
	tps := slices.Collect(maps.Keys(g.offsets))
	kafka.SortPartitions(tps)
	return tps
}

// allPartitions returns the partitions with committed or pending offsets, sorted.
func (g *groupOffsets) allPartitions() []kafka.TopicPartition {
	tps := slices.AppendSeq(slices.AppendSeq(g.partitions(), maps.Keys(g.uncommitted)), maps.Keys(g.txnOffsets))
	kafka.SortPartitions(tps)
	return slices.Compact(tps)
}
