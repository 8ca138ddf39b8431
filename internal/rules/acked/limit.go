package acked

import (
	"fmt"
	"maps"
	"slices"
)

// makeRoom frees a quarter of a Ledger that is over its limit. It gives up detail before it gives up
// offsets, and what is old before what is new.
func (l *Ledger) makeRoom() {
	if l.ranges <= l.limit {
		return
	}
	l.reportLate()
	steps := []func(*Account){
		(*Account).shrink,
		(*Account).dropDeleted,
		func(a *Account) { a.merge(len(a.ranges) / 2) },
		func(a *Account) { a.merge(len(a.ranges)) },
		(*Account).forgetOlderHalf,
	}
	for _, step := range steps {
		if l.ranges <= l.limit-l.limit/4 {
			break
		}
		for _, a := range l.accounts() {
			step(a)
			a.dropMarkers()
		}
	}
	maps.DeleteFunc(l.latest, func(_ int64, t *Transaction) bool { return t.outcome != undecided })
	maps.DeleteFunc(l.named, func(_ string, t *Transaction) bool { return t.outcome != undecided })
	l.closed = slices.DeleteFunc(l.closed, func(a *Account) bool { return len(a.ranges) == 0 })
}

// shrink frees the memory of ranges that earlier rounds have removed. Otherwise each partition that was once
// busy would keep enough for the whole limit.
func (a *Account) shrink() {
	if cap(a.ranges) > 4*len(a.ranges) {
		a.ranges = slices.Clone(a.ranges)
	}
}

// merge joins the neighbors among the first n ranges that have the same epoch and the same fate.
func (a *Account) merge(n int) {
	out := a.ranges[:0]
	for i := range n {
		s, last := &a.ranges[i], len(out)-1
		ordinary := a.forgetTransaction(s)
		if i == 0 || !ordinary || out[last].txn != nil || out[last].epoch != s.epoch || out[last].lostIn != s.lostIn {
			out = append(out, *s)
			continue
		}
		m := &out[last]
		m.next, m.merged, m.withheld = s.next, true, false
		if m.client != s.client {
			m.client = ""
		}
		if m.acks != s.acks {
			m.acks = 0
		}
	}
	a.setRanges(append(out, a.ranges[n:]...))
}

func (a *Account) forgetOlderHalf() {
	n := (len(a.ranges) + 1) / 2
	a.ledger.giveUp(Change{Reason: fmt.Sprintf("the cluster keeps %d ranges of acknowledged offsets, and has had to forget some", a.ledger.limit)})
	a.setRanges(slices.Clone(a.ranges[n:]))
}
