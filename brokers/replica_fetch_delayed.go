package brokers

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A fetch that finds too little waits at its partitions, like Kafka's DelayedFetch. doc.go says when a wait is prolonged.

// delayedFetch is a fetch that waits for data.
type delayedFetch struct {
	alarm
	Fetch
	parts     []*partition // of the rows; nil: the row is not waited for
	since     time.Time
	prolonged bool // waits beyond MaxWait while there is nothing to return
	done      bool
}

// fetchWait is one row of a consumer's delayed fetch, listed at its partition.
type fetchWait struct {
	f   *delayedFetch
	row int
}

// delay parks a fetch until there is data or MaxWait has passed.
func (m *replicaManager) delay(e Fetch, parts []*partition, hindered bool) {
	f := &delayedFetch{Fetch: e, parts: parts, since: m.now}
	mustAnswer := false
	for i, p := range parts {
		if p == nil {
			continue
		}
		if e.Request.Replica < 0 {
			p.delayed.fetches = append(p.delayed.fetches, fetchWait{f, i})
			continue
		}
		r := p.remote(e.Request.Replica)
		r.waits, r.row = f, i
		mustAnswer = mustAnswer || !slices.Contains(p.isr.ISR(), r.ID()) || e.Request.Rows[i].hasStaleOffsets(p)
	}
	if e.fail != nil {
		m.local[e.Request] = f
	}
	// Do not prolong if every fetch may move the high watermark, or if the follower has
	// partitions in backoff. Nor if it is throttled or slowed: a prolonged fetch counts as caught up.
	r := e.Request
	f.prolonged = r.prolong && !r.inBackoff && !hindered && r.MinBytes <= 1 && !m.does.everyFetchRaises
	if !f.prolonged || mustAnswer {
		m.alarms.set(f, m.now.Add(r.MaxWait))
	}
}

// lastTurn returns when a prolonged fetch would last have been sent again.
func (f *delayedFetch) lastTurn(now time.Time) time.Time {
	wait := f.Request.MaxWait
	return f.since.Add(now.Sub(f.since) / wait * wait)
}

// endAtTimeout makes a prolonged fetch end at its next regular timeout. f may be nil.
func (f *delayedFetch) endAtTimeout(e *env) {
	if f != nil && !f.done && f.pos == 0 {
		e.alarms.set(f, f.lastTurn(e.now).Add(f.Request.MaxWait))
	}
}

// endWaitsFor ends the prolonged fetches of the partitions that r removes from the metadata cache, so
// that they are refused like those that come through the port.
func (m *replicaManager) endWaitsFor(r *control.UpdateMetadataRequest) {
	if r.Metadata == nil || len(m.local) == 0 {
		return
	}
	for _, s := range r.Partitions {
		if s.Leader != kafka.LeaderDuringDelete {
			continue
		}
		if p := m.partitions[s.TopicPartition]; p != nil {
			p.endProlongedWaits()
		}
	}
}

// logStartMoved makes waiting followers learn of a new log start offset. Consumers may get on too: the last
// stable offset is never below it.
func (p *partition) logStartMoved() {
	if len(p.delayed.fetches) > 0 {
		p.wake(wakeFetches)
	}
	if p.role == leader {
		p.endProlongedWaits()
	}
}

// completeFetches answers the fetches waiting for p that now have enough data or an error.
func (m *replicaManager) completeFetches(p *partition) {
	gone := m.partitions[p.tp] != p || p.offline || p.log == nil
	for i := range p.remotes {
		r := &p.remotes[i]
		if r.waits == nil {
			continue
		}
		stale := m.does.answersStaleHW && !gone && p.log.HighWatermark() > r.sentWatermark
		if gone || stale || m.enough(r.waits, p, r.row) {
			m.complete(r.waits)
		}
	}
	for i := 0; i < len(p.delayed.fetches); {
		w := p.delayed.fetches[i]
		if !gone && !m.enough(w.f, p, w.row) {
			i++
			continue
		}
		m.complete(w.f) // takes it out of the list
	}
}

