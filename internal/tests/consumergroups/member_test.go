package consumergroups

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// member is a consumer that sends single requests. It counts up the committed offset of each partition that it owns.
// It stays with a coordinator until that refuses, even if the broker has been deposed.
type member struct {
	*round
	conn     *client
	rng      *rand.Rand
	group    string
	name     string
	instance *string
	topics   []string
	pattern  string
	assignor *string

	lives       int // each has another member id
	epoch       int32
	coordinator int
	full        bool // the next heartbeat has all fields
	owned       map[kafka.TopicPartition]*tenure
}

// tenure is the time for which a member owns a partition.
type tenure struct {
	member string
	epoch  int32 // of the member when it began
	next   int64 // the offset to commit, or 0 until the committed one is known
}

func (m *member) id() string { return fmt.Sprint(m.name, ".", m.lives) }

// client has a connection to each broker that it has asked.
type client struct {
	t     *testing.T
	c     *zktest.Cluster
	conns [3]*wire.Conn
}

func newClient(t *testing.T, c *zktest.Cluster) *client {
	cl := &client{t: t, c: c}
	t.Cleanup(func() {
		for broker := range cl.conns {
			cl.hangUp(broker)
		}
	})
	return cl
}

// ask returns nil if there is no answer. Brokers are counted from 0.
func (cl *client) ask(broker int, req kmsg.Request) kmsg.Response {
	ctx, cancel := context.WithTimeout(cl.t.Context(), 6*time.Second)
	defer cancel()
	if cl.conns[broker] == nil {
		conn, err := wire.Dial(ctx, cl.c.Bootstrap()[broker], wire.DialOptions{ClientID: "member", Dialer: cl.c.DialKafka})
		if err != nil {
			return nil
		}
		cl.conns[broker] = conn
	}
	resp, err := cl.conns[broker].Request(ctx, req)
	if err != nil {
		cl.hangUp(broker)
		return nil
	}
	return resp
}

func (cl *client) hangUp(broker int) {
	if conn := cl.conns[broker]; conn != nil {
		conn.Close()
		cl.conns[broker] = nil
	}
}

// run goes on until ctx ends. While the round is disturbed, the member also stalls, leaves and dies.
func (m *member) run(ctx context.Context) {
	for ctx.Err() == nil {
		time.Sleep(time.Duration(50+m.rng.IntN(200)) * time.Millisecond)
		if m.disturbed.Load() {
			m.misbehave()
		}
		m.heartbeat()
		m.commit()
	}
}

func (m *member) misbehave() {
	switch m.rng.IntN(150) {
	case 0: // it is a zombie, which goes on committing after its session has ended
		for range 20 {
			time.Sleep(sessionTimeout / 8)
			m.commit()
		}
	case 1, 2:
		leave := m.request()
		if leave.MemberEpoch = -1; m.instance != nil && m.rng.IntN(3) > 0 {
			leave.MemberEpoch = -2
		}
		m.conn.ask(m.coordinator, leave)
		fallthrough
	case 3:
		m.lives++
		m.startOver()
		time.Sleep(time.Duration(m.rng.Int64N(int64(sessionTimeout))))
	case 4:
		m.topics, m.full = randomTopics(m.rng), true
	}
}

func (m *member) startOver() { m.epoch, m.owned, m.full = 0, nil, true }

func (m *member) request() *kmsg.ConsumerGroupHeartbeatRequest {
	req := &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: m.group, MemberID: m.id(), MemberEpoch: m.epoch, InstanceID: m.instance, RebalanceTimeoutMillis: -1}
	if !m.full {
		return req
	}
	req.RebalanceTimeoutMillis, req.ServerAssignor = 4000, m.assignor
	req.SubscribedTopicNames, req.SubscribedTopicRegex = m.topics, &m.pattern
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for tp := range m.owned {
		req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: m.topicIDs[tp.Topic], Partitions: []int32{tp.Partition}})
	}
	return req
}

