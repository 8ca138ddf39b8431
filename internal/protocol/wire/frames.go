package wire

import (
	"context"
	"sync"
	"time"
)

// Every broker of a process receives the metadata of the whole cluster, and all at the same moment.
// If each had a buffer for it, memory would grow with brokers times partitions. So they share
// buffers, and take turns at reading large control requests.
const (
	turns = 16
	// turnLength ends the turn of a request that is still being read, so that a sender that stalls
	// keeps nobody out.
	turnLength = 100 * time.Millisecond
)

var controlFrames = sync.Pool{New: func() any { return new([]byte) }}

// controlFrame is the buffer for one control request, until that is decoded.
type controlFrame struct {
	buf     *[]byte
	endTurn func() // or nil
}

// borrow returns a buffer for a control request of the given size. It waits for a turn if the
// request is large, unless ctx ends.
func (s *Shared) borrow(ctx context.Context, size int64) controlFrame {
	var f controlFrame
	if s != nil && size > small {
		f.endTurn = s.takeTurn(ctx)
	}
	f.buf = controlFrames.Get().(*[]byte)
	return f
}

func (s *Shared) takeTurn(ctx context.Context) (end func()) {
	s.mu.Lock()
	if s.reading == nil {
		s.reading = make(chan struct{}, turns)
	}
	reading := s.reading
	s.mu.Unlock()
	select {
	case reading <- struct{}{}:
	case <-ctx.Done():
		return nil
	}
	timer := time.AfterFunc(turnLength, func() { <-reading })
	return func() {
		if timer.Stop() {
			<-reading
		}
	}
}

// giveBack ends the use of f, which may be zero.
func (f *controlFrame) giveBack() {
	if f.buf != nil {
		controlFrames.Put(f.buf)
	}
	if f.endTurn != nil {
		f.endTurn()
	}
	*f = controlFrame{}
}
