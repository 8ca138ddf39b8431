package brokerport

import (
	"context"
	"errors"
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
// num.io.threads threads, and a broker without a free one answers nothing.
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

// patience returns how long a read may take before the broker counts as cut off.
func (p *Port) patience() time.Duration {
	if p.connected != nil && !p.connected() {
		return 0
	}
	return slowRead
}

// awaitZooKeeper repeats read until ZooKeeper answers it, in this session or a later one. As in
// Kafka, a client that disconnects does not end the wait; only Close does. The wait holds a request
// thread only while the broker is cut off, so that reads never delay a healthy broker's other requests.
func (p *Port) awaitZooKeeper(read func(context.Context) error) error {
	held := make(chan struct{})
	cutOff := time.AfterFunc(p.patience(), func() {
		p.threads.hold()
		close(held)
	})
	defer func() {
		if !cutOff.Stop() {
			<-held
			p.threads.release()
		}
	}()
	for {
		err := p.withZooKeeper(p.ctx, func() error { return read(p.ctx) })
		if !errors.Is(err, zkpaths.ErrSessionExpired) || ctxtime.Sleep(p.ctx, sessionRetry) != nil {
			return err
		}
	}
}
