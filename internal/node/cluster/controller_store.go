package cluster

import (
	"context"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// store returns a session as the controller is to use it.
func (p *process) store(session controller.Store) controller.Store {
	if p.decisions != nil {
		session = observedStore{session, p.decisions}
	}
	return p.leadership.wrap(session)
}

// observedStore tells the ring what an event reads and writes.
type observedStore struct {
	controller.Store
	observer *timeline.Observer
}

func (s observedStore) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	nodes, err := s.Store.Read(ctx, reads)
	s.observer.Read(reads, nodes)
	return nodes, err
}

func (s observedStore) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	outcomes, err := s.Store.Write(ctx, fence, writes)
	s.observer.Wrote(writes, outcomes)
	return outcomes, err
}

func (s observedStore) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	outcomes, err := s.Store.Transact(ctx, writes)
	s.observer.Wrote(writes, outcomes)
	return outcomes, err
}
