package zkclient

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Session is the way to ZooKeeper, which outlives the terms: through the controller's Tap if there is one, and then
// through what was read ahead.
type Session struct {
	store Store // ahead, behind the tap
	ahead *readAheadStore
	tap   func(Store) Store // may be nil
}

// Connect replaces the ZooKeeper session.
func (s *Session) Connect(store Store) {
	s.ahead = newReadAheadStore(store)
	s.store = s.ahead
	if s.tap != nil {
		s.store = s.tap(s.ahead)
	}
}

// SetTap puts a tap in front of the present ZooKeeper session, and of all later ones.
func (s *Session) SetTap(tap func(Store) Store) {
	s.tap = tap
	s.store = tap(s.ahead)
}

// ForgetReadAhead drops what was read ahead.
func (s *Session) ForgetReadAhead() { s.ahead.Forget() }

// ReadAhead makes the reads of the next steps in one round trip; see readAheadStore.Fetch.
func (z *Client) ReadAhead(ctx context.Context, reads ...[]zkpaths.Read) {
	if !z.Settings.KafkaOrder {
		z.Session.ahead.Fetch(ctx, slices.Concat(reads...))
	}
}

// Peek returns the answer to a read that was made ahead; see readAheadStore.Peek.
func (z *Client) Peek(read zkpaths.Read) (zkpaths.Node, bool) { return z.Session.ahead.Peek(read) }

// PeekOrFetch is Peek for an answer that is also needed with KafkaOrder, where ReadAhead does nothing.
func (z *Client) PeekOrFetch(ctx context.Context, read zkpaths.Read) (zkpaths.Node, bool) {
	if z.Settings.KafkaOrder {
		z.Session.ahead.Fetch(ctx, []zkpaths.Read{read})
	}
	return z.Peek(read)
}

// Reuse lets an answer from an earlier event serve the next read. The caller must know that it is still true.
func (z *Client) Reuse(read zkpaths.Read, answer zkpaths.Node) {
	z.Session.ahead.KeepOnly(read, answer)
}
