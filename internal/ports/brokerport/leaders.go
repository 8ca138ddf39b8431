package brokerport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/bufpool"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// LeadersOptions configures Leaders. Self, Version and Listener are required.
type LeadersOptions struct {
	Self     kafka.BrokerID
	Version  kafka.ProtocolVersion // inter.broker.protocol.version, which selects request versions
	Listener string                // inter.broker.listener.name
	// Timeout limits a request beyond the leader's own wait (replica.socket.timeout.ms). 0 means 30 s.
	Timeout time.Duration
	// Security holds the credentials for Listener; nil means PLAINTEXT.
	Security *wire.ClientSecurity
	// Dialer, if set, replaces TCP.
	Dialer func(ctx context.Context, network, address string) (net.Conn, error)
}

// Leaders is a brokers.LeaderClient for leaders in other processes. It keeps one connection per
// concurrent request to a leader, that is, one per fetcher.
//
// As in Kafka, each fetcher has a fetch session that outlives the connection. A leader that has
// lost the session gets a full fetch.
type Leaders struct {
	o LeadersOptions

	mu       sync.Mutex
	idle     map[kafka.BrokerID][]*leaderLink
	sessions map[fetcherKey]*leaderSession // except those in use
	closed   bool
}

var _ brokers.LeaderClient = (*Leaders)(nil)

// leaderLink is one connection to a leader.
type leaderLink struct {
	*wire.Conn
	address string
	offered wire.Versions
	used    time.Time // when it was last put back
}

// recheckAfter is how long a connection may be unused before it is tried with ApiVersions. The
// leader may have closed it as idle, and after a failure of the request itself nobody would
// know whether that had an effect.
const recheckAfter = 500 * time.Millisecond

// NewLeaders returns a Leaders without connections.
func NewLeaders(o LeadersOptions) *Leaders {
	if o.Timeout <= 0 {
		o.Timeout = 30 * time.Second
	}
	return &Leaders{o: o, idle: map[kafka.BrokerID][]*leaderLink{}, sessions: map[fetcherKey]*leaderSession{}}
}

// Close closes idle connections. The others close when their requests end.
func (l *Leaders) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for _, links := range l.idle {
		for _, link := range links {
			link.Close()
		}
	}
	clear(l.idle)
}

var errLeadersClosed = errors.New("the connections to leaders are closed")

// take returns an idle connection, or dials a new one.
func (l *Leaders) take(ctx context.Context, leader kafka.Broker) (*leaderLink, error) {
	e, ok := leader.Endpoint(l.o.Listener)
	if !ok {
		return nil, fmt.Errorf("leader %d has no listener %s; give all brokers one of that name, or set inter.broker.listener.name", leader.ID, l.o.Listener)
	}
	address := net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
	for {
		link, err := l.reuse(leader.ID, address)
		if err != nil {
			return nil, err
		}
		if link == nil {
			break
		}
		if time.Since(link.used) < recheckAfter {
			return link, nil
		}
		if _, err := link.APIVersions(ctx); err == nil {
			return link, nil
		}
		link.Close()
	}
	conn, err := wire.Dial(ctx, address, wire.DialOptions{ClientID: "broker-" + strconv.Itoa(int(l.o.Self)) + "-fetcher", Dialer: l.o.Dialer, Security: l.o.Security})
	if err != nil {
		return nil, fmt.Errorf("reach leader %d: %w", leader.ID, err)
	}
	link := &leaderLink{Conn: conn, address: address}
	if link.offered, err = conn.APIVersions(ctx); err != nil {
		conn.Close()
		return nil, fmt.Errorf("ask leader %d what it serves: %w", leader.ID, err)
	}
	return link, nil
}

// reuse returns an idle connection to an address, or nil.
func (l *Leaders) reuse(id kafka.BrokerID, address string) (*leaderLink, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, errLeadersClosed
	}
	for links := l.idle[id]; len(links) > 0; links = l.idle[id] {
		link := links[len(links)-1]
		l.idle[id] = links[:len(links)-1]
		if link.address == address {
			return link, nil
		}
		link.Close() // the leader has another address now
	}
	return nil, nil
}

func (l *Leaders) put(id kafka.BrokerID, link *leaderLink) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		link.Close()
		return
	}
	link.used = time.Now()
	l.idle[id] = append(l.idle[id], link)
}