// retriable reports whether a code is about the coordinator, and turns to the next broker if so.
func (m *member) retriable(code kafka.ErrorCode) bool {
	switch code {
	case kafka.NotCoordinator, kafka.CoordinatorNotAvailable:
		m.coordinator = (m.coordinator + 1) % 3
	case kafka.CoordinatorLoadInProgress:
	default:
		return false
	}
	return true
}

func (m *member) heartbeat() {
	resp, answered := m.conn.ask(m.coordinator, m.request()).(*kmsg.ConsumerGroupHeartbeatResponse)
	code := kafka.NotCoordinator
	if answered {
		code = kafka.ErrorCode(resp.ErrorCode)
	}
	m.full = code != kafka.NoError
	switch {
	case code == kafka.NoError:
		if resp.MemberEpoch < m.epoch && m.epoch > 0 {
			m.t.Errorf("the epoch of %s falls from %d to %d", m.id(), m.epoch, resp.MemberEpoch)
		}
		if m.epoch = resp.MemberEpoch; resp.Assignment != nil {
			m.adopt(resp.Assignment.Topics)
		}
	case m.retriable(code):
	case code == apierror.UnknownMemberID, code == apierror.FencedMemberEpoch, code == apierror.FencedInstanceID:
		m.count(func(t *tally) { t.fenced++ })
		m.startOver()
	case code == apierror.UnreleasedInstanceID: // until the session of its last life has ended
	default:
		m.t.Errorf("the heartbeat of %s fails with %v", m.id(), code)
	}
}

// adopt takes a new assignment, which the next heartbeat confirms.
func (m *member) adopt(topics []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic) {
	owned := map[kafka.TopicPartition]*tenure{}
	for _, t := range topics {
		for _, n := range t.Partitions {
			tp := kafka.TopicPartition{Topic: m.topicNames[t.TopicID], Partition: n}
			if owned[tp] = m.owned[tp]; owned[tp] == nil {
				owned[tp] = &tenure{member: m.id(), epoch: m.epoch}
				m.noteOwner(m.group, tp, owned[tp])
			}
		}
	}
	m.full, m.owned = !maps.Equal(owned, m.owned), owned
}

// commit takes the next step in one of the member's partitions.
func (m *member) commit() {
	if len(m.owned) == 0 {
		return
	}
	all := slices.SortedFunc(maps.Keys(m.owned), kafka.TopicPartition.Compare)
	tp := all[m.rng.IntN(len(all))]
	t := m.owned[tp]
	if t.next == 0 {
		offset, ok := m.conn.fetch(m.coordinator, kmsg.OffsetFetchRequestGroup{Group: m.group, MemberID: new(m.id()), MemberEpoch: m.epoch}, tp)
		if !ok {
			return
		}
		t.next = max(offset, 0) + 1
	}
	before := m.ledgerOf(m.group, tp)
	resp, answered := m.conn.ask(m.coordinator, &kmsg.OffsetCommitRequest{Version: 9, Group: m.group, MemberID: m.id(), Generation: m.epoch, InstanceID: m.instance,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: tp.Topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: tp.Partition, Offset: t.next}}}},
	}).(*kmsg.OffsetCommitResponse)
	accepted := answered && resp.Topics[0].Partitions[0].ErrorCode == 0
	m.noteCommit(m.group, tp, t, before, accepted)
	if accepted {
		t.next++
	}
}

func (cl *client) fetch(broker int, group kmsg.OffsetFetchRequestGroup, tp kafka.TopicPartition) (offset int64, ok bool) {
	group.Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: tp.Topic, Partitions: []int32{tp.Partition}}}
	resp, answered := cl.ask(broker, &kmsg.OffsetFetchRequest{Version: 9, RequireStable: true, Groups: []kmsg.OffsetFetchRequestGroup{group}}).(*kmsg.OffsetFetchResponse)
	if !answered || resp.Groups[0].ErrorCode != 0 {
		return 0, false
	}
	row := resp.Groups[0].Topics[0].Partitions[0]
	return row.Offset, row.ErrorCode == 0
}
