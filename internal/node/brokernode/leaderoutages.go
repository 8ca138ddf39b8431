package brokernode

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	minOutagePatience = 30 * time.Second
	// retrySlack is how much later than its backoff a busy follower may try again.
	retrySlack = 5 * time.Second
)

// leaderOutages warns about the leaders that a follower cannot reach, once for each until a request succeeds.
// Requests also fail after every death of a leader, until its session expires and the controller replaces it.
// So only a longer outage gets a warning, or a missing listener, which no retry cures.
type leaderOutages struct {
	listener string        // on which the follower reaches leaders
	patience time.Duration // longer than a dead leader stays registered
	maxGap   time.Duration // longer than the follower pauses between two attempts
	log      logrus.FieldLogger

	mu       sync.Mutex
	byLeader map[kafka.BrokerID]outage
}

// outage is an unbroken series of failed requests to one leader.
type outage struct {
	first, last time.Time
	warned      bool
}

func newLeaderOutages(listener string, sessionTimeout, backoff time.Duration, log logrus.FieldLogger) *leaderOutages {
	return &leaderOutages{
		listener: listener,
		patience: max(2*sessionTimeout, minOutagePatience),
		maxGap:   backoff + retrySlack,
		log:      log,
		byLeader: map[kafka.BrokerID]outage{},
	}
}

// fetchBackoff returns how long a broker waits after a failed fetch. 0 stands for a default, which retrySlack covers.
func fetchBackoff(o brokers.Options) time.Duration {
	if o.Logs == nil {
		return o.ReplicaFetchWait
	}
	return o.Logs.FetchBackoff
}

// note takes the outcome of a request that was sent at the given time.
func (o *leaderOutages) note(leader kafka.Broker, sent time.Time, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err == nil {
		delete(o.byLeader, leader.ID)
		return
	}
	if !isOutage(err) {
		return
	}
	out, now := o.byLeader[leader.ID], time.Now()
	if sent.Sub(out.last) > o.maxGap { // the follower did not need this leader meanwhile, so it may have been up
		out.first = now
	}
	out.last = now
	_, hasListener := leader.Endpoint(o.listener)
	log := o.log.WithField("peer", int32(leader.ID)).WithError(err)
	switch {
	case out.warned:
	case !hasListener:
		out.warned = true
		log.Warn(cannotReplicate) // the error has the remedy
	case now.Sub(out.first) >= o.patience:
		out.warned = true
		log.Warn(cannotReplicate + "; check that it runs, and that its advertised.listeners can be reached from here")
	}
	o.byLeader[leader.ID] = out
}

// isOutage reports whether a request's error may mean that the leader cannot be reached. A frozen leader
// is reached: it accepts the connection, and then lets the request time out. peerWarnings reports TLS and SASL.
func isOutage(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	connectFailed := ok && op.Op == "dial"
	leaderIsSilent := errors.Is(err, context.DeadlineExceeded) && !connectFailed
	followerStops := errors.Is(err, context.Canceled)
	return !leaderIsSilent && !followerStops && !isSecurityError(err)
}
