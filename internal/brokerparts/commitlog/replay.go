package commitlog

import (
	"maps"
	"slices"
)

// replay derives the state of producers and transactions from batches, in their order, and from the
// snapshots between them. The batches are the better source as far as they go: they have a producer's
// last five sequences and cannot be out of date. Snapshots add what was removed from the log.
type replay struct {
	disk      *disk
	snapshots []int64 // not yet reached, ascending
	next      int64   // offset after the last batch or snapshot
	producers producers
	txns      transactions
	unseen    map[int64]bool // producers whose open transaction only a snapshot tells of
}

// note takes the next batch. A control batch must be whole; of others the header is enough.
func (r *replay) note(b Batch) error {
	if err := r.reach(b.BaseOffset()); err != nil {
		return err
	}
	r.next = b.LastOffset() + 1
	r.producers.note(b)
	if b.Transactional() {
		r.txns.note(b)
		if b.Count() > 0 || !b.Control() {
			delete(r.unseen, b.ProducerID())
		}
	}
	return nil
}

// reach applies the snapshots up to an offset, below which no more batches come.
func (r *replay) reach(offset int64) error {
	for ; len(r.snapshots) > 0 && r.snapshots[0] <= offset; r.snapshots = r.snapshots[1:] {
		at := r.snapshots[0]
		if at < r.next {
			continue
		}
		entries, ok, err := r.disk.readSnapshot(at)
		if err != nil {
			return err
		}
		if ok {
			r.apply(entries)
			r.next = at
		}
	}
	if offset > r.next {
		// Compaction has been here, so these transactions have ended, and their markers may be gone.
		r.forgetUnseen()
	}
	return nil
}

func (r *replay) forgetUnseen() {
	for id := range r.unseen {
		r.txns.forget(id)
	}
	r.unseen = nil
}

// apply merges a snapshot. Producers that it lacks have expired. A transaction whose batches were
// seen stays open whatever the snapshot says, or records without a marker would become visible.
func (r *replay) apply(entries []snapshotEntry) {
	r.forgetUnseen()
	seen := r.producers
	r.producers, r.unseen = make(producers, len(entries)), map[int64]bool{}
	for id := range r.txns.open {
		r.producers[id] = seen[id]
	}
	for _, e := range entries {
		id := e.ProducerID
		r.producers[id] = e.restore(seen[id])
		if e.TxnFirstOffset < 0 {
			continue
		}
		if r.txns.firstOffset(id) < 0 {
			r.unseen[id] = true
		}
		r.txns.openAt(id, e.TxnFirstOffset)
	}
}

// restore returns the entry's producer. seen is what the batches tell of it, or nil.
func (e snapshotEntry) restore(seen *producer) *producer {
	p := seen
	if p == nil {
		p = &producer{}
	}
	if p.epoch != e.Epoch || p.lastOffset() != e.LastOffset {
		p.epoch, p.n = e.Epoch, 0
		if e.LastOffset >= 0 {
			p.recent[0], p.n = sequence{e.LastSequence, e.OffsetDelta, e.LastOffset, e.Timestamp}, 1
		}
	}
	p.coordinatorEpoch, p.lastTime, p.until = e.CoordinatorEpoch, e.Timestamp, max(p.until, e.LastOffset)
	return p
}

// rewindProducers undoes what the batches that a truncation removed did to producers and
// transactions. A transaction that lost its marker is open again.
func (l *Log) rewindProducers() error {
	firsts := l.txns.cutEnd(l.end)
	touched := map[int64]*producer{}
	for id, p := range l.producers {
		if p.until < l.end {
			continue
		}
		delete(l.producers, id)
		l.txns.forget(id)
		if p.since < l.end {
			touched[id] = p
		}
	}
	if len(touched) == 0 {
		return nil
	}
	r, err := l.replayFor(touched)
	if err != nil {
		return err
	}
	for id, before := range touched {
		p := r.producers[id]
		if p == nil { // none of its batches are left
			continue
		}
		p.since, l.producers[id] = before.since, p
		if p.n == 0 && p.epoch == before.epoch { // only a marker is left, and sequences go on after it
			kept := slices.DeleteFunc(before.recent[:before.n], func(s sequence) bool { return s.lastOffset >= l.end })
			p.n = uint8(copy(p.recent[:], kept))
		}
		if first := r.txns.firstOffset(id); first >= 0 {
			l.txns.openAt(id, first)
			if first, ok := firsts[id]; ok { // its first batches may be gone
				l.txns.openAt(id, first)
			}
		}
	}
	return nil
}

// replayFor replays as much of the log as the state of some producers depends on.
func (l *Log) replayFor(wanted map[int64]*producer) (*replay, error) {
	r := &replay{disk: l.disk}
	from := l.end
	for _, p := range wanted {
		from = min(from, p.since)
	}
	if at, err := l.newestSnapshot(); err != nil {
		return nil, err
	} else if at >= 0 {
		r.snapshots = []int64{at}
		if from, err = l.recentFrom(wanted, at); err != nil {
			return nil, err
		}
	}
	for _, s := range l.segments[l.segmentOf(from):] {
		var failed error
		if err := s.walk(0, true, func(_ int64, b Batch) bool { failed = r.note(b); return failed == nil }); err != nil {
			return nil, err
		}
		if failed != nil {
			return nil, failed
		}
	}
	return r, r.reach(l.end)
}

// newestSnapshot returns the offset of the newest sound snapshot, or -1.
func (l *Log) newestSnapshot() (int64, error) {
	for l.disk != nil && len(l.disk.snapshots) > 0 {
		at := slices.Max(l.disk.snapshots)
		if _, ok, err := l.disk.readSnapshot(at); ok || err != nil {
			return at, err
		}
	}
	return -1, nil
}

// recentFrom returns an offset, at most limit, from which on the log has the recent batches of the
// wanted producers. A snapshot has only the last of them.
func (l *Log) recentFrom(wanted map[int64]*producer, limit int64) (int64, error) {
	wanted, found := maps.Clone(wanted), map[int64]int{}
	for i := len(l.segments) - 1; i >= 0 && len(wanted) > 0; i-- {
		s := l.segments[i]
		if err := s.walk(0, false, func(_ int64, b Batch) bool {
			if wanted[b.ProducerID()] != nil && !b.Control() {
				found[b.ProducerID()]++
			}
			return true
		}); err != nil {
			return 0, err
		}
		maps.DeleteFunc(wanted, func(id int64, p *producer) bool { return found[id] >= recentBatches || p.since >= s.base })
		limit = min(limit, s.base)
	}
	return limit, nil
}
