package transactions

import (
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	// maxMarkerRequests may be in flight to one leader. Kafka has one, so that a partition with a
	// slow follower holds up all transactions.
	maxMarkerRequests = 8
	// The pause before a marker is sent again doubles between these bounds.
	firstRetry, lastRetry = 10 * time.Millisecond, time.Second
	// metadataGrace is how long after loading a partition that the broker does not know is taken for
	// one that it has yet to hear of, and not for a deleted one.
	metadataGrace = 5 * time.Second
)

// Marker ends a transaction in some partitions.
type Marker struct {
	commitlog.Marker
	Partitions []kafka.TopicPartition // sorted
}

// marker returns the marker of a prepared transaction.
func (t *transaction) marker(coordinatorEpoch int32, tps []kafka.TopicPartition) Marker {
	return Marker{Partitions: tps, Marker: commitlog.Marker{ProducerID: t.producerID, ProducerEpoch: t.epoch,
		CoordinatorEpoch: coordinatorEpoch, Committed: t.state == prepareCommit}}
}

// MarkerRequest is a WriteTxnMarkers. The broker sends it to Leader and calls Marked once.
type MarkerRequest struct {
	Token   Token
	Leader  kafka.BrokerID
	Markers []Marker
}

// unmarked is a set of partitions that lack a transaction's marker. Each such partition is in exactly
// one, which is in exactly one place of the markerChannel.
type unmarked struct {
	t     *transaction
	tps   []kafka.TopicPartition
	pause time.Duration // before the last attempt
	at    time.Time     // of the next attempt, while delayed
	epoch int32         // of the coordinator, as sent
}

// markerChannel holds the markers that are not written yet.
type markerChannel struct {
	ready    []unmarked
	delayed  []unmarked // until retryAt
	queued   []unmarked // until their leaders have fewer requests
	fenced   []unmarked // until the coordinator has a new epoch
	retryAt  time.Time
	sent     map[Token]sentMarkers
	requests map[kafka.BrokerID]int // in flight
}

type sentMarkers struct {
	leader kafka.BrokerID
	rows   []unmarked
}

func newMarkerChannel() markerChannel {
	return markerChannel{sent: map[Token]sentMarkers{}, requests: map[kafka.BrokerID]int{}}
}

// delay has tps, which are of u, tried again later.
func (m *markerChannel) delay(now time.Time, u unmarked, tps []kafka.TopicPartition) {
	if len(tps) == 0 || u.t.home.gone {
		return
	}
	u.tps, u.pause = tps, min(max(2*u.pause, firstRetry), lastRetry)
	if u.at = now.Add(u.pause); len(m.delayed) == 0 || u.at.Before(m.retryAt) {
		m.retryAt = u.at
	}
	m.delayed = append(m.delayed, u)
}

// retry makes the delayed markers ready that are due at the given time.
func (m *markerChannel) retry(at time.Time) {
	delayed := m.delayed
	m.delayed, m.retryAt = nil, time.Time{}
	for _, u := range delayed {
		if !u.at.After(at) {
			m.ready = append(m.ready, u)
			continue
		}
		if len(m.delayed) == 0 || u.at.Before(m.retryAt) {
			m.retryAt = u.at
		}
		m.delayed = append(m.delayed, u)
	}
}

func (m *markerChannel) resumeFenced(p *partition) {
	for _, u := range m.fenced {
		if u.t.home == p {
			m.ready = append(m.ready, u)
		}
	}
	m.fenced = slices.DeleteFunc(m.fenced, func(u unmarked) bool { return u.t.home == p })
}

// forget drops the markers of a partition's transactions, but for those in flight.
func (m *markerChannel) forget(p *partition) {
	for _, list := range []*[]unmarked{&m.ready, &m.delayed, &m.queued, &m.fenced} {
		*list = slices.DeleteFunc(*list, func(u unmarked) bool { return u.t.home == p })
	}
}

// finish takes a request out of flight, which makes room for those that are queued.
func (m *markerChannel) finish(token Token) []unmarked {
	s, ok := m.sent[token]
	if ok {
		delete(m.sent, token)
		m.requests[s.leader]--
		m.ready, m.queued = append(m.ready, m.queued...), nil
	}
	return s.rows
}

// sendMarkers has the markers of a prepared transaction written, and then completes it.
func (c *Coordinator) sendMarkers(now time.Time, t *transaction) {
	c.broker.Decided(t.marker(t.home.epoch, t.partitions))
	if len(t.partitions) == 0 {
		c.complete(now, t)
		return
	}
	u := unmarked{t: t, tps: slices.Clone(t.partitions)}
	if c.broker.Unkind() { // or the transaction could be complete before its producer has read the answer to EndTxn
		c.markers.delay(now, u, u.tps)
		return
	}
	c.markers.ready = append(c.markers.ready, u)
}

// marked notes that tps, which are sorted, need no more markers of t.
func (c *Coordinator) marked(now time.Time, t *transaction, tps []kafka.TopicPartition) {
	if len(tps) == 0 {
		return
	}
	done := stored{partitions: tps}
	if t.partitions = slices.DeleteFunc(t.partitions, done.includes); len(t.partitions) == 0 {
		c.complete(now, t)
	}
}

