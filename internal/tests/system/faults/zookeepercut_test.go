package faults

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// cutLagTime is long enough for a busy machine to make the first writes before the leader tries to shrink its ISR.
const cutLagTime = 10 * time.Second

const lateWrite = "acks=1 to the old leader after the lag time"

// TestCutFromZooKeeperIsLikeItsCause compares the fault with a real leader whose relay to ZooKeeper is cut.
func TestCutFromZooKeeperIsLikeItsCause(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	lag := fmt.Sprint(cutLagTime.Milliseconds())
	for _, release := range []string{"2.4.1", "3.9.1"} {
		t.Run(release, func(t *testing.T) {
			zk := testenv.ZooKeeper(t).Addr()
			relay := testenv.NewProxy(t, zk)
			var servers []string
			for i, connect := range []string{zk, zk, relay.Addr()} { // the first becomes the controller
				servers = append(servers, testenv.KafkaBroker(t, connect, release, fmt.Sprint("broker.id=", 3-i),
					"replica.lag.time.max.ms="+lag, "zookeeper.session.timeout.ms=6000", "auto.leader.rebalance.enable=false").Addr())
			}
			slices.Reverse(servers)
			onKafka := playCut(t, servers, relay.Cut, relay.Restore)
			t.Log(strings.Join(onKafka, "\n"))

			c := zktest.StartCluster(t, zktest.Fixture(), zktest.Release(release[:3]), zktest.Set("replica.lag.time.max.ms", lag))
			emulated := playCut(t, c.Bootstrap(),
				func() { check(t, c.CutZooKeeper(t.Context(), 1)) }, func() { check(t, c.Mend(t.Context(), 1)) })
			if release == "2.4.1" { // it holds the partition's lock while its shrink waits for ZooKeeper, which is not emulated
				i := slices.Index(onKafka, lateWrite+": no answer")
				if i < 0 {
					t.Fatal("Kafka has answered the late write, so the manual is wrong")
				}
				onKafka[i] = lateWrite + ": NONE at offset 3"
			}
			if d := cmp.Diff(onKafka, emulated); d != "" {
				t.Errorf("(-Kafka +emulated):\n%s", d)
			}
		})
	}
}

// playCut returns what clients see while broker 1, which leads a partition, is without ZooKeeper, and afterwards.
// The servers are in the order of their ids.
func playCut(t *testing.T, servers []string, cut, mend func()) (seen []string) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*testenv.Patience)
	defer cancel()
	s := &stage{T: t, ctx: ctx, servers: strings.Join(servers, ","), name: "orders"}
	s.admin = s.connect()
	s.createTopic(2)
	s.requireOneReplica()
	old, next := servers[0], servers[1]
	see := func(what, result string) { seen = append(seen, what+": "+result) }
	see("acks=all", s.produce(old, -1, "before", time.Minute))

	cut()
	testenv.Eventually(s, "the election", func() bool { return s.view(next) == "leader 2, ISR [2]" })
	see("the old leader's view", s.view(old))
	see("acks=1 to the old leader", s.produce(old, 1, "lost", 0))
	see("acks=all to the old leader", s.produce(old, -1, "waits", 2*cutLagTime))
	see("its view after the lag time", s.view(old))
	see("acks=all to the new leader", s.produce(next, -1, "after", time.Minute))
	see(lateWrite, s.produce(old, 1, "late", 0))

	mend()
	testenv.Eventually(s, "the old leader to follow", func() bool { return s.view(old) == "leader 2, ISR [1 2]" })
	see("acks=1 to it then", s.produce(old, 1, "refused", 0))
	s.awaitLeader(2)
	see("the log", s.log())
	s.leader = 1
	see("the end of the old leader's log", fmt.Sprint(s.end(debugger)))
	return seen
}

// ask sends one request to an address, whatever the cluster says about its broker. It returns nil without an answer.
func (s *stage) ask(address string, req kmsg.Request, limit time.Duration) kmsg.Response {
	ctx, cancel := context.WithTimeout(s.ctx, limit)
	defer cancel()
	conn, err := wire.Dial(ctx, address, wire.DialOptions{ClientID: "shop"})
	check(s.T, err)
	defer conn.Close()
	resp, err := conn.Request(ctx, req)
	if err != nil {
		return nil
	}
	return resp
}

// view returns the partition as a broker describes it.
func (s *stage) view(address string) string {
	req := &kmsg.MetadataRequest{Version: 7, Topics: []kmsg.MetadataRequestTopic{{Topic: &s.name}}}
	resp, answered := s.ask(address, req, cutLagTime).(*kmsg.MetadataResponse)
	if !answered {
		return "no answer"
	}
	p := resp.Topics[0].Partitions[0]
	return fmt.Sprintf("leader %d, ISR %v", p.Leader, slices.Sorted(slices.Values(p.ISR)))
}

// produce sends one record once, and returns the result. The broker waits up to timeout for its followers.
func (s *stage) produce(address string, acks int16, key string, timeout time.Duration) string {
	records := commitlog.Encode(commitlog.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(key)})
	req := &kmsg.ProduceRequest{Version: 7, Acks: acks, TimeoutMillis: int32(timeout.Milliseconds()),
		Topics: []kmsg.ProduceRequestTopic{{Topic: s.name, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}}}}
	resp, answered := s.ask(address, req, timeout+cutLagTime).(*kmsg.ProduceResponse)
	if !answered {
		return "no answer"
	}
	result := resp.Topics[0].Partitions[0]
	return fmt.Sprintf("%v at offset %d", kafka.ErrorCode(result.ErrorCode), result.BaseOffset)
}
