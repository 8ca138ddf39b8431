package commitlog

import (
	"math"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// recentBatches is how many batches per producer are kept to detect duplicates.
const recentBatches = 5

// DefaultProducerIDExpiration is the default of producer.id.expiration.ms.
const DefaultProducerIDExpiration = 24 * time.Hour

// producer is the state of one idempotent producer.
type producer struct {
	epoch    int16
	n        uint8
	lastTime int64                   // of its newest batch, ms
	since    int64                   // offset of its first known batch
	recent   [recentBatches]sequence // n of them, oldest first
}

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
func (p *producer) check(b Batch) error {
	id := b.ProducerID()
	switch {
	case b.ProducerEpoch() < p.epoch:
		return refuse(kafka.InvalidProducerEpoch, "epoch %d of producer id %d is fenced: the current epoch is %d", b.ProducerEpoch(), id, p.epoch)
	case b.ProducerEpoch() > p.epoch:
		if b.BaseSequence() != 0 {
			return refuse(kafka.OutOfOrderSequenceNumber, "sequence %d begins epoch %d of producer id %d: expected 0", b.BaseSequence(), b.ProducerEpoch(), id)
		}
		return nil
	}
	last := int32(-1)
	if p.n > 0 {
		last = p.recent[p.n-1].last
	}
	if !follows(last, b.BaseSequence()) {
		return refuse(kafka.OutOfOrderSequenceNumber, "sequence %d of producer id %d follows %d", b.BaseSequence(), id, last)
	}
	return nil
}

// add records an appended batch.
func (p *producer) add(b Batch) {
	if p.epoch != b.ProducerEpoch() {
		p.epoch, p.n = b.ProducerEpoch(), 0
	}
	p.lastTime = b.MaxTimestamp()
	if b.Control() || b.BaseSequence() < 0 { // transaction markers have no sequence
		return
	}
	if p.n == recentBatches {
		copy(p.recent[:], p.recent[1:])
		p.n--
	}
	p.recent[p.n] = sequence{b.LastSequence(), b.LastOffsetDelta(), b.LastOffset(), b.MaxTimestamp()}
	p.n++
}

// lastOffset returns the last offset of the producer's latest batch, or -1.
func (p *producer) lastOffset() int64 {
	if p.n == 0 {
		return -1
	}
	return p.recent[p.n-1].lastOffset
}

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
		p = &producer{epoch: b.ProducerEpoch(), since: b.BaseOffset()}
		(*ps)[id] = p
	}
	p.add(b)
}

// admit validates the epochs and sequences of one append. If any batch repeats a recent one, admit
// returns the original, and the whole append counts as a duplicate.
func (ps producers) admit(batches []byte) (dup *sequence, err error) {
	var staged producers // state after the earlier batches of this append
	for rest := batches; len(rest) > 0; {
		var b Batch
		if b, rest, err = Next(rest); err != nil {
			return nil, err
		}
		id := b.ProducerID()
		if id < 0 {
			continue
		}
		p, ok := staged[id]
		if !ok {
			p = ps[id]
		}
		if p != nil {
			if s, ok := p.duplicate(b); ok {
				return &s, nil
			}
			if err := p.check(b); err != nil {
				return nil, err
			}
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

// expire removes the producers that were idle for the given time and returns their number.
func (ps producers) expire(now time.Time, idle time.Duration) int {
	n := 0
	for id, p := range ps {
		if now.UnixMilli()-p.lastTime >= idle.Milliseconds() {
			delete(ps, id)
			n++
		}
	}
	return n
}
