package sharedcluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestEachCallReturnsWhenItsEffectCanBeSeen(t *testing.T) {
	for seed := range sampling.Seeds(*rounds) {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) { playCalls(t, seed, zktest.InMemory()) })
		if sampling.Off() { // virtual time lets everything else finish whenever a call pauses
			t.Run(fmt.Sprint("seed ", seed, " over TCP"), func(t *testing.T) {
				t.Parallel() // it mostly waits
				playCalls(t, seed)
			})
		}
	}
}

func TestAddedBrokerTakesTheRoleIfAllOthersAreDown(t *testing.T) {
	inBubble(t, "3.9", func(t *testing.T) {
		s := start(t, zktest.InMemory())
		for id := range kafka.BrokerID(3) {
			check(t, s.Kill(t.Context(), id+1))
		}
		_, err := s.AddBroker(t.Context(), "")
		check(t, err)
		s.mustBeSettled("add-broker")
	})
}

func playCalls(t *testing.T, seed uint64, options ...zktest.Option) {
	p := player{start(t, options...), rand.New(rand.NewPCG(seed, 1))}
	var offsets kadm.Offsets // a coordinator with nothing to load is there at once
	offsets.AddOffset("orders", 0, 0, -1)
	check(t, kadm.NewClient(p.client()).CommitAllOffsets(t.Context(), "reports", offsets))
	for range 20 {
		a := pick(p, p.change(), p.change(), p.killAt(),
			p.fault("kill", "stop", "start", "restart", "bounce", "expire-session", "fail-log-dir"), p.fault("start", "cut-zookeeper", "mend"))
		err := a.do(t.Context())
		t.Logf("%s: %v", a.name, err)
		if err == nil {
			p.mustBeSettled(a.name)
		}
	}
	check(t, p.Reset(t.Context()))
	p.mustBeSettled("reset")
}

// mustBeSettled compares what each live broker tells a client with ZooKeeper, and does not retry.
func (s site) mustBeSettled(after string) {
	var live []int32
	addresses := s.Bootstrap()
	for i := range addresses {
		if s.Registered(kafka.BrokerID(i + 1)) {
			live = append(live, int32(i+1))
		}
	}
	serving := after == "heal" || after == "reset"
	topics := s.ZooKeeper.Children("/brokers/topics")
	faults, err := s.Faults(s.t.Context())
	check(s.t, err)
	if len(faults) > 0 { // a deletion waits for offline replicas
		topics = slices.DeleteFunc(topics, func(name string) bool { return s.ZooKeeper.Exists("/admin/delete_topics/" + name) })
	}
	for _, id := range live {
		fail := func(format string, args ...any) {
			s.t.Fatalf("after %s, broker %d %s", after, id, fmt.Sprintf(format, args...))
		}
		m := s.ask(addresses[id-1], &kmsg.MetadataRequest{Version: 9}).(*kmsg.MetadataResponse)
		listed := slices.DeleteFunc(m.Brokers, func(b kmsg.MetadataResponseBroker) bool {
			if int(b.NodeID) > len(addresses) {
				fail("lists %d, which is no broker", b.NodeID)
			}
			return fmt.Sprint(b.Host, ":", b.Port) != addresses[b.NodeID-1]
		})
		if len(listed) != len(live) {
			fail("lists %v, but %v are up", listed, live)
		}
		if len(topics) != len(m.Topics) {
			fail("knows %d topics of %s", len(m.Topics), strings.Join(topics, ", "))
		}
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				want, _ := s.Partition(*t.Topic, p.Partition)
				if p.Leader != int32(s.Leader(*t.Topic, p.Partition)) || serving && len(p.ISR) != len(p.Replicas) {
					fail("has %+v for %s, and ZooKeeper %+v", p, *t.Topic, want)
				}
			}
		}
		if groups := s.ask(addresses[id-1], &kmsg.ListGroupsRequest{}).(*kmsg.ListGroupsResponse); serving && groups.ErrorCode != 0 {
			fail("answers ListGroups with %v", kafka.ErrorCode(groups.ErrorCode))
		}
	}
}

func (s site) ask(address string, req kmsg.Request) kmsg.Response {
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	conn, err := wire.Dial(ctx, address, wire.DialOptions{Dialer: s.DialKafka})
	check(s.t, err)
	defer conn.Close()
	resp, err := conn.Request(ctx, req)
	check(s.t, err)
	return resp
}
