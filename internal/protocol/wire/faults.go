package wire

import (
	"net"
	"sync"
	"time"
)

// A faulty client tends to reconnect at once and repeat its mistake, so each kind of
// fault is logged once per host and faultPause, with a count. At most maxFaults kinds are
// tracked.
const (
	faultPause = time.Minute
	maxFaults  = 256
)

// fault is one kind of fault of one host.
type fault struct {
	host         string
	reason       string
	key, version int16
}

// faults limits the rate at which client errors are logged.
type faults struct {
	mu     sync.Mutex
	logged map[fault]*loggedFault
	full   time.Time // when the table last overflowed
}

type loggedFault struct {
	at   time.Time
	more int // occurrences since then
}

// note counts an error. It reports whether to log it, and how many like it were suppressed.
func (f *faults) note(remote net.Addr, c *clientError, now time.Time) (more int, report bool) {
	host, _, err := net.SplitHostPort(remote.String())
	if err != nil {
		host = remote.String()
	}
	kind := fault{host, c.reason, c.key, c.version}
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.logged[kind]
	switch {
	case t == nil && len(f.logged) >= maxFaults && now.Sub(f.full) < faultPause:
		return 0, false
	case t == nil:
		if len(f.logged) >= maxFaults {
			f.logged, f.full = nil, now
		}
		if f.logged == nil {
			f.logged = map[fault]*loggedFault{}
		}
		f.logged[kind] = &loggedFault{at: now}
		return 0, true
	case now.Sub(t.at) < faultPause:
		t.more++
		return 0, false
	}
	more = t.more
	t.at, t.more = now, 0
	return more, true
}
