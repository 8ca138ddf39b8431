package zkstore

import (
	"context"
	"errors"
	"time"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// pacer spaces the repeats of one request. A connection that fails to answer it for a third of the
// session timeout is given up for one to the next server.
type pacer struct {
	s          *Session
	repeats    int
	began      time.Time // of the first failure
	generation int       // of the connection on which it has failed
	since      time.Time // of the first failure on that connection
}

// pause waits before a request that failed with cause is sent again. It returns an error only if ctx
// or the session has ended.
func (p *pacer) pause(ctx context.Context, cause error) error {
	s, now := p.s, time.Now()
	s.mu.Lock()
	generation := s.generation
	s.mu.Unlock()
	if p.repeats == 0 {
		p.began = now
	}
	switch {
	case p.repeats == 0 || generation != p.generation:
		p.generation, p.since = generation, now
	case now.Sub(p.since) < s.Timeout()/3:
	case isThrottled(cause) && len(s.opt.Servers) == 1: // a new connection would only add to its load
	default:
		p.since = now
		s.link.moveOn(cause)
	}
	if isThrottled(cause) && s.mayWarnOfThrottling(now) {
		s.log.WithField("server", s.link.server()).WithField("remedy", "relieve ZooKeeper, or raise its zookeeper.throttled_op_wait_time").
			Warn("ZooKeeper is overloaded and throttles requests; they are repeated")
	}
	p.repeats++
	select {
	case <-time.After(min(time.Millisecond<<min(p.repeats, 10), longestPause)):
		return nil
	case <-s.over:
		return zkpaths.ErrSessionExpired
	case <-ctx.Done():
		return ctx.Err()
	}
}

// mayWarnOfThrottling allows one warning a minute.
func (s *Session) mayWarnOfThrottling(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.throttleWarning) < time.Minute {
		return false
	}
	s.throttleWarning = now
	return true
}

// outlasts reports whether err is a throttled request that is to be repeated. A tool takes it for a
// refusal after a whole session timeout. A server never does, since it would drop the work for good.
func (p *pacer) outlasts(err error) bool {
	return isThrottled(err) && !(p.s.link.mode.GiveUp && p.repeats > 0 && time.Since(p.began) > p.s.Timeout())
}

// retried repeats an idempotent request until it is answered.
func retried[T any](ctx context.Context, s *Session, f func() (T, error)) (T, error) {
	pace := pacer{s: s}
	for {
		v, err := call(ctx, s, f)
		if status, _ := classify(err); status == answered && !pace.outlasts(err) || status == expired || isFinal(ctx, err) {
			return v, err
		}
		if err := pace.pause(ctx, err); err != nil {
			return v, err
		}
	}
}

// isFinal reports whether err rules out a retry: ctx has ended, or the session has.
func isFinal(ctx context.Context, err error) bool {
	return errors.Is(err, zkpaths.ErrSessionExpired) || ctx.Err() != nil && errors.Is(err, ctx.Err())
}
