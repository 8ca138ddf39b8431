package dashboard

import (
	"context"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
)

// The time between two beats is short for a lone change, and grows while changes do not stop.
const (
	quickestBeat = 20 * time.Millisecond
	steadyBeat   = 120 * time.Millisecond
	slowestBeat  = time.Second
)

// refreshHeader marks the request by which the script follows a beat.
const refreshHeader = "X-Dashboard-Refresh"

// beats gathers all changes into beats, which the streams pass on. However many pages are open, a change thus wakes
// one goroutine, and the pages that show the same are rendered once for a beat.
type beats struct {
	signal

	pagesMu sync.Mutex
	pages   map[string]func() *rendering // of this beat, by address
	spent   time.Duration                // on rendering them
}

// beat raises a beat after each change until ctx ends.
func (s *Server) beat(ctx context.Context) {
	defer s.beats.forget()
	for pause := quickestBeat; ; {
		changed := s.nextChange()
		spent := s.beats.forget()
		s.beats.raise()
		// Many different pages slow the beat, so that they take at most a fifth of one processor.
		if ctxtime.Sleep(ctx, min(max(pause, 5*spent), slowestBeat)) != nil {
			return
		}
		idle := time.Now()
		if !changed(ctx) {
			return
		}
		if pause = min(pause+quickestBeat, steadyBeat); time.Since(idle) > steadyBeat {
			pause = quickestBeat
		}
	}
}

// nextChange returns a function that waits for any change after now. That returns false if ctx ends.
func (s *Server) nextChange() func(context.Context) bool {
	source, events, derived := s.o.Source.Changed(), s.o.Events.Grown(), s.derived.wait()
	var changed <-chan struct{}
	if s.o.Actions != nil {
		changed = s.o.Actions.Changed()
	}
	return func(ctx context.Context) bool {
		select {
		case <-source:
		case <-events:
		case <-derived:
		case <-changed:
		case <-ctx.Done():
		}
		return ctx.Err() == nil
	}
}

// forget drops the pages of the last beat, and returns how long they took.
func (b *beats) forget() (spent time.Duration) {
	b.pagesMu.Lock()
	defer b.pagesMu.Unlock()
	spent, b.spent, b.pages = b.spent, 0, nil
	return spent
}

// shared calls render, unless a page at the same address has been begun since the last beat. Whatever that lacks
// has happened since, and so will raise another.
func (b *beats) shared(address string, render func() *rendering) *rendering {
	const most = 64
	b.pagesMu.Lock()
	page := b.pages[address]
	if page == nil {
		page = sync.OnceValue(render)
		if b.pages == nil || len(b.pages) == most {
			b.pages = map[string]func() *rendering{}
		}
		b.pages[address] = page
	}
	b.pagesMu.Unlock()
	return page()
}

// rendered notes the time that a part of a page took.
func (b *beats) rendered(d time.Duration) {
	b.pagesMu.Lock()
	defer b.pagesMu.Unlock()
	b.spent += d
}
