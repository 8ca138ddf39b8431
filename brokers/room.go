package brokers

import (
	"time"

	"github.com/zkcontroller/zkcontroller/brokers/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// DefaultMemoryBytes is what the logs of the brokers of one process may hold in
// memory where nobody says otherwise.
const DefaultMemoryBytes = 256 << 20

// bound makes room when the logs in memory hold more than they may. Followers hear of
// it at the end of their wait; consumers that stand at what is gone are answered
// OFFSET_OUT_OF_RANGE, as by Kafka.
func (b *Broker) bound(now time.Time) {
	if !b.memory.Over() {
		return
	}
	b.memory.Tell(b.wall(now))
	begun := map[*commitlog.Log]bool{}
	for _, l := range b.memory.Shrink() {
		begun[l] = true
	}
	if len(begun) == 0 {
		return
	}
	if b.bounded.IsZero() || now.Sub(b.bounded) >= boundedRest {
		b.bounded = now
		b.log.WithField("limit", b.memory.Limit()).WithField("partitions", len(begun)).
			Warn("logs in memory hold as much as they may: the oldest committed records of the largest topics go; give zkc.log.memory.bytes a larger value, or log.dirs, to keep more")
	}
	var tps []kafka.TopicPartition
	for tp, st := range b.disk {
		if begun[st.log] {
			tps = append(tps, tp)
		}
	}
	kafka.SortPartitions(tps)
	for _, tp := range tps {
		if p := b.partitions[tp]; p != nil {
			b.owesStart(now, p)
		}
	}
}

// full tells whether a log in memory can take nothing now: whoever writes to it has
// to wait, until records are committed, or old enough to be compacted.
func (b *Broker) full(now time.Time, p *partition) bool {
	if !b.memory.Full() {
		return false
	}
	b.memory.Tell(b.wall(now))
	b.bound(now)
	if !b.memory.Refuses(p.log) {
		return false
	}
	if b.refused.IsZero() || now.Sub(b.refused) >= boundedRest {
		b.refused = now
		b.log.WithField("limit", b.memory.Limit()).WithField("topic", p.tp.Topic).
			Warn("logs in memory are full, and nothing can go: records are refused; give zkc.log.memory.bytes a larger value, or log.dirs")
	}
	return true
}

// memoryFull is what producers are told then.
const memoryFull = "the broker's logs in memory are full, and nothing can be dropped or compacted now (zkc.log.memory.bytes)"

// boundedRest is how often that is told at most.
const boundedRest = time.Minute
