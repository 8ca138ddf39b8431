package dashboard

import (
	"context"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/mirror"
	"github.com/zkcontroller/zkcontroller/internal/inspect/playback"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
)

// Source has the znodes of a cluster. at is the RingSeq of an event; only a record has other moments than the latest.
type Source interface {
	// Attend keeps the source up to date until leave is called.
	Attend() (leave func())
	// Look calls f with the decoded cluster. If that is still being read when ctx ends, f gets none.
	Look(ctx context.Context, at uint64, f func(mirror.View)) error
	// Browse calls f with the znodes.
	Browse(ctx context.Context, at uint64, f func(zkmeta.Source)) error
	// Changed returns a channel that is closed at the next change, or nil if there will be none.
	Changed() <-chan struct{}
	// Steps returns the moments of a record, or nil.
	Steps() []playback.Step
}

// Live returns the source of a running cluster.
func Live(m *mirror.Mirror) Source { return live{m} }

type live struct{ *mirror.Mirror }

func (l live) Look(ctx context.Context, _ uint64, f func(mirror.View)) error {
	l.Mirror.Look(ctx, f)
	return nil
}

func (l live) Browse(ctx context.Context, _ uint64, f func(zkmeta.Source)) error {
	const patience = 3 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	l.Mirror.Look(ctx, func(mirror.View) {}) // waits for a session
	f(l.Mirror)
	return nil
}

func (live) Steps() []playback.Step { return nil }

// past has the methods of sources that never change.
type past struct{}

func (past) Attend() (leave func())   { return func() {} }
func (past) Changed() <-chan struct{} { return nil }

// Recorded returns the source of a record.
func Recorded(r *playback.Record) Source { return recorded{record: r} }

type recorded struct {
	past
	record *playback.Record
}

func (r recorded) Look(ctx context.Context, at uint64, f func(mirror.View)) error {
	return r.record.Look(context.WithoutCancel(ctx), at, func(c *zkmeta.Cluster, _ zkmeta.Source) { f(mirror.View{Cluster: c, Version: at}) })
}

func (r recorded) Browse(ctx context.Context, at uint64, f func(zkmeta.Source)) error {
	return r.record.Look(ctx, at, func(_ *zkmeta.Cluster, tree zkmeta.Source) { f(tree) })
}

func (r recorded) Steps() []playback.Step { return r.record.Steps() }

// Saved returns the source of a snapshot.
func Saved(ctx context.Context, tree zkmeta.Source) (Source, error) {
	c, err := zkmeta.Read(ctx, tree)
	return &saved{cluster: c, tree: tree}, err
}

type saved struct {
	past
	cluster *zkmeta.Cluster
	tree    zkmeta.Source
	mu      sync.Mutex // a zkmeta.Tree sorts children while it is read
}

func (s *saved) Look(_ context.Context, _ uint64, f func(mirror.View)) error {
	f(mirror.View{Cluster: s.cluster})
	return nil
}

func (s *saved) Browse(_ context.Context, _ uint64, f func(zkmeta.Source)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(s.tree)
	return nil
}

func (*saved) Steps() []playback.Step { return nil }
