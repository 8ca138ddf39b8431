package brokers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Standing is what a broker is to its cluster.
type Standing uint32

const (
	Coming     Standing = iota // it starts, or registers again
	Registered                 // it is in /brokers/ids
	Down                       // it was ended, or could not start
)

// standing is written by the broker's loop and read by anybody.
type standing struct {
	now atomic.Uint32
	why atomic.Pointer[error] // of a start that failed
}

func (s *standing) set(to Standing) { s.now.Store(uint32(to)) }

// Standing tells what the broker is to its cluster now, and why it could not
// start, if so. It does not wait for the broker.
func (n *Node) Standing() (Standing, error) {
	s := &n.broker.standing
	if why := s.why.Load(); why != nil {
		return Standing(s.now.Load()), *why
	}
	return Standing(s.now.Load()), nil
}

// Service is how far a broker serves what it leads.
type Service struct {
	Led    int   // partitions it leads, knows to lead, and can take records for
	Behind int   // of these, partitions that wait for a live follower or for their high watermark
	Lag    int64 // records that the followers of those have yet to fetch
	// Example is one of those, and what it waits for; "" if there is none.
	Example string
}

// look asks a broker for its Service.
type look struct {
	topic string // "" is all
	live  func(kafka.BrokerID) bool
	reply func(Service)
}

// Service asks the broker how far it serves a topic's partitions, or with "" all
// that it leads. live tells which replicas are to be waited for.
func (n *Node) Service(ctx context.Context, topic string, live func(kafka.BrokerID) bool) (Service, error) {
	return query(ctx, n, func(reply func(Service)) Event { return look{topic, live, reply} })
}

func (e look) apply(b *Broker, _ time.Time) {
	var s Service
	for tp, p := range b.partitions {
		if p.role != leader || p.offline || e.topic != "" && tp.Topic != e.topic {
			continue
		}
		s.Led++
		if why := b.waitsFor(p, e.live); why != "" {
			s.Behind++
			for _, id := range p.assignment.Replicas {
				if r := p.remote(id); r != nil && b.keepsRecords() {
					s.Lag += max(p.epochStart-r.end, 0)
				}
			}
			s.Example = fmt.Sprintf("%s: %s", tp, why)
		}
	}
	e.reply(s)
}

// waitsFor names what a led partition lacks to be as it was, or as it is to be:
// live followers that have what it had when it was given its leader, and a high
// watermark that says so. "" is nothing.
func (b *Broker) waitsFor(p *partition, live func(kafka.BrokerID) bool) string {
	for _, id := range p.assignment.Replicas {
		if id == b.opts.ID || !live(id) {
			continue
		}
		if !slices.Contains(p.isr.isr, id) {
			return fmt.Sprintf("broker %d is not in sync", id)
		}
		if r := p.remote(id); b.keepsRecords() && (r == nil || r.end < p.epochStart) {
			return fmt.Sprintf("broker %d has not fetched up to %d", id, p.epochStart)
		}
	}
	if p.log.HighWatermark() < p.epochStart {
		return fmt.Sprintf("the high watermark is %d of %d", p.log.HighWatermark(), p.epochStart)
	}
	return ""
}

// revival is a restart by a fault, whose answer waits for the registration.
type revival struct {
	replies []func(error)
	until   time.Time     // they are told by then, whatever has become of it
	pause   time.Duration // before the next attempt against our own old session
	why     error         // of the last attempt
}

const (
	// silencePatience is for a ZooKeeper that does not answer: the process is up
	// then, and registers as soon as it can.
	silencePatience = 3 * time.Second
	// conflictPatience is longer than a session's time: a crashed broker's old
	// registration has gone by then.
	conflictPatience = 20 * time.Second
)

// end answers those who wait for the broker.
func (r *revival) end(err error) {
	replies := r.replies
	r.replies, r.until = nil, time.Time{}
	for _, reply := range replies {
		reply(err)
	}
}

// due tells those who have waited long enough.
func (r *revival) due(now time.Time) {
	if !reached(r.until, now) {
		return
	}
	if r.why == nil {
		r.end(nil)
		return
	}
	r.end(fmt.Errorf("it is up, but not registered after %v, and goes on trying: %w", conflictPatience, r.why))
}

// again is the pause before the next attempt of a restarted broker that found its
// id registered: mostly by the session that it had before, which ends by itself.
func (r *revival) again(now time.Time, why error, retry time.Duration) time.Duration {
	if r.why == nil && !r.until.IsZero() {
		r.until = now.Add(conflictPatience)
	}
	r.why = why
	r.pause = min(max(2*r.pause, 5*time.Millisecond), retry)
	return r.pause
}

var errKilledMeanwhile = errors.New("the broker was ended again before it had registered")
