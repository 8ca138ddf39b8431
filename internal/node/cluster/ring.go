package cluster

import (
	"cmp"
	"context"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ringFor returns the ring of recent events for a process, or nil if it has no admin port to show them on.
func ringFor(admin string) *timeline.Ring {
	if admin == "" {
		return nil
	}
	return timeline.NewRing()
}

// brokersRing returns the ring that brokers share with the controllers of their process, or nil.
func brokersRing(o BrokersOptions) *timeline.Ring {
	if o.Beside != nil {
		o.ring = o.Beside.o.ring
	}
	return cmp.Or(o.ring, ringFor(o.Admin))
}

// feedRing makes the controller report to the ring, if there is one, under the same run as in its record.
func (p *process) feedRing(record *recordFile) {
	if p.o.ring != nil {
		p.decisions = p.o.ring.Observer(cmp.Or(record.run, newRunID()), p.o.Rules.ID, func() []kafka.Broker { return p.controller.State().Brokers() })
	}
}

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
