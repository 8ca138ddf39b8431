package commitlog

import "time"

// Dirty is DirtyAt for the time of the last append.
func (l *Log) Dirty() (dirty, total int64) { return l.DirtyAt(time.UnixMilli(l.now)) }

// RecoveredBytes returns the number of bytes that Open truncated.
func (l *Log) RecoveredBytes() int64 {
	if l.disk == nil {
		return 0
	}
	return l.disk.cut
}

// Producers returns the number of known idempotent producers.
func (l *Log) Producers() int { return len(l.producers) }
