package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// Options configure a Mirror.
type Options struct {
	ZooKeeper zkstore.Options // with the chroot, which is never created
	Events    *timeline.Ring  // if not nil, it gets the changes as inferred events
	Linger    time.Duration   // how long the session outlives the last attendee; 0 means a minute
}

// View is what a Mirror knows at one moment.
type View struct {
	// Cluster is nil until the first load is complete. No part of it ever changes: it
	// may be kept for any time, and must not be modified.
	Cluster *zkmeta.Cluster
	Version uint64    // grows with every change of another field, and is never reset
	Lost    time.Time // since when Cluster is only the last known state; zero while it is up to date
	Err     error     // why dialing or reading fails now, or nil
}

// ErrNoSession is returned by Read while there is no connection to ZooKeeper.
var ErrNoSession = errors.New("not connected to ZooKeeper")

// Mirror is a watched copy of a cluster. It is safe for concurrent use.
type Mirror struct {
	opt       Options
	leftovers int    // see maxLeftovers
	seq       uint64 // of the last event; the running follower owns it

	mu        sync.Mutex
	view      View
	session   *session // nil while there is none
	changed   chan struct{}
	attendees int
	linger    *time.Timer        // set while a follower runs for nobody
	stop      context.CancelFunc // of the follower; nil if none runs
	done      chan struct{}      // closed when the latest follower has ended
	closed    bool
}

// New returns a Mirror that does nothing until somebody attends.
func New(o Options) *Mirror {
	o.Linger = cmp.Or(o.Linger, time.Minute)
	m := &Mirror{opt: o, leftovers: maxLeftovers, changed: make(chan struct{}), done: make(chan struct{})}
	close(m.done)
	return m
}

// Attend keeps the copy up to date until leave is called. The first attendee starts
// the session and the load. Options.Linger after the last has left, both are released.
func (m *Mirror) Attend() (leave func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.attendees++
	m.stopLingering()
	if m.stop == nil && !m.closed {
		ctx, stop := context.WithCancel(context.Background())
		previous, done := m.done, make(chan struct{})
		m.stop, m.done = stop, done
		go func() {
			defer close(done)
			<-previous
			newFollower(m).run(ctx)
		}()
	}
	return sync.OnceFunc(m.leave)
}

func (m *Mirror) leave() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.attendees--; m.attendees > 0 || m.closed {
		return
	}
	var timer *time.Timer
	timer = time.AfterFunc(m.opt.Linger, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.linger == timer { // else somebody came while it fired
			m.release()
		}
	})
	m.linger = timer
}

// stopLingering, release and signal are called with mu held.
func (m *Mirror) stopLingering() {
	if m.linger != nil {
		m.linger.Stop()
		m.linger = nil
	}
}

func (m *Mirror) release() {
	m.stopLingering()
	if m.stop != nil {
		m.stop()
		m.stop, m.session, m.view = nil, nil, View{Version: m.view.Version + 1}
		m.signal()
	}
}

func (m *Mirror) signal() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// publish replaces the view and the session, unless the follower with this context has been released.
func (m *Mirror) publish(ctx context.Context, v View, s *session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	v.Version = m.view.Version
	if v.Cluster != m.view.Cluster || !v.Lost.Equal(m.view.Lost) || fmt.Sprint(v.Err) != fmt.Sprint(m.view.Err) {
		v.Version++
	}
	m.view, m.session = v, s
	m.signal()
}

// Close ends the session and waits for the Mirror's goroutines. Attend has no effect afterwards.
func (m *Mirror) Close() {
	m.mu.Lock()
	m.closed = true
	m.release()
	done := m.done
	m.mu.Unlock()
	<-done
}

// Look calls f with the current view. While the first load is under way, it waits for
// its end, its first failure or the end of ctx. Since a view never changes, no lock is
// held: f may take its time and call any method.
func (m *Mirror) Look(ctx context.Context, f func(View)) {
	for {
		m.mu.Lock()
		v, changed, running := m.view, m.changed, m.stop != nil
		m.mu.Unlock()
		if v.Cluster != nil || v.Err != nil || !running || ctx.Err() != nil {
			f(v)
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// Changed returns a channel that is closed at the next change of the View or of a node
// that was read through Read. The latter leaves View.Version as it is. To miss nothing,
// call Changed before Look or Read.
func (m *Mirror) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

// Read implements zkmeta.Source for any znode below the chroot, secrets included. It
// watches what it reads, also missing nodes. Without a session it returns ErrNoSession.
func (m *Mirror) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	m.mu.Lock()
	s, cause := m.session, m.view.Err
	m.mu.Unlock()
	switch {
	case s == nil && cause != nil:
		return nil, fmt.Errorf("%w: %w", ErrNoSession, cause)
	case s == nil || !s.connected():
		return nil, ErrNoSession
	}
	nodes, err := s.Read(ctx, reads)
	if errors.Is(err, zkpaths.ErrSessionExpired) {
		return nil, ErrNoSession
	}
	return nodes, err
}
