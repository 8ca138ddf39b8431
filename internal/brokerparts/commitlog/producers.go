package commitlog

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// recentBatches is how many batches per producer are kept to detect duplicates.
const recentBatches = 5

// DefaultProducerIDExpiration is the default of producer.id.expiration.ms.
const DefaultProducerIDExpiration = 24 * time.Hour

// producer is the state of one idempotent producer.
type producer struct {
	epoch            int16
	n                uint8
	coordinatorEpoch int32                   // of its last marker, or -1
	lastTime         int64                   // of its newest batch, ms
	since, until     int64                   // its known batches, markers included, lie between these offsets
	recent           [recentBatches]sequence // n of them, oldest first
}

// origin says who wrote a batch, which decides what a leader checks (Kafka's AppendOrigin).
type origin uint8

const (
	fromClient origin = iota
	fromCoordinator
)

// sequence is one batch of a producer.
type sequence struct {
	last       int32 // sequence number of its last record
	delta      int32 // from its first record to its last
	lastOffset int64
	timestamp  int64 // largest timestamp
}

// addSequence returns s+n, wrapping to 0 after 2³¹-1.
func addSequence(s, n int32) int32 {
	if s > math.MaxInt32-n {
		return n - (math.MaxInt32 - s) - 1
	}
	return s + n
}

// follows reports whether next comes right after last.
func follows(last, next int32) bool {
	return int64(next) == int64(last)+1 || next == 0 && last == math.MaxInt32
}

// duplicate returns the recent batch that b repeats, if any.
func (p *producer) duplicate(b Batch) (sequence, bool) {
	if b.ProducerEpoch() != p.epoch {
		return sequence{}, false
	}
	for _, s := range p.recent[:p.n] {
		if s.last == b.LastSequence() && s.delta == b.LastOffsetDelta() {
			return s, true
		}
	}
	return sequence{}, false
}

// check returns an error if the epoch or sequence of b cannot follow the producer's last batch. As
// in Kafka since 2.5, unknown producers are not checked, because their state may have expired.
func (p *producer) check(b Batch, from origin) error {
	id := b.ProducerID()
	switch {
	case b.ProducerEpoch() < p.epoch:
		return refuse(kafka.InvalidProducerEpoch, "epoch %d of producer id %d is fenced: the current epoch is %d", b.ProducerEpoch(), id, p.epoch)
	case from == fromCoordinator:
		if m, ok := b.Marker(); ok && m.CoordinatorEpoch < p.coordinatorEpoch {
			return refuse(kafka.TransactionCoordinatorFenced, "coordinator epoch %d for producer id %d: the current one is %d", m.CoordinatorEpoch, id, p.coordinatorEpoch)
		}
		return nil
	case b.ProducerEpoch() > p.epoch:
		if b.BaseSequence() != 0 {
			return refuse(kafka.OutOfOrderSequenceNumber, "sequence %d begins epoch %d of producer id %d: expected 0", b.BaseSequence(), b.ProducerEpoch(), id)
		}
		return nil
	}
	if last := p.newest().last; !follows(last, b.BaseSequence()) {
		return refuse(kafka.OutOfOrderSequenceNumber, "sequence %d of producer id %d follows %d", b.BaseSequence(), id, last)
	}
	return nil
}

// add records an appended batch.
func (p *producer) add(b Batch) {
	if p.epoch != b.ProducerEpoch() {
		p.epoch, p.n = b.ProducerEpoch(), 0
	}
	p.lastTime, p.until = b.MaxTimestamp(), b.LastOffset()
	if b.Control() { // markers have no sequence
		if m, ok := b.Marker(); ok {
			p.coordinatorEpoch = m.CoordinatorEpoch
		}
		return
	}
	if p.n == recentBatches {
		copy(p.recent[:], p.recent[1:])
		p.n--
	}
	p.recent[p.n] = sequence{b.LastSequence(), b.LastOffsetDelta(), b.LastOffset(), b.MaxTimestamp()}
	p.n++
}

