package zkclient

import (
	"context"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Store is the controller's ZooKeeper session; see controller.Store.
type Store interface {
	Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error)
	Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error)
	Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error)
}

// readAheadStore sends reads together that the next steps of an event would send one after the other
// (DESIGN.md#round-trips). The steps still make those reads, and get the answers without a round trip. It keeps an
// answer until it is used, anything is written, or Forget is called. It lies below the controller's Tap, so an event
// log has the reads of the steps, however they were sent.
type readAheadStore struct {
	session Store
	kept    map[zkpaths.Read]*answer
}

type answer struct {
	node zkpaths.Node
	uses int // how many reads it may still serve
}

// newReadAheadStore returns a readAheadStore in front of a session.
func newReadAheadStore(session Store) *readAheadStore { return &readAheadStore{session: session} }

// Fetch reads ahead. Each answer serves one read, so a read that will be made twice is listed twice.
//
// The reads reach ZooKeeper in any order. One that must see what another saw, or rely on its watch, belongs in a
// later call. An error is left to the step that needs the answer.
func (s *readAheadStore) Fetch(ctx context.Context, reads []zkpaths.Read) {
	uses := map[zkpaths.Read]int{}
	var distinct []zkpaths.Read
	for _, r := range reads {
		uses[r]++
		if uses[r] == 1 {
			distinct = append(distinct, r)
		}
	}
	nodes, err := s.session.Read(ctx, distinct)
	if err != nil {
		s.Forget()
		return
	}
	if s.kept == nil {
		s.kept = map[zkpaths.Read]*answer{}
	}
	for i, r := range distinct {
		s.kept[r] = &answer{nodes[i], uses[r]}
	}
}

// Peek returns what was read ahead, without using it up. A replay does not have it, so it may only decide what to
// read ahead next, or whether to queue an event.
func (s *readAheadStore) Peek(read zkpaths.Read) (zkpaths.Node, bool) {
	if a := s.kept[read]; a != nil {
		return a.node, true
	}
	return zkpaths.Node{}, false
}

// KeepOnly replaces what was read ahead by one answer from an earlier event, which the caller knows to be still true.
func (s *readAheadStore) KeepOnly(read zkpaths.Read, node zkpaths.Node) {
	s.kept = map[zkpaths.Read]*answer{read: {node, 1}}
}

// Forget drops what was read ahead.
func (s *readAheadStore) Forget() { s.kept = nil }

// Read asks ZooKeeper unless all the reads were made ahead.
func (s *readAheadStore) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	var nodes []zkpaths.Node
	for _, r := range reads {
		a := s.kept[r]
		if a == nil || a.uses == 0 {
			return s.session.Read(ctx, reads)
		}
		a.uses--
		nodes = append(nodes, a.node)
	}
	return nodes, nil
}

// Write forgets what was read ahead, and writes.
func (s *readAheadStore) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.Forget()
	return s.session.Write(ctx, fence, writes)
}

// Transact forgets what was read ahead, and writes.
func (s *readAheadStore) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.Forget()
	return s.session.Transact(ctx, writes)
}
