package controller

import (
	"context"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// An event's transitions, decisions, writes and requests are recorded in separate lists. One counter numbers them all,
// so that a reader can put them back into the order in which they happened.

// nextOrder returns the number of the event's next row, from 1.
func (r *recorder) nextOrder() int {
	r.order++
	return r.order
}

// orderedStore numbers the calls that write. The writes of one call share a number.
type orderedStore struct {
	Store
	r *recorder
}

func (s orderedStore) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.r.beginWrites()
	return s.Store.Write(ctx, fence, writes)
}

func (s orderedStore) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.r.beginWrites()
	return s.Store.Transact(ctx, writes)
}

func (r *recorder) beginWrites() {
	if r.observed() {
		r.now.WriteOrder = append(r.now.WriteOrder, r.nextOrder())
	}
}
