package brokers

import "slices"

// A broker may host 100,000 partitions, most of them idle. These two lists spare it a walk over all of them.
// Each partition has a flag for each list, so that it is listed only once.

// suspects are the led partitions whose ISR may have to shrink. Kafka's timer checks all partitions, and ours
// only those in which a member may be behind: after an append, a LeaderAndIsr or a new ISR.
type suspects struct{ partitions []*partition }

func (s *suspects) add(p *partition) {
	if !p.suspected && len(p.isr.ISR()) > 1 {
		p.suspected = true
		s.partitions = append(s.partitions, p)
	}
}

// remaining drops the partitions whose ISR cannot shrink, and returns the others.
func (s *suspects) remaining() []*partition {
	s.partitions = slices.DeleteFunc(s.partitions, func(p *partition) bool {
		p.suspected = p.isrCanShrink()
		return !p.suspected
	})
	return s.partitions
}

// wakeQueue has the partitions whose delayed requests must be checked before the step ends.
type wakeQueue struct{ partitions []*partition }

// Kinds of delayed requests.
const (
	wakeFetches uint8 = 1 << iota
	wakeProduces
	wakeDeletes

	wakeEvery = wakeFetches | wakeProduces | wakeDeletes
)

// wake schedules a check of some kinds of p's delayed requests.
func (p *partition) wake(kinds uint8) {
	if p.delayed.toWake == 0 {
		queue := &p.shared.woken
		queue.partitions = append(queue.partitions, p)
	}
	p.delayed.toWake |= kinds
}

// drain calls check for each partition, also for those that check itself wakes.
func (q *wakeQueue) drain(check func(p *partition, kinds uint8)) {
	for i := 0; i < len(q.partitions); i++ {
		p := q.partitions[i]
		kinds := p.delayed.toWake
		p.delayed.toWake = 0
		check(p, kinds)
	}
	clear(q.partitions)
	q.partitions = q.partitions[:0]
}
