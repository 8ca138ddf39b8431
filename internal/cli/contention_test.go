package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// contended is brokers 1 to 3, and a controller with a port as node 4.
type contended struct {
	*rivalZooKeeper
	client *kgo.Client
}

func startContended(t *testing.T, version string) contended {
	c := contended{rivalZooKeeper: newRivalZooKeeper(t)}
	for _, words := range []string{
		"run --broker-id 4 --listener PLAINTEXT://127.0.0.1:0 --inter-broker-protocol-version " + version,
		"broker --ids 1-3 --profile " + version,
	} {
		ctx, stop := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() {
			if err := c.command(ctx, words+" --log-level error"); err != nil && ctx.Err() == nil {
				t.Errorf("%s: %v", words, err)
			}
		})
		t.Cleanup(func() { stop(); running.Wait() })
	}
	c.await("broker 1", func() bool { return c.get(zkpaths.BrokerPath(1)).Code == zkpaths.OK })
	b, err := zkpaths.DecodeBroker(1, c.get(zkpaths.BrokerPath(1)).Data)
	if err != nil {
		t.Fatal(err)
	}
	if c.client, err = kgo.NewClient(kgo.SeedBrokers(fmt.Sprint("127.0.0.1:", b.Endpoints[0].Port))); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.client.Close)
	c.await("four nodes", func() bool {
		m, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), c.client)
		return err == nil && len(m.Brokers) == 4
	})
	return c
}

func (c contended) await(what string, ok func() bool) {
	for limit := time.After(time.Minute); !ok(); {
		select {
		case <-limit:
			c.t.Errorf("waited in vain for %s", what)
			return
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// keepsBoth checks that act leaves key at value, and keeps what a rival writes to another key meanwhile.
func (c contended) keepsBoth(entity, rivalKey, key, value string, act func() error) {
	c.t.Helper()
	path := zkpaths.EntityConfigPath(entity)
	decode := func(n zkpaths.Node) map[string]string {
		if config, err := zkpaths.DecodeConfig(path, n.Data); err == nil && config != nil {
			return config
		}
		return map[string]string{}
	}
	c.overtake(path, func(turn int32, old zkpaths.Node) []byte {
		config := decode(old)
		config[rivalKey] = fmt.Sprint(900000 + turn)
		return zkpaths.EncodeConfig(config)
	}, act)
	if got := decode(c.get(path)); got[key] != value || got[rivalKey] != fmt.Sprint(900000+rivalTurns) {
		c.t.Errorf("%s is %v, want %s=%s and the rival's %s", path, got, key, value, rivalKey)
	}
}

func TestOvertakenWritesLoseNothing(t *testing.T) {
	c, ctx := startContended(t, "3.9"), t.Context()
	admin := kadm.NewClient(c.client)
	tool := func(words string) func() error { return func() error { return c.command(ctx, words) } }
	const throttle = "leader.replication.throttled.replicas"
	if err := c.command(ctx, "topics create --topic t --replica-assignment 1 --config "+throttle+"=0:1"); err != nil {
		t.Fatal(err)
	}
	if err := awaitMetadata(ctx, c.Addr().String()); err != nil {
		t.Fatal(err)
	}
	plan := filepath.Join(t.TempDir(), "plan.json")
	if err := os.WriteFile(plan, []byte(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	c.keepsBoth("topics/t", "segment.ms", "retention.ms", "5", tool("topics alter --topic t --config retention.ms=5"))
	c.keepsBoth("topics/t", "flush.ms", throttle, "", tool("reassign verify --reassignment-json-file "+plan))
	c.keepsBoth("topics/t", "retention.bytes", "retention.ms", "6", func() error {
		_, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("6")}}, "t")
		return err
	})
	c.keepsBoth("brokers/2", "log.retention.bytes", "log.retention.ms", "7", func() error {
		_, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.retention.ms", Value: new("7")}}, 2)
		return err
	})
	c.keepsBoth("clients/app", "consumer_byte_rate", "producer_byte_rate", "8", func() error {
		_, err := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new("app")}},
			Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 8}}}})
		return err
	})

	// The rival adds partitions on broker 9, which the tool would not choose.
	path := zkpaths.TopicPath("t")
	c.overtake(path, func(turn int32, old zkpaths.Node) []byte {
		topic, _ := zkpaths.DecodeTopic("t", old.Data)
		topic.Partitions = append(topic.Partitions, zkpaths.PartitionAssignment{Partition: turn, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{9}}})
		return zkpaths.EncodeTopic(topic)
	}, tool("topics alter --topic t --partitions 5"))
	topic, err := zkpaths.DecodeTopic("t", c.get(path).Data)
	if p := topic.Partitions; err != nil || len(p) != 5 || p[1].Replicas[0] != 9 || p[2].Replicas[0] != 9 {
		t.Errorf("the topic is %+v, %v", topic, err)
	}
}

// Below protocol 3.0 brokers take their blocks of ids from ZooKeeper; from 3.0 the controller does.
func TestNoProducerIDIsGivenTwice(t *testing.T) {
	for _, version := range []string{"2.8", "3.9"} {
		t.Run(version, func(t *testing.T) {
			c := startContended(t, version)
			var given sync.Map
			note := func(id int64, to any) {
				if other, twice := given.LoadOrStore(id, to); twice {
					t.Errorf("id %d went to %v and to %v", id, other, to)
				}
			}
			draw := func(node int) (err error) {
				c.await("a producer id", func() bool {
					var resp *kmsg.InitProducerIDResponse
					if resp, err = kmsg.NewPtrInitProducerIDRequest().RequestWith(t.Context(), c.client.Broker(node)); err != nil {
						return false
					}
					if err = kerr.ErrorForCode(resp.ErrorCode); err == nil {
						note(resp.ProducerID, node)
					}
					return !errors.Is(err, kerr.CoordinatorLoadInProgress)
				})
				return err
			}
			c.overtake(zkpaths.ProducerIDBlock, func(_ int32, old zkpaths.Node) []byte {
				w, block, _ := zkpaths.TakeProducerBlock(old, 9)
				note(block.Start, "the rival")
				return w.Data
			}, func() error { return draw(1) })
			var all sync.WaitGroup
			for i := range 80 {
				all.Go(func() {
					if err := draw(1 + i%4); err != nil {
						t.Errorf("node %d: %v", 1+i%4, err)
					}
				})
			}
			all.Wait()
		})
	}
}