// enough reports whether a delayed fetch can be answered after a change of p.
func (m *replicaManager) enough(f *delayedFetch, p *partition, row int) bool {
	r := f.Request
	if !r.mayRead(p) {
		return true
	}
	requested := &r.Rows[row]
	limit := r.limit(p)
	switch {
	case p.checkEpoch(requested.LeaderEpoch) != kafka.NoError:
		return true
	case requested.Offset > p.log.LogEndOffset() || requested.Offset < p.log.LogStartOffset():
		return true
	case requested.Offset >= limit:
		return false
	case !f.prolonged && m.leaderWithholds(p, r.Replica):
		return false
	case r.MinBytes <= 1:
		return true
	}
	return m.hasMinBytes(r, f.parts)
}

// hasMinBytes reports whether the logs have enough for a fetch. As in Kafka, each row counts up to its limit, although
// the answer has only whole batches. Otherwise a minimum at or near those limits could never be reached.
func (m *replicaManager) hasMinBytes(r *FetchRequest, parts []*partition) bool {
	sum := 0
	for i, p := range parts {
		row := &r.Rows[i]
		if p == nil || p.log == nil || row.Offset >= r.limit(p) || m.leaderWithholds(p, r.Replica) {
			continue
		}
		if p.log.InOlderSegment(row.Offset, r.limit(p)) {
			return true
		}
		records, err := p.log.Read(row.Offset, row.MaxBytes, r.limit(p), true)
		if err != nil {
			return true
		}
		sum += row.countedBytes(records, r.limit(p))
		if sum >= r.MinBytes { // the other rows may have a hundred times as much to read
			return true
		}
	}
	return false
}

// countedBytes returns how much of the row's limit is filled, given what a read with that limit has returned.
func (row *FetchRow) countedBytes(records [][]byte, limit int64) int {
	if len(records) == 0 {
		return 0
	}
	if nextDidNotFit := lastOffset(records[len(records)-1])+1 < limit; nextDidNotFit {
		return row.MaxBytes
	}
	n := 0
	for _, batches := range records {
		n += len(batches)
	}
	return min(n, row.MaxBytes)
}

// complete ends a wait: the rows are read a second time.
func (m *replicaManager) complete(f *delayedFetch) {
	if f.done {
		return
	}
	m.forgetFetch(f)
	pass := reading{m: m, r: f.Request, again: true}
	pass.run(f.parts)
	pass.answer(f.Reply)
}

// forgetFetch removes a delayed fetch from all lists without answering it.
func (m *replicaManager) forgetFetch(f *delayedFetch) {
	f.done = true
	m.alarms.stop(f)
	delete(m.local, f.Request)
	for i, p := range f.parts {
		if p == nil {
			continue
		}
		if f.Request.Replica >= 0 {
			if r := p.remote(f.Request.Replica); r != nil && r.waits == f {
				r.countProlongedFetch(p.shared.env)
				r.waits = nil
			}
			continue
		}
		for n, w := range p.delayed.fetches {
			if w.f == f && w.row == i {
				p.delayed.fetches = slices.Delete(p.delayed.fetches, n, n+1)
				break
			}
		}
	}
}

// interrupted ends the wait of a follower in this OS process, which wants to ask
// for something else.
type interrupted struct{ request *FetchRequest }

// expireFetch answers the fetch when MaxWait has passed.
func (m *replicaManager) expireFetch(f *delayedFetch) {
	if f.Request.Replica >= 0 {
		m.counters.FollowerFetchExpires++
	} else {
		m.counters.ConsumerFetchExpires++
	}
	m.complete(f)
}

// failLocalFetches breaks the connections of the followers in this OS process.
func (m *replicaManager) failLocalFetches() {
	for _, f := range m.local {
		f.fail(ErrDown)
	}
}

// waitsOfBroker returns all fetches of a follower that wait here.
func (m *replicaManager) waitsOfBroker(id kafka.BrokerID) []*delayedFetch {
	seen := map[*delayedFetch]bool{}
	var out []*delayedFetch
	for _, p := range m.partitions {
		if r := p.remote(id); r != nil && r.waits != nil && !seen[r.waits] {
			seen[r.waits] = true
			out = append(out, r.waits)
		}
	}
	return out
}
