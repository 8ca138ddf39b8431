package mirror

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	// rest is the pause after a round. It gathers a stream of notices into few rounds, and delays no lone one.
	// Without events to tell, the states in between are of no use, so it is longer.
	rest, restWithoutEvents = 5 * time.Millisecond, 50 * time.Millisecond
	// pulse is how often the session's own idea of its state is looked at, which sends nothing.
	pulse = 50 * time.Millisecond

	firstRetry, lastRetry = 100 * time.Millisecond, 3 * time.Second

	// maxLeftovers bounds the watches on missing nodes that a session gathers after its load.
	// Deleted topics leave them behind, and only the end of the session removes them.
	maxLeftovers = 100_000
	// maxRefused is how many unreadable nodes are still tried again with each round, since they cannot be watched.
	maxRefused = 16
)

var (
	errDisconnected = errors.New("the connection to ZooKeeper was lost")
	errWorn         = errors.New("too many watches on missing nodes")
)

// follower keeps a Mirror's view up to date, from the first attendee until the release.
type follower struct {
	m      *Mirror
	view   View
	teller *teller // nil if nobody wants events
	retry  time.Duration
}

func newFollower(m *Mirror) *follower {
	f := &follower{m: m, retry: firstRetry}
	if m.opt.Events != nil {
		f.teller = newTeller(m.opt.Events, &m.seq)
	}
	return f
}

// run uses one session after another until ctx ends.
func (f *follower) run(ctx context.Context) {
	for ctx.Err() == nil {
		began := time.Now()
		s, err := dial(ctx, f.m.opt.ZooKeeper)
		if err != nil {
			f.lose(ctx, began, err)
		} else {
			if err = f.follow(ctx, s); errors.Is(err, errWorn) {
				f.m.publish(ctx, f.view, nil)
			} else {
				f.lose(ctx, time.Now(), err)
			}
			_ = s.reader.Close(context.WithoutCancel(ctx)) // it owns no node, so it may as well expire
		}
		ctxtime.Sleep(ctx, f.retry)
		f.retry = min(2*f.retry, lastRetry)
	}
}

func (f *follower) lose(ctx context.Context, since time.Time, err error) {
	if f.view.Lost.IsZero() {
		f.view.Lost = since
	}
	f.view.Err = err
	f.m.publish(ctx, f.view, nil)
}

// follow loads the cluster and runs rounds until the connection fails, and returns why.
// It does not wait for the session to come back: only a new load shows that the view is whole again.
func (f *follower) follow(attended context.Context, s *session) error {
	ctx, giveUp := context.WithCancelCause(attended)
	var guard sync.WaitGroup
	defer guard.Wait()
	defer giveUp(nil)
	guard.Go(func() { // reads would wait for the connection
		for ctx.Err() == nil && s.connected() {
			ctxtime.Sleep(ctx, pulse)
		}
		giveUp(errDisconnected)
	})
	c, err := zkmeta.Load(ctx, s)
	limit := s.awaiting() + f.m.leftovers
	for err == nil {
		f.advance(attended, c, s)
		if s.awaiting() > limit {
			return errWorn
		}
		if f.teller != nil {
			ctxtime.Sleep(ctx, rest)
		} else {
			ctxtime.Sleep(ctx, restWithoutEvents)
		}
		select {
		case <-s.wake:
			c, err = zkmeta.Reread(ctx, s, c, withRefused(s.take(), c))
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// advance makes c the view. Its events come first, so that whoever sees a change finds its cause.
func (f *follower) advance(ctx context.Context, c *zkmeta.Cluster, s *session) {
	if f.teller != nil && c != f.view.Cluster {
		f.teller.tell(c, f.view.Lost, time.Now())
	}
	f.view, f.retry = View{Cluster: c}, firstRetry
	f.m.publish(ctx, f.view, s)
}

// withRefused adds the nodes that could not be read, unless they are many.
func withRefused(paths []string, c *zkmeta.Cluster) []string {
	var refused []string
	for _, p := range c.Problems {
		if p.Code != zkpaths.OK {
			if refused = append(refused, p.Path); len(refused) > maxRefused {
				return paths
			}
		}
	}
	return slices.Concat(paths, refused)
}
