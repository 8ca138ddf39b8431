package brokers

import (
	"slices"
	"time"
)

// minISR is the number of in-sync replicas that acks=all asks for (spec/broker.md §7.6).
func (b *Broker) minISR(p *partition) int {
	n := p.topic.config.MinISR
	if b.does.effectiveMinISR {
		n = min(n, max(1, len(p.assignment.Replicas)))
	}
	return n
}

// advanceWatermark moves the high watermark of a partition led here as far as its followers
// allow, and reports whether it moved (spec/broker.md §7.2). It is called after
// each append, each fetch that changed a follower's end, each change of the ISR,
// and never by time alone.
func (b *Broker) advanceWatermark(now time.Time, p *partition) bool {
	if b.does.effectiveMinISR && len(p.isr.isr) < b.minISR(p) {
		return false
	}
	end := p.log.LogEndOffset()
	to := end
	maximal := p.isr.maximal()
	for i := range p.remotes {
		r := &p.remotes[i]
		if r.end < to && (slices.Contains(maximal, r.id) || b.holdsWatermark(now, p, r, end)) {
			to = r.end
		}
	}
	if !p.log.RaiseHighWatermark(to) {
		return false
	}
	b.markDirty(p)
	b.wake(p, wakeFetches|wakeProduces|wakeDeletes)
	b.endProlongedWaits(now, p)
	return true
}

// holdsWatermark reports whether a follower outside the maximal ISR keeps the high
// watermark back.
func (b *Broker) holdsWatermark(now time.Time, p *partition, r *remote, end int64) bool {
	if !b.does.waitsForOutsiders || b.does.outsidersMustLive && !b.eligible(r.id) {
		return false
	}
	r.renew(b)
	return r.caughtUpAt(b.wall(now).UnixMilli(), end, b.lagTime(p))
}

// Kinds of delayed requests to recheck at the end of a step.
const (
	wakeFetches uint8 = 1 << iota
	wakeProduces
	wakeDeletes
	woken // it is in Broker.woken
)

// wake schedules a recheck of p's delayed requests before the step ends.
func (b *Broker) wake(p *partition, what uint8) {
	if p.wake&woken == 0 {
		p.wake |= woken
		b.woken = append(b.woken, p)
	}
	p.wake |= what
}

// wakeAll rechecks the delayed requests of all changed partitions, including those that
// change meanwhile.
func (b *Broker) wakeAll(now time.Time) {
	for i := 0; i < len(b.woken); i++ {
		p := b.woken[i]
		what := p.wake
		p.wake = 0
		if what&wakeFetches != 0 {
			b.completeFetches(now, p)
		}
		if what&wakeProduces != 0 {
			b.completeProduces(p)
		}
		if what&wakeDeletes != 0 {
			b.completeDeletes(p)
		}
	}
	clear(b.woken)
	b.woken = b.woken[:0]
}
