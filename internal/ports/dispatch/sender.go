package dispatch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/logmsg"
	"github.com/zkcontroller/zkcontroller/internal/base/neterr"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// sender owns a channel's connection; one goroutine uses it.
type sender struct {
	c            *channel
	conn         *wire.Conn
	versions     versions
	skipVersions bool   // the broker closes connections on ApiVersions, so it is not asked
	sendsFirst   bool   // the next connection goes without ApiVersions; see offers
	sentFirst    bool   // the current connection is that one
	answered     bool   // the current connection answered a control request
	rested       bool   // it has waited for work since its last answer, so the broker may have closed it as idle
	failing      bool   // a failure was logged, and no response came since
	cause        string // the failureCause of that failure
	doublings    int    // of the timeout, for the item being delivered
	logged       bool   // the first connection was logged

	refusedSince time.Time // zero unless the last connection was refused
}

// shortestIdle is the least connections.max.idle.ms at which closing a connection counts as no failure.
const shortestIdle = 500 * time.Millisecond

// restartGrace is how long a broker may refuse connections without a warning. Kafka registers before it opens its
// port, and closes the port before it gives up its registration.
const restartGrace = 10 * time.Second

var errVersionsRefused = errors.New("the broker closed the connection on ApiVersions")

// run sends queued requests until ctx ends. It connects early to speed up the first one.
func (c *channel) run(ctx context.Context) {
	s := &sender{c: c, sendsFirst: c.d.offers.carryOver(c.id, c.epoch)}
	defer s.hangup()
	_ = s.connect(ctx) // the first request tries again and reports
	for {
		waiting := time.Now()
		it, ok := c.next(ctx)
		s.rested = s.conn != nil && time.Since(waiting) >= shortestIdle
		if !ok || !s.deliver(ctx, it) {
			return
		}
	}
}

// deliver retries one item until it is answered. It returns false if ctx ended.
func (s *sender) deliver(ctx context.Context, it item) bool {
	// The pieces of an item are alike, so they share a timeout that has grown. The next item may be
	// small or come much later, and must not wait that long on a dead connection.
	s.doublings = 0
	var rest []part // not answered yet
	var version int16
	repeated := false // the broker may have applied an earlier attempt
	for {
		if s.conn == nil {
			if err := s.connect(ctx); err != nil {
				if !s.failed(ctx, err) {
					return false
				}
				continue
			}
		}
		// The parts depend on the version. Should that change, repeating some does no harm.
		if v := s.versions.of(it.req.Kind()); rest == nil || v != version {
			rest, version = s.parts(it, v), v
		}
		resp, failuresOnly, err := s.attempt(ctx, rest[0], version)
		if err != nil {
			repeated = true
			if !s.failed(ctx, err) {
				return false
			}
			continue
		}
		if resp != nil {
			if repeated {
				acceptKnown(resp, failuresOnly)
			}
			s.c.answered(resp, failuresOnly, it)
		}
		if rest = rest[1:]; len(rest) == 0 {
			return true
		}
	}
}

// acceptKnown turns STALE_CONTROLLER_EPOCH into success for the new replicas of a repeated LeaderAndIsr. A
// broker gives that code for every leader epoch that it knows, so also for one from the first attempt. The
// controller would take it for the refusal of a replica that the broker had before.
func acceptKnown(resp *control.Response, failuresOnly bool) {
	r, ok := resp.Request.(*control.LeaderAndISRRequest)
	if !ok || resp.Error != kafka.NoError {
		return
	}
	for _, p := range r.Partitions {
		switch {
		case !p.IsNew || resp.Errors[p.TopicPartition] != kafka.StaleControllerEpoch:
		case failuresOnly:
			delete(resp.Errors, p.TopicPartition)
		default:
			resp.Errors[p.TopicPartition] = kafka.NoError
		}
	}
}

// parts returns the requests that carry an item in a version.
func (s *sender) parts(it item, version int16) []part {
	switch r := it.req.(type) {
	case *control.UpdateMetadataRequest:
		_, invalid := it.body.metadata()
		s.c.d.reportInvalid(invalid)
		var parts []part
		for _, p := range it.body.pieces(version, s.c.d.sizes.max) {
			parts = append(parts, part{&control.UpdateMetadataRequest{Header: r.Header, Metadata: p.Metadata}, p.encoded})
		}
		return parts
	case *control.StopReplicaRequest:
		if version >= 3 {
			break
		}
		if del, stop := wire.SplitStopReplica(r); del != nil && stop != nil {
			return []part{{req: del}, {req: stop}}
		}
	}
	return []part{{req: it.req}}
}

// attempt sends a request once, without topics that have illegal names. No broker can
// have their data, so StopReplica succeeds for them. resp is nil if nothing was left to
// send. failuresOnly reports whether resp omits the successful partitions.
func (s *sender) attempt(ctx context.Context, p part, version int16) (resp *control.Response, failuresOnly bool, err error) {
	var invalid []string
	asked := p.req
	if p.encoded == nil {
		p.req, invalid = wire.Sendable(asked)
		s.c.d.reportInvalid(invalid)
	}
	if len(invalid) == 0 || !empty(p.req) {
		if resp, failuresOnly, err = s.exchange(ctx, p.req, version, p.encoded); err != nil {
			return nil, false, s.weigh(err, p, version)
		}
	}
	if sr, ok := asked.(*control.StopReplicaRequest); ok && len(invalid) > 0 {
		resp = answerInvalid(resp, sr)
	}
	return resp, failuresOnly, nil
}

