package commitlog

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Memory counts what the logs of one broker hold in memory, all of them without an
// exception, and makes room when that is too much. It belongs to the goroutine of
// the logs.
//
// The trap: a chunk counts with all of its room, not with the bytes in it, for
// that is what it costs. So what is counted is above what the logs' Size says.
type Memory struct {
	limit  int64
	held   int64
	again  int64 // above it Shrink looks at the chunks again, while nothing is committed
	born   int64 // chunks so far
	now    time.Time
	looked time.Time // at the last Shrink
	topics map[string]*share
}

// share is what the logs of one topic hold.
type share struct {
	topic string
	held  int64
	logs  map[*Log]int // how many chunks each has
}

// NewMemory makes the account of logs that may hold about limit bytes together;
// negative: there is no bound.
func NewMemory(limit int64) *Memory { return &Memory{limit: limit, topics: map[string]*share{}} }

// Held is how many bytes the logs hold.
func (m *Memory) Held() int64 { return m.held }

// Limit is how many they may hold.
func (m *Memory) Limit() int64 { return m.limit }

// Tell says what time it is: some records may go only when they are old enough.
func (m *Memory) Tell(now time.Time) {
	if m == nil {
		return
	}
	if m.now = now; now.Sub(m.looked) >= time.Second {
		m.again = 0
	}
}

// take counts a chunk of a log. One that takes the place of others is as old as they.
func (m *Memory) take(l *Log, s *segment) {
	if m == nil || s.path != "" || s.memory != nil {
		return
	}
	t := m.topics[l.opts.Topic]
	if t == nil {
		t = &share{topic: l.opts.Topic, logs: map[*Log]int{}}
		m.topics[l.opts.Topic] = t
	}
	if m.born++; s.born == 0 {
		s.born = m.born
	}
	s.memory, s.owner, s.held = m, l, int64(cap(s.mem))
	m.held += s.held
	t.held += s.held
	t.logs[l]++
}

// release says that a segment's memory is not held any more.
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

// Over tells whether Shrink has something to do. It is cheap.
func (m *Memory) Over() bool { return m.Full() && m.held > m.again }

// Full tells that the logs hold more than they may, but for an eighth that is for
// topics which hold little. After a Shrink it means that nothing can go now.
func (m *Memory) Full() bool { return m != nil && m.limit >= 0 && m.held > m.limit-m.limit/8 }

// Refuses tells whether a log should take nothing: the memory is full, and its topic
// holds more than others, or nothing at all is left.
func (m *Memory) Refuses(l *Log) bool {
	if !m.Full() {
		return false
	}
	t := m.topics[l.opts.Topic]
	return m.held > m.limit || t != nil && t.held >= m.held/int64(len(m.topics))
}

// committed says that a high watermark rose: what it held may go now.
func (m *Memory) committed() {
	if m != nil {
		m.again = 0
	}
}

// Shrink makes room, and a sixteenth more than is needed, so that it need not be
// called at every append. The topics that hold the most give,
// until they hold no more than others; a quiet one keeps its records. Those of
// compacted topics are compacted, others lose their oldest records. What reaches
// above a high watermark stays: whoever is in the ISR may yet have to copy it. It
// gives the logs that begin later than before.
func (m *Memory) Shrink() (begun []*Log) {
	if !m.Over() {
		return nil
	}
	m.looked = m.now
	starts := map[*Log]int64{}
	shares := slices.SortedFunc(maps.Values(m.topics), func(a, b *share) int {
		return cmp.Or(cmp.Compare(b.held, a.held), cmp.Compare(a.topic, b.topic))
	})
	m.level(shares, m.limit-m.limit/8-m.limit/16, starts)
	for len(shares) > 0 && m.held > m.limit { // the largest cannot give: no more than is needed, of the next ones
		m.level(shares, m.limit, starts)
		shares = shares[1:]
	}
	m.again = 0
	if m.Full() { // nothing more may go now: not before some more has come
		m.again = m.held + m.limit/16
	}
	for l, start := range starts {
		if l.start > start {
			begun = append(begun, l)
		}
	}
	return begun
}

// level lets the largest shares, which come first, shrink to one level, at which
// all hold the target together.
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

// reduce makes one topic hold less, if that can be.
func (m *Memory) reduce(t *share, level, target int64, starts map[*Log]int64) {
	enough := func() bool { return t.held <= level || m.held <= target }
	var old []*segment
	logs := slices.SortedFunc(maps.Keys(t.logs), func(a, b *Log) int { return cmp.Compare(a.segments[0].born, b.segments[0].born) })
	for _, l := range logs {
		if _, ok := starts[l]; !ok {
			starts[l] = l.start
		}
		if l.opts.Compacted || l.opts.Kept {
			l.squeeze(m.now)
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
	slices.SortFunc(old, func(a, b *segment) int { return cmp.Compare(a.born, b.born) })
	for _, s := range old {
		if enough() {
			return
		}
		if l := s.owner; l != nil {
			_ = l.RaiseStart(s.next) // it is below the high watermark, and there is no disk that could fail
		}
	}
}

// squeeze compacts a log before its time, its last segment included, which ends
// by that. It does so only where an eighth of the log is new: the work is in
// proportion to what was written then.
func (l *Log) squeeze(now time.Time) {
	stable, fresh := l.LastStableOffset(), int64(0)
	for _, s := range l.segments {
		if s.next > l.cleaned && s.next <= stable {
			fresh += s.size
		}
	}
	if fresh == 0 || fresh < l.size/8 {
		return
	}
	l.rollAt(stable)
	// Records that cannot be unpacked stay as they are.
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