// newest returns the producer's latest data batch. Without one, its sequence and offset are -1.
func (p *producer) newest() sequence {
	if p.n == 0 {
		return sequence{last: -1, lastOffset: -1}
	}
	return p.recent[p.n-1]
}

// lastOffset returns the last offset of the producer's latest data batch, or -1.
func (p *producer) lastOffset() int64 { return p.newest().lastOffset }

// producers maps producer ids to their state.
type producers map[int64]*producer

// note updates the state of the producer of b.
func (ps *producers) note(b Batch) {
	id := b.ProducerID()
	if id < 0 {
		return
	}
	p := (*ps)[id]
	if p == nil {
		if *ps == nil {
			*ps = producers{}
		}
		p = &producer{epoch: b.ProducerEpoch(), coordinatorEpoch: -1, since: b.BaseOffset()}
		(*ps)[id] = p
	}
	p.add(b)
}

// admit validates the epochs and sequences of one append. If any batch repeats a recent one, admit
// returns the original, and the whole append counts as a duplicate.
func (l *Log) admit(batches []byte, from origin) (dup *sequence, err error) {
	var staged producers // state after the earlier batches of this append
	for rest := batches; len(rest) > 0; {
		var b Batch
		if b, rest, err = Next(rest); err != nil {
			return nil, err
		}
		id := b.ProducerID()
		if b.Control() && (from == fromClient || id < 0 || b.ProducerEpoch() < 0) {
			return nil, refuse(kafka.InvalidRecord, "a control batch needs a coordinator, a producer id and an epoch")
		}
		if id < 0 {
			continue
		}
		p, ok := staged[id]
		if !ok {
			p = l.producers[id]
		}
		if p != nil {
			if s, ok := p.duplicate(b); ok && from == fromClient {
				return new(s), nil
			}
			if err := p.check(b, from); err != nil {
				return nil, err
			}
		}
		if _, open := l.txns.open[id]; open && !b.Transactional() {
			return nil, refuse(kafka.InvalidTxnState, "producer id %d has an open transaction, and this batch is not part of it", id)
		}
		// Of a known producer, check has the last word: the lowest sequence may be a late duplicate's.
		if v := l.verifying[id]; v != nil && from == fromClient && p == nil && b.BaseSequence() > v.lowest {
			return nil, refuse(kafka.OutOfOrderSequenceNumber, "sequence %d of producer id %d comes before %d is written", b.BaseSequence(), id, v.lowest)
		}
		if len(rest) > 0 {
			if staged == nil {
				staged = producers{}
			}
			if p != nil && !ok {
				c := *p
				staged[id] = &c
			}
			staged.note(b)
		}
	}
	return nil, nil
}

// ExpireProducers removes the producers idle for producer.id.expiration.ms and returns their
// number. A producer with an open transaction stays.
func (l *Log) ExpireProducers(now time.Time) int {
	idle := l.opts.ProducerIDExpiration
	if idle <= 0 {
		idle = DefaultProducerIDExpiration
	}
	before, due := len(l.producers), now.UnixMilli()-idle.Milliseconds()
	maps.DeleteFunc(l.producers, func(id int64, p *producer) bool {
		_, open := l.txns.open[id]
		return !open && p.lastTime <= due
	})
	maps.DeleteFunc(l.verifying, func(_ int64, v *verification) bool { return v.since <= due })
	return before - len(l.producers)
}

// ProducerState is what a log knows of a producer, as DescribeProducers reports it.
type ProducerState struct {
	ProducerID            int64
	ProducerEpoch         int16
	LastSequence          int32 // -1 if it has written no records under this epoch
	LastTimestamp         int64 // ms
	CoordinatorEpoch      int32 // of its last marker, or -1
	CurrentTxnStartOffset int64 // -1 without an open transaction
}

// ActiveProducers returns the known producers, sorted by id.
func (l *Log) ActiveProducers() []ProducerState {
	var out []ProducerState
	for _, id := range slices.Sorted(maps.Keys(l.producers)) {
		p := l.producers[id]
		out = append(out, ProducerState{id, p.epoch, p.newest().last, p.lastTime, p.coordinatorEpoch, l.txns.firstOffset(id)})
	}
	return out
}
