package commitlog

import (
	"slices"
	"sync/atomic"
	"time"
)

// Memory counts the memory that the logs of one broker use, against a limit that it may share with other
// brokers. It must be used from the goroutine that owns the logs. It counts the capacity of chunks, so
// Held exceeds the sum of the logs' sizes.
type Memory struct {
	limit  int64
	all    *atomic.Int64    // bytes of all brokers that share the limit
	topics map[string]int64 // bytes of each topic on this broker
}

// NewMemory returns a Memory with an approximate limit in bytes. A negative limit means none.
// Memories with the same counter share the limit; nil gives it a counter of its own.
func NewMemory(limit int64, counter *atomic.Int64) *Memory {
	if counter == nil {
		counter = new(atomic.Int64)
	}
	return &Memory{limit: limit, all: counter, topics: map[string]int64{}}
}

// Held returns how many bytes the logs that share the limit hold.
func (m *Memory) Held() int64 { return m.all.Load() }

// HeldBy returns how many bytes a topic holds on this broker.
func (m *Memory) HeldBy(topic string) int64 { return m.topics[topic] }

// Limit returns the limit passed to NewMemory.
func (m *Memory) Limit() int64 { return m.limit }

// Tight reports whether seven eighths of the limit are used.
func (m *Memory) Tight() bool { return m != nil && m.limit >= 0 && m.Held() > m.limit-m.limit/8 }

// Full reports whether the limit is exceeded.
func (m *Memory) Full() bool { return m.Tight() && m.Held() > m.limit }

// take starts counting a chunk.
func (m *Memory) take(l *Log, s *segment) {
	if m == nil || s.path != "" || s.owner != nil {
		return
	}
	s.owner, s.held = l, int64(cap(s.mem))
	m.add(l.opts.Topic, s.held)
}

// release stops counting the segment's memory.
func (s *segment) release() {
	if l := s.owner; l != nil {
		l.opts.Memory.add(l.opts.Topic, -s.held)
		s.owner = nil
	}
}

func (m *Memory) add(topic string, bytes int64) {
	m.all.Add(bytes)
	if m.topics[topic] += bytes; m.topics[topic] == 0 {
		delete(m.topics, topic)
	}
}

// CompactEarly rolls the active segment and compacts the log. It requires that an eighth of the log
// is new, which keeps the work proportional to the bytes appended, or that its tombstones and markers
// have expired: a log that they fill takes nothing new.
func (l *Log) CompactEarly(now time.Time, tombstones time.Duration) {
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
	_, _ = l.Compact(now, tombstones)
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
