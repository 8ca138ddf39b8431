package wire

import (
	"context"
	"slices"
	"sync"
	"time"
)

// DefaultLarge is the default size of ServerOptions.Large in bytes.
const DefaultLarge = 32 << 20

// usualRequest is the default of producers' max.request.size, with its headers.
const usualRequest = 1<<20 + 64<<10

// overtakenFor is how long smaller requests may pass one that waits for room.
const overtakenFor = 15 * time.Second

// Room bounds the bytes of requests from the time they are read until they are answered,
// over all connections of the servers that share it. A request that does not fit waits,
// and its connection is not read meanwhile; one larger than the bound is admitted alone.
//
// A request takes all its room at once, so half-read requests never wait for each other.
// Senders that stall cannot keep others out: a part of the room stays free for requests
// of the usual size, and a stalled sender is disconnected when others wait.
type Room struct {
	limit int64

	mu      sync.Mutex
	used    int64
	waiting []*claim // in order of arrival

	rows *Room // bounds the rows of the same requests; it has no rows of its own
}

// claim is a request's wait for room.
type claim struct {
	size, needs int64 // bytes to take, and that must be free
	since       time.Time
	granted     chan struct{}
}

// NewRoom returns a Room of the given size.
func NewRoom(bytes int64) *Room {
	return &Room{limit: bytes, rows: &Room{limit: maxRows}}
}

// Used returns the number of bytes currently reserved.
func (r *Room) Used() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.used
}

// wanted reports whether a request waits for room.
func (r *Room) wanted() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.waiting) > 0
}

// take reserves room for a request, and reports whether it had to wait.
func (r *Room) take(ctx context.Context, size int64) (waited bool, err error) {
	size = min(size, r.limit)
	needs := size
	if size > usualRequest {
		needs = min(size+r.limit/16, r.limit)
	}
	r.mu.Lock()
	if r.fits(needs, r.waiting) {
		r.used += size
		r.mu.Unlock()
		return false, nil
	}
	c := &claim{size: size, needs: needs, since: time.Now(), granted: make(chan struct{})}
	r.waiting = append(r.waiting, c)
	r.mu.Unlock()
	select {
	case <-c.granted:
		return true, nil
	case <-ctx.Done():
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.Index(r.waiting, c)
	if i < 0 { // granted meanwhile
		return true, nil
	}
	r.waiting = slices.Delete(r.waiting, i, i+1)
	r.grant()
	return true, ctx.Err()
}

// fits reports whether a request may go on although others wait ahead of it. r.mu is held.
func (r *Room) fits(needs int64, ahead []*claim) bool {
	return needs <= r.limit-r.used && (len(ahead) == 0 || time.Since(ahead[0].since) <= overtakenFor)
}

// grant admits the waiting requests that fit. r.mu is held.
func (r *Room) grant() {
	left := r.waiting[:0]
	for _, c := range r.waiting {
		if r.fits(c.needs, left) {
			r.used += c.size
			close(c.granted)
		} else {
			left = append(left, c)
		}
	}
	clear(r.waiting[len(left):])
	r.waiting = left
}

func (r *Room) release(size int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.used -= min(size, r.limit)
	r.grant()
}
