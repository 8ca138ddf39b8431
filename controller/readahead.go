package controller

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// readAhead sends reads together that the next steps of this event would send one after the other (adr/0019). The
// steps still make those reads, and get the answers without a round trip. Each answer serves one read, so a read
// that is made twice is listed twice.
//
// The reads reach ZooKeeper in any order. One that must see what another saw, or rely on its watch, belongs in a
// later call. An error is left to the step that needs the answer.
func (c *Controller) readAhead(ctx context.Context, reads ...[]zkpaths.Read) {
	if !c.opts.KafkaOrder {
		c.ahead.fetch(ctx, slices.Concat(reads...))
	}
}

// aheadStore is a Store that keeps what was read ahead until it is used, anything is written, or the event ends.
// It lies below the Tap, so an event log has the reads of the steps, however they were sent.
type aheadStore struct {
	Store
	kept map[zkpaths.Read]*keptRead
}

type keptRead struct {
	node zkpaths.Node
	uses int
}

func (s *aheadStore) fetch(ctx context.Context, reads []zkpaths.Read) {
	uses := map[zkpaths.Read]int{}
	var distinct []zkpaths.Read
	for _, r := range reads {
		if uses[r]++; uses[r] == 1 {
			distinct = append(distinct, r)
		}
	}
	nodes, err := s.Store.Read(ctx, distinct)
	if err != nil {
		s.forget()
		return
	}
	if s.kept == nil {
		s.kept = map[zkpaths.Read]*keptRead{}
	}
	for i, r := range distinct {
		s.kept[r] = &keptRead{nodes[i], uses[r]}
	}
}

// children returns the names in a listing that was read ahead. They may serve only to read further ahead, since a
// replay does not have them.
func (s *aheadStore) children(list zkpaths.Read) []string {
	if k := s.kept[list]; k != nil {
		return k.node.Children
	}
	return nil
}

func (s *aheadStore) forget() { s.kept = nil }

// Read asks ZooKeeper unless all the reads were made ahead.
func (s *aheadStore) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	var nodes []zkpaths.Node
	for _, r := range reads {
		k := s.kept[r]
		if k == nil || k.uses == 0 {
			return s.Store.Read(ctx, reads)
		}
		k.uses--
		nodes = append(nodes, k.node)
	}
	return nodes, nil
}

func (s *aheadStore) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.forget()
	return s.Store.Write(ctx, fence, writes)
}

func (s *aheadStore) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.forget()
	return s.Store.Transact(ctx, writes)
}
