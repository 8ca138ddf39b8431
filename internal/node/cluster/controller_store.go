package cluster

import (
	"context"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// store wraps a session for the controller. A call from the controller passes, in this order:
//
//   - eventlog's capturedStore, which copies reads and writes to the event log (with --event-log; the
//     controller adds this one itself, through controller.Tap);
//   - the controller's own readahead.Store, which answers from memory what was read ahead;
//   - observedStore, for the timeline (with --admin);
//   - sharedSession, if the session belongs to a broker;
//   - zkstore.Session, which talks to ZooKeeper.
func (p *controllerNode) store(session controller.Store) controller.Store {
	if p.decisions != nil {
		return observedStore{session, p.decisions}
	}
	return session
}

// observedStore reports what an event reads and writes to the timeline.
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
