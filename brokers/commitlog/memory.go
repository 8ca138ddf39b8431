package commitlog

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Memory tracks the memory used by all logs of a broker and evicts records to enforce a limit. It
// must be used from the goroutine that owns the logs. It counts the capacity of chunks, so Held
// exceeds the sum of the logs' sizes.
type Memory struct {
	limit      int64
	held       int64
	retryAbove int64 // usage above which a Shrink that could not free enough is retried
	serial     int64 // number of chunks allocated so far
	now        time.Time
	lastShrink time.Time
	topics     map[string]*share
}

// share is the memory usage of one topic.
type share struct {
	topic string
	held  int64
	logs  map[*Log]int // how many chunks each has
}

// NewMemory returns a Memory with an approximate limit in bytes. A negative limit means none.
func NewMemory(limit int64) *Memory { return &Memory{limit: limit, topics: map[string]*share{}} }

// Held returns how many bytes the logs hold.
func (m *Memory) Held() int64 { return m.held }

// Limit returns the limit passed to NewMemory.
func (m *Memory) Limit() int64 { return m.limit }

// Tell sets the current time, which decides whether records are old enough to be compacted.
func (m *Memory) Tell(now time.Time) {
	if m == nil {
		return
	}
	if m.now = now; now.Sub(m.lastShrink) >= time.Second {
		m.retryAbove = 0
	}
}

// take starts counting a chunk. A chunk that replaces others keeps their age.
func (m *Memory) take(l *Log, s *segment) {
	if m == nil || s.path != "" || s.memory != nil {
		return
	}
	t := m.topics[l.opts.Topic]
	if t == nil {
		t = &share{topic: l.opts.Topic, logs: map[*Log]int{}}
		m.topics[l.opts.Topic] = t
	}
	if m.serial++; s.serial == 0 {
		s.serial = m.serial
	}
	s.memory, s.owner, s.held = m, l, int64(cap(s.mem))
	m.held += s.held
	t.held += s.held
	t.logs[l]++
}

// release stops counting the segment's memory.
func (s *segment) release() {
	m := s.memory
	if m == nil {
		return
	}
	t := m.topics[s.owner.opts.Topic]
	m.held -= s.held
	t.held -= s.held
	if t.logs[s.owner]--; t.logs[s.owner] == 0 {
		delete(t.logs, s.owner)
	}
	if len(t.logs) == 0 {
		delete(m.topics, t.topic)
	}
	s.memory, s.owner = nil, nil
}

// Over reports whether Shrink has something to do. It is cheap.
func (m *Memory) Over() bool { return m.Full() && m.held > m.retryAbove }

// Full reports whether usage exceeds seven eighths of the limit; the rest is reserved for small
// topics. Right after Shrink, it means that nothing more can be evicted yet.
func (m *Memory) Full() bool { return m != nil && m.limit >= 0 && m.held > m.limit-m.limit/8 }

// Refuses reports whether appends to l should be rejected: the limit is exceeded, or memory is Full
// and the topic uses at least the average.
func (m *Memory) Refuses(l *Log) bool {
	if !m.Full() {
		return false
	}
	t := m.topics[l.opts.Topic]
	return m.held > m.limit || t != nil && t.held >= m.held/int64(len(m.topics))
}

// committed is called when a high watermark advances, which may make records evictable.
func (m *Memory) committed() {
	if m != nil {
		m.retryAbove = 0
	}
}

// Shrink frees memory and returns the logs whose start offset advanced. It frees an extra sixteenth
// of the limit so that it need not run on every append. The largest topics shrink first, by
// compaction or by losing their oldest records. Records above the high watermark stay, because
// followers in the ISR may still need them.
func (m *Memory) Shrink() (advanced []*Log) {
	if !m.Over() {
		return nil
	}
	m.lastShrink = m.now
	starts := map[*Log]int64{}
	shares := slices.SortedFunc(maps.Values(m.topics), func(a, b *share) int {
		return cmp.Or(cmp.Compare(b.held, a.held), cmp.Compare(a.topic, b.topic))
	})
	m.level(shares, m.limit-m.limit/8-m.limit/16, starts)
	for len(shares) > 0 && m.held > m.limit { // the largest cannot shrink: take the minimum from the others
		m.level(shares, m.limit, starts)
		shares = shares[1:]
	}
	m.retryAbove = 0
	if m.Full() { // nothing more is evictable; retry after further growth
		m.retryAbove = m.held + m.limit/16
	}
	for l, start := range starts {
		if l.start > start {
			advanced = append(advanced, l)
		}
	}
	return advanced
}

// level shrinks the largest shares to a common size at which total usage meets target. The shares
// are sorted by decreasing size.
func (m *Memory) level(shares []*share, target int64, starts map[*Log]int64) {
	surplus, level := m.held-target, int64(0)
	sum := int64(0)
	for i, s := range shares {
		sum += s.held
		level = max(0, (sum-surplus)/int64(i+1))
		if i+1 == len(shares) || shares[i+1].held <= level {
			break
		}
	}
	for _, s := range shares {
		if s.held > level && m.held > target {
			m.reduce(s, level, target, starts)
		}
	}
}

// reduce shrinks one topic, as far as possible, until it reaches level or the total reaches target.
func (m *Memory) reduce(t *share, level, target int64, starts map[*Log]int64) {
	enough := func() bool { return t.held <= level || m.held <= target }
	var old []*segment
	logs := slices.SortedFunc(maps.Keys(t.logs), func(a, b *Log) int { return cmp.Compare(a.segments[0].serial, b.segments[0].serial) })
	for _, l := range logs {
		if _, ok := starts[l]; !ok {
			starts[l] = l.start
		}
		if l.opts.Compacted || l.opts.Kept {
			l.compactEarly(m.now)
		}
		if enough() {
			return
		}
		if l.opts.Kept {
			continue
		}
		for _, s := range l.segments {
			if s.next > l.high || s.size == 0 {
				break
			}
			old = append(old, s)
		}
	}
	slices.SortFunc(old, func(a, b *segment) int { return cmp.Compare(a.serial, b.serial) })
	for _, s := range old {
		if enough() {
			return
		}
		if l := s.owner; l != nil {
			_ = l.RaiseStart(s.next) // cannot fail in memory and below the high watermark
		}
	}
}

// compactEarly rolls the active segment and compacts the log. It requires that an eighth of the log
// is new, which keeps the work proportional to the bytes appended, or that its tombstones and markers
// have expired: a log that they fill takes nothing new.
func (l *Log) compactEarly(now time.Time) {
	stable, fresh := l.LastStableOffset(), int64(0)
	for _, s := range l.segments {
		if s.next > l.cleaned && s.next <= stable {
			fresh += s.size
		}
	}
	expired := l.expiry > 0 && l.expiry <= now.UnixMilli()
	if !expired && (fresh == 0 || fresh < l.size/8) {
		return
	}
	l.rollAt(stable)
	// Records that cannot be decompressed stay as they are.
	_, _ = l.Compact(now, l.opts.Tombstones)
}

// rollAt ends a segment in memory after its last chunk below an offset. Under load
// the newest chunk is never committed, and must not keep the others from compaction.
func (l *Log) rollAt(offset int64) {
	i := slices.IndexFunc(l.segments, func(s *segment) bool { return s.next > offset })
	if i < 0 {
		l.ended = true
		return
	}
	earlier := int64(0)
	for _, s := range l.runAt(i) {
		s.run, s.earlier = l.segments[i].base, earlier
		earlier += s.size
	}
}
