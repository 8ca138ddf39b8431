// Package zkwait keeps a client from piling up requests at a broker that is cut off from ZooKeeper.
//
// A request that waits for ZooKeeper holds one of the broker's request threads, even after its
// connection is closed. With Kafka's default of eight threads, eight such requests silence a broker
// that could still serve its partitions. So a timeout is no reason to ask again: only the answer
// shows that the thread is free.
package zkwait

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// MayWait reports whether a broker may read or write ZooKeeper on the request's thread.
func MayWait(req kmsg.Request) bool {
	switch req := req.(type) {
	case *kmsg.DescribeConfigsRequest:
		return slices.ContainsFunc(req.Resources, func(r kmsg.DescribeConfigsRequestResource) bool {
			return r.ResourceType == kmsg.ConfigResourceTypeTopic
		})
	case *kmsg.MetadataRequest: // it may create topics
		return len(req.Topics) > 0 && (req.Version < 4 || req.AllowAutoTopicCreation)
	case *kmsg.FindCoordinatorRequest, // it may create the coordinators' topic
		*kmsg.AlterConfigsRequest, *kmsg.IncrementalAlterConfigsRequest, *kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest,
		*kmsg.DescribeClientQuotasRequest, *kmsg.AlterClientQuotasRequest, *kmsg.DescribeUserSCRAMCredentialsRequest:
		return true
	}
	return false
}

// ErrNotSent is wrapped by the error of a request that was withheld.
var ErrNotSent = errors.New("the broker has not answered an earlier request, and may be cut off from ZooKeeper")

const (
	// minPatience is the least time after which a request is overdue, however soon its caller gives up.
	minPatience = 3 * time.Second
	// maxLost is how many overdue requests may lose their connection before a broker is not asked any more.
	// Kafka closes an idle connection after ten minutes, and that does not free the thread.
	maxLost = 2
)

// Limit lets one request at a time go to each broker. The zero value is ready for use.
type Limit struct {
	mu         sync.Mutex
	unanswered map[string]*request
	lost       map[string]int // since the last answer
	closed     bool
	running    sync.WaitGroup
}

type request struct {
	due    time.Time
	cancel context.CancelFunc
	done   chan struct{} // closed when resp and err are set
	resp   kmsg.Response
	err    error
}

// Do calls send when it is the caller's turn at the named broker, and returns its result. If ctx ends
// first, send goes on. Once it is overdue, Do fails at once for that broker until send has returned. So send
// must own its connection, make one attempt, and have no time limit but the context that it is given.
func (l *Limit) Do(ctx context.Context, broker string, send func(context.Context) (kmsg.Response, error)) (kmsg.Response, error) {
	for ctx.Err() == nil {
		r, ours := l.start(ctx, broker, send)
		if r == nil {
			return nil, ErrNotSent
		}
		var overdue <-chan time.Time
		if !ours {
			overdue = time.After(time.Until(r.due))
		}
		select {
		case <-r.done:
			if ours {
				return r.resp, r.err
			}
		case <-ctx.Done():
			if ours {
				return nil, context.Cause(ctx)
			}
		case <-overdue:
		}
	}
	return nil, fmt.Errorf("%w: %w", ErrNotSent, context.Cause(ctx))
}

// start returns the broker's unanswered request, which it starts if there is none, or nil if the broker must not be asked.
func (l *Limit) start(ctx context.Context, broker string, send func(context.Context) (kmsg.Response, error)) (_ *request, started bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.unanswered[broker]
	switch {
	case l.closed, l.lost[broker] >= maxLost, r != nil && r.overdue():
		return nil, false
	case r != nil:
		return r, false
	case l.unanswered == nil:
		l.unanswered, l.lost = map[string]*request{}, map[string]int{}
	}
	r = &request{due: time.Now().Add(minPatience), done: make(chan struct{})}
	if deadline, _ := ctx.Deadline(); deadline.After(r.due) {
		r.due = deadline
	}
	ctx, r.cancel = context.WithCancel(context.WithoutCancel(ctx))
	l.unanswered[broker] = r
	l.running.Go(func() {
		defer r.cancel()
		r.resp, r.err = send(ctx)
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.unanswered, broker)
		if r.err == nil {
			delete(l.lost, broker)
		} else if r.overdue() {
			l.lost[broker]++
		}
		close(r.done)
	})
	return r, true
}

func (r *request) overdue() bool { return !time.Now().Before(r.due) }

// Close cancels the unanswered requests and waits for their calls of send.
func (l *Limit) Close() {
	l.mu.Lock()
	l.closed = true
	for _, r := range l.unanswered {
		r.cancel()
	}
	l.mu.Unlock()
	l.running.Wait()
}
