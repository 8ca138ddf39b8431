package dashboard

import (
	"context"
	"sync"
	"time"
)

// linger is how long the work goes on after the last request, so that the next page need not start it again.
const linger = time.Minute

// audience attends a source and runs work only while somebody looks.
type audience struct {
	source Source
	work   []func(context.Context)

	mu      sync.Mutex
	present int
	visits  uint64 // tells a timer whether somebody has come since it was set
	stop    func() // nil while nothing runs
	timer   *time.Timer
	closed  bool
	running sync.WaitGroup
}

// join starts the work unless it runs.
func (a *audience) join() (leave func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.present++
	a.visits++
	if a.stop == nil && !a.closed {
		ctx, cancel := context.WithCancel(context.Background())
		leave := a.source.Attend()
		a.stop = func() {
			cancel()
			a.running.Wait()
			leave()
		}
		for _, work := range a.work {
			a.running.Go(func() { work(ctx) })
		}
	}
	return a.leave
}

func (a *audience) leave() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.present--; a.present > 0 || a.closed {
		return
	}
	if a.timer != nil {
		a.timer.Stop()
	}
	visits := a.visits
	a.timer = time.AfterFunc(linger, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.visits == visits {
			a.end()
		}
	})
}

// end stops the work and waits for it. The caller holds mu.
func (a *audience) end() {
	if a.stop != nil {
		a.stop()
		a.stop = nil
	}
}

func (a *audience) close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed = true; a.timer != nil {
		a.timer.Stop()
	}
	a.end()
}

// signal wakes all who wait for it.
type signal struct {
	mu   sync.Mutex
	next chan struct{}
}

// wait returns a channel that is closed by the next raise.
func (s *signal) wait() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

func (s *signal) raise() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}

// await waits until ready says so after a raise, but no longer than patience.
func (s *signal) await(ctx context.Context, patience time.Duration, ready func() bool) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for raised := s.wait(); !ready() && ctx.Err() == nil; raised = s.wait() {
		select {
		case <-raised:
		case <-ctx.Done():
		}
	}
}
