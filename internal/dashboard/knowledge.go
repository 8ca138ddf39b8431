package dashboard

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
)

// knowledge has the latest overview.Knowledge. That is replaced and never changed, so its address tells whether a
// summary is up to date.
type knowledge struct {
	mu      sync.Mutex
	latest  *overview.Knowledge
	applied signal // what the brokers apply has changed

	searched atomic.Bool // for missing notifications, since the audience came
}

func (k *knowledge) get() *overview.Knowledge {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.latest
}

func (k *knowledge) setApplied(applied overview.Applied) (changed bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if maps.EqualFunc(k.latest.Applied, applied, maps.Equal) {
		return false
	}
	next := *k.latest
	next.Applied = applied
	k.latest = &next
	k.applied.raise()
	return true
}

func (k *knowledge) setUnnotified(znodes map[string]overview.SilentWrite) (changed bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if maps.EqualFunc(k.latest.Unnotified, znodes, overview.SilentWrite.Same) {
		return false
	}
	next := *k.latest
	next.Unnotified = znodes
	k.latest = &next
	return true
}
