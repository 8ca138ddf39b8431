package dashboard

import (
	"context"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/mirror"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
)

// Faults lets a page show every fault that has returned. Samples and the source alone lag behind.
type Faults struct {
	Count func() uint64 // grows with each fault
	// Outdated reports whether ZooKeeper has newer values for the znodes that faults change. It may be nil.
	Outdated func(*zkmeta.Cluster) bool
}

// catchUpTimeout limits the wait for a source that has lost ZooKeeper, or a cluster that keeps changing.
const catchUpTimeout = 2 * time.Second

// catchUp brings the samples and the source up to date if there was a fault since it last did.
func (s *Server) catchUp(ctx context.Context) {
	if s.o.Faults == nil {
		return
	}
	count := s.o.Faults.Count()
	if count == s.caughtUp.Load() {
		return
	}
	defer s.caughtUp.Store(count)
	ctx = context.WithoutCancel(ctx) // other requests rely on the result
	s.takeSample(ctx)
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	for outdated := s.o.Faults.Outdated; outdated != nil; {
		changed, behind := s.o.Source.Changed(), false
		_ = s.o.Source.Look(ctx, 0, func(v mirror.View) { // a live source has neither moments nor errors
			behind = v.Cluster != nil && v.Lost.IsZero() && outdated(v.Cluster)
		})
		if !behind {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}