// routeMarkers returns one request for each leader that has markers ready and room for them.
func (c *Coordinator) routeMarkers(now time.Time) []MarkerRequest {
	m := &c.markers
	if len(m.ready) == 0 {
		return nil
	}
	rows := map[kafka.BrokerID][]unmarked{}
	for _, u := range m.ready {
		for leader, tps := range c.leadersOf(now, u) {
			part := u
			part.tps, part.epoch = tps, u.t.home.epoch
			rows[leader] = append(rows[leader], part)
		}
	}
	m.ready = nil
	var requests []MarkerRequest
	for _, leader := range slices.Sorted(maps.Keys(rows)) {
		if m.requests[leader] >= maxMarkerRequests {
			m.queued = append(m.queued, rows[leader]...)
			continue
		}
		c.last++
		r, s := MarkerRequest{Token: c.last, Leader: leader}, sentMarkers{leader, joined(rows[leader])}
		for _, u := range s.rows {
			r.Markers = append(r.Markers, u.t.marker(u.epoch, u.tps))
		}
		m.sent[r.Token] = s
		m.requests[leader]++
		requests = append(requests, r)
	}
	return requests
}

// joined merges the rows of each transaction, because a response has one row for each producer.
func joined(rows []unmarked) []unmarked {
	at := make(map[*transaction]int, len(rows))
	out := rows[:0]
	for _, u := range rows {
		if i, ok := at[u.t]; ok {
			out[i].tps = union(out[i].tps, u.tps)
			continue
		}
		at[u.t] = len(out)
		out = append(out, u)
	}
	return out
}

// leadersOf returns the partitions of u by leader. It delays those without one, and skips deleted ones.
func (c *Coordinator) leadersOf(now time.Time, u unmarked) map[kafka.BrokerID][]kafka.TopicPartition {
	led := map[kafka.BrokerID][]kafka.TopicPartition{}
	var leaderless, deleted []kafka.TopicPartition
	for _, tp := range u.tps {
		switch leader, known := c.broker.Leader(tp); {
		case !known && c.knowsAll(now, u.t):
			deleted = append(deleted, tp)
		case !known || leader == kafka.NoLeader:
			leaderless = append(leaderless, tp)
		default:
			led[leader] = append(led[leader], tp)
		}
	}
	c.markers.delay(now, u, leaderless)
	c.marked(now, u.t, deleted)
	return led
}

// knowsAll reports whether the broker must have heard of all partitions of t. Skipping one that
// exists would leave the transaction open there for ever.
func (c *Coordinator) knowsAll(now time.Time, t *transaction) bool {
	return !t.inherited || c.broker.Partitions(kafka.TransactionTopic) > 0 && now.Sub(t.home.loaded) >= metadataGrace
}

// Marked completes a MarkerRequest. codes[i][j] is the result for Markers[i].Partitions[j]; nil means
// that no response arrived. An unknown token is ignored.
func (c *Coordinator) Marked(now time.Time, token Token, codes [][]kafka.ErrorCode) {
	for i, u := range c.markers.finish(token) {
		switch {
		case u.t.home.gone:
		case i >= len(codes) || len(codes[i]) != len(u.tps):
			c.markers.delay(now, u, u.tps)
		default:
			c.settle(now, u, codes[i])
		}
	}
}

// settle acts on a leader's answers for one transaction.
func (c *Coordinator) settle(now time.Time, u unmarked, codes []kafka.ErrorCode) {
	var written, again, fenced []kafka.TopicPartition
	var why kafka.ErrorCode
	for i, tp := range u.tps {
		switch code := codes[i]; {
		case code == kafka.NoError, code == apierror.UnsupportedForMessageFormat, code == kafka.UnsupportedVersion: // such a log has no transactions
			written = append(written, tp)
		case code == kafka.InvalidProducerEpoch, code == kafka.TransactionCoordinatorFenced && u.epoch == u.t.home.epoch:
			fenced, why = append(fenced, tp), code
		default:
			again = append(again, tp)
		}
	}
	c.markers.delay(now, u, again)
	if len(fenced) > 0 { // another coordinator has taken over, and this broker is about to hear of it
		c.broker.Warn(u.t.id, "a transaction's marker for "+fenced[0].String()+" was refused; it is left to the next coordinator", why)
		c.markers.fenced = append(c.markers.fenced, unmarked{t: u.t, tps: fenced})
	}
	c.marked(now, u.t, written)
}

// LeadersChanged sends at once the markers that wait for a leader. Those in flight are left to their
// answer or timeout, as in Kafka, even if their broker leads no more: it may lead again by the time they
// arrive, and had the transaction been completed meanwhile, they would end the producer's next one.
func (c *Coordinator) LeadersChanged(now time.Time) {
	m := &c.markers
	m.retry(now.Add(lastRetry))
	m.ready, m.queued = append(m.ready, m.queued...), nil
}