// ask sends requests in order on one connection, at the highest common version up to newest.
func (l *Leaders) ask(ctx context.Context, leader kafka.Broker, wait time.Duration, newest int16, reqs ...kmsg.Request) ([]kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, wait+l.o.Timeout)
	defer cancel()
	link, err := l.take(ctx, leader)
	if err != nil {
		return nil, err
	}
	out := make([]kmsg.Response, len(reqs))
	for i, req := range reqs {
		if out[i], err = l.request(ctx, leader, link, newest, req, nil, nil); err != nil {
			link.Close()
			return nil, err
		}
	}
	l.put(leader.ID, link)
	return out, nil
}

// request sends one request, calling fill, if set, once the version is chosen. After an error
// the connection is unusable.
func (l *Leaders) request(ctx context.Context, leader kafka.Broker, link *leaderLink, newest int16, req kmsg.Request, lent *bufpool.Loan, fill func()) (kmsg.Response, error) {
	r, ok := link.offered[req.Key()]
	version := min(r.Max, newest)
	if !ok || version < r.Min {
		return nil, fmt.Errorf("leader %d does not serve %s up to version %d", leader.ID, kmsg.NameForKey(req.Key()), newest)
	}
	req.SetVersion(version)
	if fill != nil {
		fill()
	}
	resp, err := link.RequestLent(ctx, req, lent)
	if err != nil {
		return nil, fmt.Errorf("leader %d: %w", leader.ID, err)
	}
	return resp, nil
}

// versionStep is the request version used from a protocol version on.
type versionStep struct {
	from kafka.ProtocolVersion
	max  int16
}

// pick returns the version of the last step that applies, or lowest. Steps are in ascending order.
func (l *Leaders) pick(lowest int16, steps ...versionStep) int16 {
	for _, s := range steps {
		if l.o.Version.AtLeast(s.from) {
			lowest = s.max
		}
	}
	return lowest
}

func since(major, minor, iv int, newest int16) versionStep {
	return versionStep{kafka.ProtocolVersion{Major: major, Minor: minor, IV: iv}, newest}
}

// fetchVersion returns Kafka's Fetch version for inter.broker.protocol.version, but at least
// that of 0.11, whose record format is the only one stored.
func (l *Leaders) fetchVersion(r *brokers.FetchRequest) int16 {
	v := l.pick(4, since(0, 1100, 1, 5), since(1, 1, 0, 7), since(2, 0, 1, 8), since(2, 1, 2, 10), since(2, 3, 1, 11), since(2, 7, 1, 12),
		since(3, 1, 0, 13), since(3, 5, 0, 14), since(3, 5, 1, 15), since(3, 7, 4, 16), since(3, 9, 0, 17))
	for i := range r.Rows {
		if r.Rows[i].TopicID.IsZero() {
			return min(v, 12)
		}
	}
	return v
}

// Fetch implements brokers.LeaderClient. If the leader has lost the session, it retries with a full fetch.
func (l *Leaders) Fetch(ctx context.Context, leader kafka.Broker, r *brokers.FetchRequest) ([]brokers.FetchResult, error) {
	ctx, cancel := context.WithTimeout(ctx, r.MaxWait+l.o.Timeout)
	defer cancel()
	key := fetcherKey{leader.ID, r.Fetcher}
	s := l.takeSession(key)
	defer l.putSession(key, s)
	if r.Anew {
		s.reset()
	}
	resp, err := l.fetch(ctx, leader, s, r)
	if err != nil {
		s.reset()
		return nil, err
	}
	again, err := s.handleResponse(resp)
	if again {
		if resp, err = l.fetch(ctx, leader, s, r); err == nil {
			_, err = s.handleResponse(resp)
		}
	}
	if err != nil {
		s.reset()
		return nil, fmt.Errorf("leader %d: %w", leader.ID, err)
	}
	return s.results(resp), nil
}

func (l *Leaders) fetch(ctx context.Context, leader kafka.Broker, s *leaderSession, r *brokers.FetchRequest) (*kmsg.FetchResponse, error) {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.ReplicaState.ID, req.ReplicaState.Epoch = int32(r.Replica), int32(r.Replica), r.ReplicaEpoch
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(r.MaxWait.Milliseconds()), int32(r.MinBytes), int32(r.MaxBytes)
	link, err := l.take(ctx, leader)
	if err != nil {
		return nil, err
	}
	out, err := l.request(ctx, leader, link, l.fetchVersion(r), req, r.Loan, func() { s.fill(req, r) })
	if err != nil {
		link.Close()
		return nil, err
	}
	l.put(leader.ID, link)
	resp, ok := out.(*kmsg.FetchResponse)
	if !ok {
		return nil, fmt.Errorf("leader %d answered a Fetch with a %T", leader.ID, out)
	}
	return resp, nil
}

