package kraftregistration

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	connectTimeout = 5 * time.Second // includes ApiVersions
	maxIdle        = 4
)

// Channel sends requests to the leader of a KRaft quorum. It is safe for concurrent use, and a
// slow request does not delay others.
type Channel struct {
	voters []string
	dial   wire.DialOptions

	mu     sync.Mutex
	leader int // index of the voter to try first
	idle   []*connection
	closed bool
}

type connection struct {
	*wire.Conn
	offered wire.Versions
	reused  bool
}

// NewChannel returns a channel to the controllers at the given host:port addresses. It connects
// on first use.
func NewChannel(voters []string, dial wire.DialOptions) *Channel {
	return &Channel{voters: voters, dial: dial}
}

// Close closes the idle connections. Requests in flight end with their contexts.
func (c *Channel) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.dropIdle()
}

// Ask sends req in the highest version from lo to hi that the controller supports. It tries each
// voter once, and skips those that are unreachable or answer NOT_CONTROLLER to a broker's request.
// A request that fails on a reused connection is sent again, so it may arrive twice, as in Kafka.
// If there is no such version, the error matches errors.ErrUnsupported.
func (c *Channel) Ask(ctx context.Context, req kmsg.Request, lo, hi int16) (kmsg.Response, error) {
	c.mu.Lock()
	first := c.leader
	c.mu.Unlock()
	err := errors.New("no KRaft controller is configured")
	for i := range c.voters {
		voter := (first + i) % len(c.voters)
		var resp kmsg.Response
		if resp, err = c.ask(ctx, voter, req, lo, hi); err == nil {
			return resp, nil
		}
		err = fmt.Errorf("KRaft controller at %s: %w", c.voters[voter], err)
		c.skip(voter)
		if ctx.Err() != nil {
			break
		}
	}
	return nil, err
}

func (c *Channel) ask(ctx context.Context, voter int, req kmsg.Request, lo, hi int16) (kmsg.Response, error) {
	conn, err := c.take(ctx, voter)
	if err != nil {
		return nil, err
	}
	offered, ok := conn.offered[req.Key()]
	version := min(offered.Max, hi)
	if !ok || version < max(offered.Min, lo) {
		conn.Close()
		return nil, fmt.Errorf("%s v%d to v%d: %w", kmsg.NameForKey(req.Key()), lo, hi, errors.ErrUnsupported)
	}
	req.SetVersion(version)
	resp, err := conn.Request(ctx, req)
	if err != nil && conn.reused && ctx.Err() == nil { // the controller may have closed it while it was idle
		return c.ask(ctx, voter, req, lo, hi)
	}
	if err != nil {
		return nil, err
	}
	c.release(voter, conn)
	if errorCode(resp) == kafka.NotController {
		return nil, kafka.NotController
	}
	return resp, nil
}

// errorCode returns the top-level error of a response to a broker's request.
func errorCode(resp kmsg.Response) kafka.ErrorCode {
	switch r := resp.(type) {
	case *kmsg.BrokerRegistrationResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.BrokerHeartbeatResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.AlterPartitionResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.AllocateProducerIDsResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.EnvelopeResponse:
		return kafka.ErrorCode(r.ErrorCode)
	}
	return kafka.NoError
}

// take returns an idle connection to a voter, or opens one.
func (c *Channel) take(ctx context.Context, voter int) (*connection, error) {
	var idle *connection
	c.mu.Lock()
	closed := c.closed
	if n := len(c.idle); n > 0 && voter == c.leader {
		idle, c.idle = c.idle[n-1], c.idle[:n-1]
	}
	c.mu.Unlock()
	switch {
	case closed:
		return nil, net.ErrClosed
	case idle != nil:
		idle.reused = true
		return idle, nil
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := wire.Dial(ctx, c.voters[voter], c.dial)
	if err != nil {
		return nil, err
	}
	offered, err := conn.APIVersions(ctx)
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &connection{Conn: conn, offered: offered}, nil
}

func (c *Channel) release(voter int, conn *connection) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || voter != c.leader || len(c.idle) == maxIdle {
		conn.Close()
		return
	}
	c.idle = append(c.idle, conn)
}

// skip moves on from a voter that failed, unless another request already has.
func (c *Channel) skip(voter int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if voter == c.leader {
		c.leader = (voter + 1) % len(c.voters)
		c.dropIdle()
	}
}

func (c *Channel) dropIdle() {
	for _, conn := range c.idle {
		conn.Close()
	}
	c.idle = nil
}
