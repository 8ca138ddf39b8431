package brokers_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// interruption is what happens to broker 1, which leads. lead elects a broker in a new leader epoch.
type interruption func(t *testing.T, c *cluster, lead func(kafka.BrokerID))

func faultsThenLead(ops ...string) interruption {
	return func(t *testing.T, c *cluster, lead func(kafka.BrokerID)) {
		for _, op := range ops {
			c.fault(t, brokers.FaultRequest{Broker: 1, Op: op})
			synctest.Wait()
		}
		lead(1)
	}
}

// afterEachInterruption runs a test in virtual time, once for each way to make a broker rebuild its state.
func afterEachInterruption(t *testing.T, test func(*testing.T, interruption)) {
	for name, interrupt := range map[string]interruption{
		"bounce":        faultsThenLead("bounce"),
		"kill":          faultsThenLead("kill", "restart"),
		"away and back": func(_ *testing.T, _ *cluster, lead func(kafka.BrokerID)) { lead(2); lead(1) },
		"away":          func(_ *testing.T, _ *cluster, lead func(kafka.BrokerID)) { lead(2) },
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, interrupt) }) })
	}
}

// elections returns a function that has a broker lead t-0 and the internal topics, each time in a new epoch.
func (c *cluster) elections(t *testing.T, internal ...string) func(kafka.BrokerID) {
	epoch := int32(5)
	return func(leader kafka.BrokerID) {
		epoch++
		c.lead(t, leader, epoch, 1, 2, 3)
		for _, topic := range internal {
			c.internalTopic(t, topic, leader, epoch)
		}
		synctest.Wait()
	}
}

// wantBetween checks that something has not happened just before due, and has happened slack later.
func wantBetween(t *testing.T, due time.Time, slack time.Duration, happened func() bool) {
	t.Helper()
	time.Sleep(time.Until(due) - time.Millisecond)
	synctest.Wait()
	if happened() {
		t.Error("it has happened too early")
	}
	time.Sleep(slack + time.Millisecond)
	synctest.Wait()
	if !happened() {
		t.Errorf("it has not happened %s after it was due", slack)
	}
}

// A member never hears of its new coordinator. No request wakes that broker, and the session ends
// between two of its periodic tasks.
func TestSilentMemberAfterAnInterruption(t *testing.T) {
	afterEachInterruption(t, func(t *testing.T, interrupt interruption) {
		const session = 7300 * time.Millisecond
		emptied := make(chan struct{}, 3)
		o := groups.DefaultOptions()
		o.Told = func(tr groups.Transition) {
			if tr.To == groups.Empty {
				emptied <- struct{}{}
			}
		}
		c := newClusterOf(t, func(b *brokers.Options) { b.Version, b.Logs, b.Groups = kafka.V3_9IV0, &brokers.LogOptions{}, &o }, nil)
		defer c.end(t)
		lead := c.elections(t, groups.Topic)
		lead(1)
		joined := coordinate(c.host.Node(1), &kmsg.JoinGroupRequest{Group: "g", SessionTimeoutMillis: int32(session.Milliseconds()),
			ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}}}).(*kmsg.JoinGroupResponse)
		synced := coordinate(c.host.Node(1), &kmsg.SyncGroupRequest{Group: "g", MemberID: joined.MemberID, Generation: joined.Generation}).(*kmsg.SyncGroupResponse)
		if synced.ErrorCode != 0 {
			t.Fatal(kafka.ErrorCode(synced.ErrorCode))
		}
		time.Sleep(2 * time.Second)
		interrupt(t, c, lead)
		wantBetween(t, time.Now().Add(session), 0, func() bool { return len(emptied) > 0 })
	})
}