// takeSession hands a fetcher's session to the caller. A concurrent request of the same fetcher,
// such as one from before a restart, gets a new session.
func (l *Leaders) takeSession(key fetcherKey) *leaderSession {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.sessions[key]
	if s == nil {
		return &leaderSession{}
	}
	delete(l.sessions, key)
	return s
}

func (l *Leaders) putSession(key fetcherKey, s *leaderSession) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sessions[key] = s
}

// EpochEnds implements brokers.LeaderClient.
func (l *Leaders) EpochEnds(ctx context.Context, leader kafka.Broker, queries []brokers.EpochQuery) ([]brokers.EpochAnswer, error) {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = int32(l.o.Self)
	for _, q := range queries {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != q.Partition.Topic {
			t := kmsg.NewOffsetForLeaderEpochRequestTopic()
			t.Topic = q.Partition.Topic
			req.Topics = append(req.Topics, t)
		}
		p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.LeaderEpoch = q.Partition.Partition, q.LeaderEpoch, q.Epoch
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, p)
	}
	out, err := l.ask(ctx, leader, 0, l.pick(0, since(2, 0, 0, 1), since(2, 1, 1, 2), since(2, 3, 1, 3), since(2, 8, 0, 4)), req)
	if err != nil {
		return nil, err
	}
	resp, ok := out[0].(*kmsg.OffsetForLeaderEpochResponse)
	if !ok {
		return nil, fmt.Errorf("leader %d answered an OffsetForLeaderEpoch with a %T", leader.ID, out[0])
	}
	var answers []brokers.EpochAnswer
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			answers = append(answers, brokers.EpochAnswer{Partition: kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition},
				Error: kafka.ErrorCode(p.ErrorCode), Epoch: p.LeaderEpoch, EndOffset: p.EndOffset})
		}
	}
	return answers, nil
}

// ListOffsets implements brokers.LeaderClient. Two queries for one partition take two requests.
func (l *Leaders) ListOffsets(ctx context.Context, leader kafka.Broker, queries []brokers.OffsetQuery) ([]brokers.OffsetAnswer, error) {
	var reqs []kmsg.Request
	var rounds []*kmsg.ListOffsetsRequest
	nth := map[kafka.TopicPartition]int{}
	for _, q := range queries {
		n := nth[q.Partition]
		nth[q.Partition]++
		if n == len(rounds) {
			req := kmsg.NewPtrListOffsetsRequest()
			req.ReplicaID = int32(l.o.Self)
			rounds, reqs = append(rounds, req), append(reqs, req)
		}
		addOffsetQuery(rounds[n], q)
	}
	newest := l.pick(1, since(0, 1100, 0, 2), since(2, 0, 1, 3), since(2, 1, 1, 4), since(2, 2, 1, 5), since(2, 8, 0, 6), since(3, 0, 1, 7),
		since(3, 5, 0, 8), since(3, 9, 0, 9))
	out, err := l.ask(ctx, leader, 0, newest, reqs...)
	if err != nil {
		return nil, err
	}
	found := make([]map[kafka.TopicPartition]brokers.OffsetAnswer, len(out))
	for i := range out {
		resp, ok := out[i].(*kmsg.ListOffsetsResponse)
		if !ok {
			return nil, fmt.Errorf("leader %d answered a ListOffsets with a %T", leader.ID, out[i])
		}
		found[i] = map[kafka.TopicPartition]brokers.OffsetAnswer{}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
				found[i][tp] = brokers.OffsetAnswer{Partition: tp, Error: kafka.ErrorCode(p.ErrorCode), Timestamp: p.Timestamp, Offset: p.Offset,
					LeaderEpoch: p.LeaderEpoch}
			}
		}
	}
	answers := make([]brokers.OffsetAnswer, len(queries))
	clear(nth)
	for i, q := range queries {
		a, ok := found[nth[q.Partition]][q.Partition]
		nth[q.Partition]++
		if !ok {
			return nil, fmt.Errorf("leader %d left out %s of a ListOffsets", leader.ID, q.Partition)
		}
		answers[i] = a
	}
	return answers, nil
}

func addOffsetQuery(req *kmsg.ListOffsetsRequest, q brokers.OffsetQuery) {
	if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != q.Partition.Topic {
		t := kmsg.NewListOffsetsRequestTopic()
		t.Topic = q.Partition.Topic
		req.Topics = append(req.Topics, t)
	}
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.Timestamp = q.Partition.Partition, q.LeaderEpoch, q.Timestamp
	t := &req.Topics[len(req.Topics)-1]
	t.Partitions = append(t.Partitions, p)
}