// exchange sends a request and waits for the answer, or the request timeout.
func (s *sender) exchange(ctx context.Context, req control.Request, version int16, shared []byte) (*control.Response, bool, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeout())
	defer cancel()
	var resp *control.Response
	var err error
	full := true
	if s.c.d.o.FailuresOnly && req.Kind() == control.LeaderAndISRKey {
		resp, full, err = s.conn.ControlFailures(ctx, req, version)
	} else {
		resp, err = s.conn.Control(ctx, req, version, shared)
	}
	if err != nil {
		return nil, false, err
	}
	if unasked := s.skipVersions || s.sentFirst; unasked && !s.answered {
		s.connected()
	}
	s.answered, s.rested = true, false
	s.c.count(func(n *Counters) { n.Answers++ })
	if s.failing {
		s.failing = false
		s.c.log.Info("broker answers again")
	}
	return resp, !full, nil
}

func empty(r control.Request) bool {
	switch r := r.(type) {
	case *control.LeaderAndISRRequest:
		return len(r.Partitions) == 0
	case *control.StopReplicaRequest:
		return len(r.Partitions) == 0
	}
	return false // an UpdateMetadata always carries the live brokers
}

// answerInvalid adds a success for each withheld partition to resp, which may be nil.
func answerInvalid(resp *control.Response, asked *control.StopReplicaRequest) *control.Response {
	if resp == nil {
		resp = &control.Response{Kind: control.StopReplicaKey, Errors: map[kafka.TopicPartition]kafka.ErrorCode{}}
	}
	resp.Request = asked
	for _, p := range asked.Partitions {
		if kafka.ValidTopicName(p.Topic) != "" {
			resp.Errors[p.TopicPartition] = kafka.NoError
		}
	}
	return resp
}

// connect opens a connection and negotiates the request versions.
func (s *sender) connect(ctx context.Context) error {
	o := &s.c.d.o
	addr, ok := s.c.d.address(s.c.target())
	if !ok {
		return fmt.Errorf("the broker has no listener %q", o.Listener)
	}
	conn, err := wire.Dial(ctx, addr, wire.DialOptions{ClientID: strconv.Itoa(int(o.ControllerID)), ConnectTimeout: o.ConnectTimeout,
		MaxResponse: maxResponse, Security: o.Security, Dialer: o.Dialer})
	if !neterr.Refused(err) {
		s.refusedSince = time.Time{}
	} else if s.refusedSince.IsZero() {
		s.refusedSince = time.Now()
	}
	if err != nil {
		return err
	}
	s.conn, s.answered, s.versions = conn, false, s.c.d.ours
	s.sentFirst, s.sendsFirst = s.sendsFirst, false
	if !s.skipVersions && !s.sentFirst {
		if err := s.askVersions(ctx); err != nil {
			return err
		}
		s.connected()
	}
	return nil
}

// connected records that the broker has answered on the current connection.
func (s *sender) connected() {
	s.c.setConnected(true)
	if !s.failing && !s.logged {
		s.logged = true
		addr, _ := s.c.d.address(s.c.target())
		s.c.log.WithField("address", addr).Info("connected to broker")
	}
}

// askVersions sends ApiVersions. A broker that closes the connection is too old for it,
// expects TLS or is failing, so connections then alternate between skipping and sending
// it.
func (s *sender) askVersions(ctx context.Context) error {
	timed, cancel := context.WithTimeout(ctx, s.c.d.o.RequestTimeout)
	defer cancel()
	offered, err := s.conn.APIVersions(timed)
	if err == nil {
		s.versions, err = s.c.d.ours.within(offered)
		s.c.d.offers.note(s.c.id, s.c.epoch, err == nil && s.versions == s.c.d.ours)
	} else if closed(err) {
		s.skipVersions = true
		err = fmt.Errorf("%w: %w", errVersionsRefused, err)
	}
	if err != nil {
		s.hangup()
	}
	return err
}

// failed closes the connection, logs the first failure and each new failureCause,
// and pauses. It returns false if ctx ended. A working connection that the broker closed
// is replaced at once, and is no failure if it was idle. One that has sent first is
// replaced at once too, since the broker may have come back as an older release or as another program.
func (s *sender) failed(ctx context.Context, err error) bool {
	if s.rested && closed(err) {
		s.hangup()
		return ctx.Err() == nil
	}
	closedOnRequest := (s.answered || s.sentFirst) && closed(err)
	again := closedOnRequest || errors.Is(err, errVersionsRefused)
	if s.conn != nil && s.skipVersions && !s.answered {
		s.skipVersions = false
	}
	s.hangup()
	if ctx.Err() != nil {
		return false
	}
	s.c.count(func(n *Counters) { n.Failures++ })
	if again {
		return true
	}
	cause := failureCause(err)
	otherCause := cause != "" && cause != s.cause
	isNews := !s.failing || otherCause
	mayBeRestarting := neterr.Refused(err) && time.Since(s.refusedSince) < restartGrace
	if isNews && !mayBeRestarting {
		s.failing, s.cause = true, cause
		s.c.log.WithField("error", s.c.explain(err)).Warn(logmsg.BrokerSilent)
	}
	wait := s.c.d.o.RetryPause
	if isTooLarge(err) { // each attempt is costly, and only an operator can help
		wait = max(wait, s.c.d.o.RequestTimeout)
	}
	return ctxtime.Sleep(ctx, wait) == nil
}

func (s *sender) hangup() {
	if s.conn != nil {
		s.conn.Close()
		s.conn, s.answered, s.rested, s.sentFirst = nil, false, false, false
		s.c.setConnected(false)
	}
}

// closed reports whether the other side closed the connection.
func closed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || neterr.Reset(err) ||
		errors.Is(err, io.ErrClosedPipe)
}