// A producer abandons its transaction. The new coordinator aborts it by the time that the old one
// recorded, which releases a consumer.
func TestSilentProducerAfterAnInterruption(t *testing.T) {
	afterEachInterruption(t, func(t *testing.T, interrupt interruption) {
		const timeout, check = 20 * time.Second, 700 * time.Millisecond
		o := groups.DefaultOptions()
		c := newClusterOf(t, func(b *brokers.Options) {
			b.Version, b.Logs, b.Groups = kafka.V3_9IV0, &brokers.LogOptions{}, &o
			b.Transactions = brokers.TransactionOptions{AbortCheck: check, NoVerification: true}
		}, nil)
		defer c.end(t)
		lead := c.elections(t, kafka.TransactionTopic)
		lead(1)
		for _, req := range []kmsg.Request{
			&kmsg.InitProducerIDRequest{TransactionalID: new("id"), TransactionTimeoutMillis: int32(timeout.Milliseconds())},
			&kmsg.AddPartitionsToTxnRequest{TransactionalID: "id", ProducerID: 7, Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}},
		} {
			answered := make(chan struct{})
			c.host.Node(1).CoordinateTransaction(brokers.TransactionRequest{Request: req, NewID: new(int64(7)), Reply: func(kmsg.Response) { close(answered) }})
			<-answered
		}
		due := time.Now().Add(timeout)
		if code := c.transact(t, 0, 1); code != kafka.NoError {
			t.Fatal(code)
		}
		time.Sleep(6 * time.Second)
		interrupt(t, c, lead)
		time.Sleep(3 * time.Second)
		leader := kafka.BrokerID(1)
		if c.state(t, 1).Role != "leader" {
			leader = 2
		}
		consumer := fetchCommitted(c.host.Node(leader), 0)
		wantBetween(t, due, check, func() bool { return len(consumer) > 0 })
	})
}

// A follower that was silent before the interruption leaves the ISR of the new leader, which gives
// it replica.lag.time.max.ms.
func TestSilentFollowerAfterAnInterruption(t *testing.T) {
	afterEachInterruption(t, func(t *testing.T, interrupt interruption) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{}, nil)
		defer c.end(t)
		c.fault(t, brokers.FaultRequest{Broker: 3, Op: "pause"})
		c.put("t", 1)
		time.Sleep(7 * time.Second)
		interrupt(t, c, c.elections(t))
		wantBetween(t, time.Now().Add(10*time.Second), 5*time.Second, func() bool { return !slices.Contains(c.isr(t), 3) })
		wantISR(t, c, 1, 2)
	})
}

// Logs are cleaned by the age of their records, whether or not anything is written after the interruption.
func TestSilentLogAfterAnInterruption(t *testing.T) {
	const age, check = time.Minute, 20 * time.Second
	shrunk := func(t *testing.T, c *cluster) bool { return c.state(t, 1).Log.Size < 4000 }
	for _, tc := range []struct {
		name    string
		config  map[string]string
		cleaned func(*testing.T, *cluster) bool
	}{
		{"retention", map[string]string{"retention.ms": "60000"}, shrunk},
		{"compaction", map[string]string{"cleanup.policy": "compact", "segment.bytes": "1500", "min.compaction.lag.ms": "60000"}, shrunk},
		{"producers", map[string]string{"producer.id.expiration.ms": "60000"}, func(_ *testing.T, c *cluster) bool {
			active := make(chan []commitlog.ProducerState, 1)
			c.host.Node(1).DescribeProducers([]kafka.TopicPartition{t0}, func(a []brokers.ActiveProducers) { active <- a[0].Producers })
			return len(<-active) == 0
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			afterEachInterruption(t, func(t *testing.T, interrupt interruption) {
				c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{RetentionCheck: check, Topic: brokers.DefaultTopicConfig().With(tc.config)}, nil)
				defer c.end(t)
				due := time.Now().Add(age)
				c.transact(t, 0, 1)
				wantCodes(t, "abort", abortAt(c.host.Node(1), t0), "[NONE]")
				for range 4 {
					c.put("t", 1000)
				}
				time.Sleep(27 * time.Second)
				interrupt(t, c, c.elections(t))
				wantBetween(t, due, check, func() bool { return tc.cleaned(t, c) })
			})
		})
	}
}
