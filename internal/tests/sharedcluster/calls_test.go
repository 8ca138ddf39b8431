package sharedcluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func inBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			t.Cleanup(func() { time.Sleep(time.Minute) }) // closed clients leave goroutines that wait for timers
			test(t)
		})
	})
}

// site is a fixture with what its clients need.
type site struct {
	*zktest.Cluster
	t *testing.T
}

func start(t *testing.T, options ...zktest.Option) site {
	first := []zktest.Option{zktest.Fixture(), zktest.ConsumerProtocol(), zktest.Topic("orders", 2, 3),
		zktest.TopicWith("audit", 1, 2, map[string]string{"retention.ms": "86400000"})}
	c := zktest.StartCluster(t, append(first, options...)...)
	c.MissedFaults() // allows a seed whose random faults hit nothing
	return site{c, t}
}

// client returns one with all rights.
func (s site) client(options ...kgo.Opt) *kgo.Client {
	user := ""
	if s.TLS() != nil {
		user = "admin"
	}
	return s.Client(s.t, user, options...)
}

// player makes random calls. Many are refused or time out, which is part of the game.
type player struct {
	site
	rng *rand.Rand
}

func pick[T any](p player, among ...T) T { return among[p.rng.IntN(len(among))] }

func (p player) broker() kafka.BrokerID { return kafka.BrokerID(1 + p.rng.IntN(len(p.Bootstrap()))) }
func (p player) topic() string          { return pick(p, "orders", "orders", "audit", "extra") }

// action is a call, or some work of a client.
type action struct {
	name string
	do   func(context.Context) error
}

func (p player) fault(ops ...string) action {
	r := zktest.FaultRequest{Op: pick(p, ops...), Broker: p.broker()}
	switch r.Op {
	case "cut":
		r.Peer = new(pick(p, p.broker(), 1000))
	case "slow", "skew":
		r.DelayMS = 3000
	case "answer":
		r.Error = "KAFKA_STORAGE_ERROR"
	}
	return action{fmt.Sprint(r.Op, " ", r.Broker), func(ctx context.Context) error {
		_, err := p.Fault(ctx, r)
		return err
	}}
}

// change returns heal or a change of the cluster's shape.
func (p player) change() action {
	id, topic, replicas := p.broker(), p.topic(), 1+p.rng.IntN(3)
	return pick(p,
		action{"heal", p.Heal},
		action{"create-topic " + topic, func(ctx context.Context) error { return p.CreateTopic(ctx, topic, 3, replicas) }},
		action{"delete-topic " + topic, func(ctx context.Context) error { return p.DeleteTopic(ctx, topic) }},
		action{fmt.Sprint("move-leader ", topic, " ", id), func(ctx context.Context) error { return p.MoveLeader(ctx, topic, 0, id) }},
		action{"add-broker", func(ctx context.Context) error {
			_, err := p.AddBroker(ctx, "")
			return err
		}},
		action{fmt.Sprint("change-address ", id), func(ctx context.Context) error {
			_, err := p.ChangeAddress(ctx, id)
			return err
		}})
}

// killAt sets the fault, and has a client run into it.
func (p player) killAt() action {
	acks := pick(p, kgo.LeaderAck(), kgo.AllISRAcks())
	return action{"kill-at-request", func(ctx context.Context) error {
		if err := p.KillAt(zktest.Requests{API: "Produce"}); err != nil {
			return err
		}
		life, end := context.WithTimeout(ctx, 5*time.Second) // there may be no leader left to write to
		defer end()
		_ = produce(life, p.client(kgo.WithContext(life), kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite(), kgo.AllowAutoTopicCreation()), "orders")
		return nil
	}}
}

func (p player) requestFault() action {
	which := zktest.Requests{API: pick(p, "Produce", "Fetch", "Metadata", "OffsetCommit", "EndTxn"), Times: pick(p, 1, zktest.UntilCleared)}
	return pick(p,
		action{"fail " + which.API, func(context.Context) error { return p.FailRequests(which, "REQUEST_TIMED_OUT") }},
		action{"delay " + which.API, func(context.Context) error { return p.DelayRequests(which, time.Hour) }},
		action{"kill-at-request " + which.API, func(context.Context) error {
			which.Times = 1
			return p.KillAt(which)
		}},
		action{"lose-answer " + which.API, func(context.Context) error {
			which.Times = 1 // a client would retry without a pause, and virtual time would stand still
			return p.LoseAnswers(which)
		}})
}
