package actions

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Runner acts on one cluster. It is safe for concurrent use.
type Runner struct {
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

// New returns the runner of a cluster, which may still be being assembled. It starts nothing; calls
// wait until the cluster runs.
func New(c *cluster.Cluster) *Runner {
	r := &Runner{cluster: c, turn: make(chan struct{}, 1), salt: rand.Text(), loads: map[string]*load{}, changed: make(chan struct{})}
	r.ctx, r.cancel = context.WithCancelCause(context.Background())
	return r
}

// Close stops the loads and the story, and waits for them.
func (r *Runner) Close() {
	r.mu.Lock() // whoever starts a task checks ctx under the lock
	r.cancel(errClosed)
	r.mu.Unlock()
	r.tasks.Wait()
}

// Changed returns a channel that is closed at the next change of Progress or Loads.
func (r *Runner) Changed() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed
}

// change runs f under the lock and wakes those who wait on Changed.
func (r *Runner) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
	r.announce()
}

// announce needs the lock.
func (r *Runner) announce() {
	close(r.changed)
	r.changed = make(chan struct{})
}

// ReserveController returns the id of the controller that leads while no broker can.
func (r *Runner) ReserveController() kafka.BrokerID { return r.cluster.ControllerPeer() }
