package sharedcluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// work returns what clients do. They go on until life ends, and do not say goodbye.
func (p player) work(life context.Context) []action {
	client := func(options ...kgo.Opt) *kgo.Client { return p.client(append(options, kgo.WithContext(life))...) }
	topic, id, other := p.topic(), int32(p.broker()), int32(p.broker())
	admin := func(name string, do func(context.Context, *kadm.Client) (any, error)) action {
		return action{name, func(ctx context.Context) error {
			_, err := do(ctx, kadm.NewClient(client()))
			return err
		}}
	}
	set := func(key, value string) []kadm.AlterConfig { return []kadm.AlterConfig{{Name: key, Value: &value}} }
	coin := p.rng.IntN(2) == 0
	return []action{
		{"produce " + topic, func(ctx context.Context) error { return produce(ctx, client(kgo.AllowAutoTopicCreation()), topic) }},
		{"produce with acks=1", func(ctx context.Context) error {
			return produce(ctx, client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()), "orders")
		}},
		{fmt.Sprint("transaction, commit ", coin), func(ctx context.Context) error {
			c := client(kgo.TransactionalID("checkout"))
			return within(ctx, func() error {
				if err := errors.Join(c.BeginTransaction(), produce(ctx, c, topic)); err != nil || !coin {
					return err
				}
				return c.EndTransaction(ctx, kgo.TryCommit)
			})
		}},
		{fmt.Sprint("join a group, consumer protocol ", coin), func(ctx context.Context) error {
			options := member("billing", topic)
			if coin {
				options = append(options, kgo.ServerSideBalancer())
			}
			client(options...)
			return p.AwaitGroup(ctx, "billing", 0)
		}},
		admin("commit offsets", func(ctx context.Context, a *kadm.Client) (any, error) {
			var offsets kadm.Offsets
			offsets.AddOffset(topic, 0, 2, -1)
			return a.CommitOffsets(ctx, "reports", offsets)
		}),
		admin("add partitions to "+topic, func(ctx context.Context, a *kadm.Client) (any, error) { return a.CreatePartitions(ctx, 1, topic) }),
		admin("ask to delete "+topic, func(ctx context.Context, a *kadm.Client) (any, error) { return a.DeleteTopics(ctx, topic) }),
		admin("configure "+topic, func(ctx context.Context, a *kadm.Client) (any, error) {
			return a.AlterTopicConfigs(ctx, append(set("unclean.leader.election.enable", "true"), set("retention.ms", "1000")...), topic)
		}),
		admin("configure all brokers", func(ctx context.Context, a *kadm.Client) (any, error) {
			return a.AlterBrokerConfigs(ctx, set("message.max.bytes", "70"))
		}),
		admin("throttle a broker", func(ctx context.Context, a *kadm.Client) (any, error) {
			return a.AlterBrokerConfigs(ctx, set("follower.replication.throttled.rate", "1"), id)
		}),
		admin("reassign "+topic, func(ctx context.Context, a *kadm.Client) (any, error) {
			return a.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: {id, other}}})
		}),
		admin("set a quota", func(ctx context.Context, a *kadm.Client) (any, error) {
			return a.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "client-id"}},
				Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1}}}})
		}),
		admin("change users", func(ctx context.Context, a *kadm.Client) (any, error) {
			return a.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: "alice", Mechanism: kadm.ScramSha512}},
				[]kadm.UpsertSCRAM{{User: "bob", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "secret"}})
		}),
		admin("change ACLs", func(ctx context.Context, a *kadm.Client) (any, error) {
			return a.CreateACLs(ctx, kadm.NewACLs().Deny("User:alice").Topics("orders").Operations(kmsg.ACLOperationAll).ResourcePatternType(kadm.ACLPatternLiteral))
		}),
		{"write foreign znodes", func(ctx context.Context) error { return within(ctx, p.writeZnodes) }},
	}
}

// member returns the options of a group's consumer. Automatic commits would wait on a mutex during a
// rebalance, and that stops virtual time.
func member(group, topic string) []kgo.Opt {
	return []kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit()}
}

// within returns when ctx ends, also if f does not heed it.
func within(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func produce(ctx context.Context, c *kgo.Client, topic string) error {
	return within(ctx, func() error {
		return c.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("key"), Value: []byte("value")}).FirstErr()
	})
}

type silent struct{}

func (silent) Printf(string, ...any) {}

// writeZnodes leaves one that its parent's ACL protects from deletion.
func (s site) writeZnodes() error {
	conn, _, err := zk.Connect([]string{s.ZooKeeper.Connect()}, 6*time.Second, zk.WithDialer(s.ZooKeeper.DialTimeout), zk.WithLogger(silent{}))
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Multi(&zk.CreateRequest{Path: "/app", Acl: zk.WorldACL(zk.PermCreate)}, &zk.CreateRequest{Path: "/app/lock", Acl: zk.WorldACL(zk.PermRead)})
	return err
}
