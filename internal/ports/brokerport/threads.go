package brokerport

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	// slowRead is how long a read may take before the broker counts as cut off. A session notices
	// a silent link only after two thirds of its timeout.
	slowRead = 500 * time.Millisecond
	// sessionRetry is the pause before a read is repeated whose session has expired.
	sessionRetry = 10 * time.Millisecond
)

// requestThreads counts the requests that wait for ZooKeeper. In Kafka each holds one of
// num.io.threads threads, and a broker without a free one answers nothing. The control plane
// listener does not use those threads. It has a single one of its own.
type requestThreads struct {
	mu    sync.Mutex
	free  int64
	freed atomic.Pointer[chan struct{}] // nil while a thread is free
}

func (t *requestThreads) hold() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.free--
	if t.free == 0 {
		t.freed.Store(new(make(chan struct{})))
	}
}

func (t *requestThreads) release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.free++
	if t.free == 1 {
		close(*t.freed.Swap(nil))
	}
}

// untilFree returns nil, or a channel that is closed when a thread is free again.
func (t *requestThreads) untilFree() <-chan struct{} {
	if freed := t.freed.Load(); freed != nil {
		return *freed
	}
	return nil
}

// threadsOf returns the threads that serve a listener. It is called for every request.
func (p *Port) threadsOf(listener string) *requestThreads {
	if p.controlPlane != "" && strings.EqualFold(p.controlPlane, listener) {
		return &p.controlThread
	}
	return &p.dataThreads
}

// patience returns how long a read may take before the broker counts as cut off.
func (p *Port) patience() time.Duration {
	if p.connected != nil && !p.connected() {
		return 0
	}
	return slowRead
}

// holdThread takes a request thread for a read. A data thread is held only while the broker is cut
// off, so that reads never delay a healthy broker's other requests. The control plane's thread is
// held at once: otherwise a control request could overtake a read on a link that has just gone silent.
func (l *Listener) holdThread() (release func()) {
	threads := l.threadsOf(l.name)
	if threads == &l.controlThread {
		threads.hold()
		return threads.release
	}
	held := make(chan struct{})
	cutOff := time.AfterFunc(l.patience(), func() {
		threads.hold()
		close(held)
	})
	return func() {
		if !cutOff.Stop() {
			<-held
			threads.release()
		}
	}
}

// awaitZooKeeper repeats read until ZooKeeper answers it, in this session or a later one. As in
// Kafka, a client that disconnects does not end the wait; only Close does.
func (l *Listener) awaitZooKeeper(read func(context.Context) error) error {
	release := l.holdThread()
	defer release()
	for {
		err := l.withZooKeeper(l.ctx, func() error { return read(l.ctx) })
		if !errors.Is(err, zkpaths.ErrSessionExpired) || ctxtime.Sleep(l.ctx, sessionRetry) != nil {
			return err
		}
	}
}
