package actions

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// Lab acts on one cluster. It is safe for concurrent use.
type Lab struct {
	cluster *cluster.Cluster
	ctx     context.Context // ends with Close; loads and stories outlive the calls that start them
	cancel  context.CancelCauseFunc
	tasks   sync.WaitGroup
	turn    chan struct{} // held by Begin, so that one story is gone before the next starts

	// Topic ids are made of these, so that they are unique and yet the same in two plans.
	salt    string
	created atomic.Int64

	mu      sync.Mutex
	loads   map[string]*load
	story   *telling
	changed chan struct{}
}

var errClosed = errors.New("the cluster is stopping")

// New returns the lab of a cluster, which may still be being assembled. It starts nothing; calls
// wait until the cluster runs.
func New(c *cluster.Cluster) *Lab {
	l := &Lab{cluster: c, turn: make(chan struct{}, 1), salt: rand.Text(), loads: map[string]*load{}, changed: make(chan struct{})}
	l.ctx, l.cancel = context.WithCancelCause(context.Background())
	return l
}

// Close stops the loads and the story, and waits for them.
func (l *Lab) Close() {
	l.mu.Lock() // whoever starts a task checks ctx under the lock
	l.cancel(errClosed)
	l.mu.Unlock()
	l.tasks.Wait()
}

// Changed returns a channel that is closed at the next change of Progress or Loads.
func (l *Lab) Changed() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changed
}

// change runs f under the lock and wakes those who wait on Changed.
func (l *Lab) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
	l.announce()
}

// announce needs the lock.
func (l *Lab) announce() {
	close(l.changed)
	l.changed = make(chan struct{})
}
