package kafka

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const (
	stateTopic   = "__transaction_state"
	offsetsTopic = "__consumer_offsets"
)

// allTransactions is set by "make transactions".
func allTransactions() bool { return os.Getenv("TEST_TRANSACTIONS") == "full" }

func requireAllTransactions(t *testing.T) {
	t.Helper()
	if !allTransactions() {
		t.Skip("runs for minutes: make transactions")
	}
}

// trio is three brokers with the ids 1 to 3, of which the first ones may be Kafka's. Every
// partition has a replica on each.
type trio struct {
	zk      string
	seeds   []string
	members map[int32]*kafkaBroker
	client  *kgo.Client
	admin   *kadm.Client
}

// startTrio starts so many brokers of Kafka 3.9.1, and ours for the rest. The internal topics get
// the given number of partitions. With any of ours, one of ours is the first controller.
func startTrio(t *testing.T, ofKafka, partitions int) *trio {
	t.Helper()
	c := &trio{zk: testenv.ZooKeeper(t).Addr(), members: map[int32]*kafkaBroker{}}
	for id := 1; id <= 3; id++ {
		settings := map[string]string{
			"offsets.topic.num.partitions": fmt.Sprint(partitions), "transaction.state.log.num.partitions": fmt.Sprint(partitions),
			"offsets.topic.replication.factor": "3", "default.replication.factor": "3", "min.insync.replicas": "2",
			"auto.leader.rebalance.enable": "false", "replica.fetch.backoff.ms": "50", "zookeeper.session.timeout.ms": "10000",
			"transaction.abort.timed.out.transaction.cleanup.interval.ms": "500", "inter.broker.protocol.version": "3.9",
			"broker.rack": fmt.Sprint("rack", id), "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
		}
		var lines []string
		for key, value := range settings {
			lines = append(lines, key+"="+value)
		}
		if id <= ofKafka {
			c.members[int32(id)] = startKafka(t, "3.9.1", c.zk, id, settings)
		} else {
			c.members[int32(id)] = startBroker(t, c.zk, id, true, lines...).kafkaBroker
		}
		c.seeds = append(c.seeds, c.members[int32(id)].addr)
	}
	awaitBrokers(t, c.zk, 1, 2, 3)
	awaitMetadata(t, c.seeds)
	c.client = c.connect(t)
	c.admin = kadm.NewClient(c.client)
	return c
}

// startJudged starts the brokers that -brokers.of names.
func startJudged(t *testing.T) *trio {
	t.Helper()
	requireOurs(t)
	if *brokersOf == "kafka" {
		return startTrio(t, 3, 3)
	}
	return startTrio(t, 0, 3)
}

// connect returns a client that follows changes of leadership quickly.
func (c *trio) connect(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.seeds...), kgo.MetadataMinAge(20 * time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RetryBackoffFn(func(tries int) time.Duration { return time.Duration(min(tries, 25)) * 20 * time.Millisecond }),
		kgo.RequestRetries(1000), kgo.RetryTimeout(patience), kgo.FetchMaxWait(100 * time.Millisecond), kgo.ProducerLinger(0)}, opts...)...)
	noError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func (c *trio) awaitHealthy(t *testing.T) {
	t.Helper()
	testenv.Eventually(t, "all brokers are there and in sync", func() bool { s, ok := program.StatusOf(t, c.zk); return ok && s.Has(1, 2, 3) && s.Healthy() })
}

// crash kills a broker, and starts it again once others have taken its place.
func (c *trio) crash(t *testing.T, id int32) {
	t.Helper()
	c.members[id].Kill()
	testenv.Eventually(t, fmt.Sprintf("broker %d was killed and is replaced", id), func() bool {
		s, ok := program.StatusOf(t, c.zk)
		return ok && len(s.Brokers) == 2 && s.Controller != nil && len(s.Leaderless) == 0
	})
	c.members[id].again(t)
	c.awaitHealthy(t)
}

// elect makes the given brokers the leaders of all partitions of the topics.
func (c *trio) elect(t *testing.T, leaders map[string]int32) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprint("leaders ", leaders), func() bool {
		topics, err := c.admin.ListTopicsWithInternal(kadm.WithAuthorizedOps(patiently(t))) // which bypasses the client's cache
		if err != nil {
			return false
		}
		var order kadm.AlterPartitionAssignmentsReq
		done := true
		for topic, id := range leaders {
			done = done && len(topics[topic].Partitions) > 0
			for _, p := range topics[topic].Partitions {
				done = done && p.Leader == id
				if want := []int32{id, id%3 + 1, (id+1)%3 + 1}; !slices.Equal(p.Replicas, want) {
					order.Assign(topic, p.Partition, want)
				}
			}
		}
		if len(order) > 0 {
			_, _ = c.admin.AlterPartitionAssignments(patiently(t), order) // the next look shows what came of it
		}
		if !done {
			_, _ = c.admin.ElectLeaders(patiently(t), kadm.ElectPreferredReplica, nil)
		}
		return done
	})
}

// killInTransaction kills a client while a transaction of its is open. A frozen client cannot end
// one between the look and the kill. It returns false if the client ended by itself first.
func (c *trio) killInTransaction(t *testing.T, client *testenv.Process, owns func(transactionalID string) bool) (killed bool) {
	t.Helper()
	testenv.Eventually(t, client.Name+" is killed in a transaction", func() bool {
		if client.Cmd.Process.Signal(syscall.SIGSTOP) != nil {
			return true
		}
		open, _ := c.admin.ListTransactions(patiently(t), nil, []string{"Ongoing"}) // a broker may be away
		if killed = slices.ContainsFunc(open.TransactionalIDs(), owns); killed {
			client.Kill()
		} else {
			_ = client.Cmd.Process.Signal(syscall.SIGCONT) // it may have been ending when it was frozen
		}
		return killed
	})
	return killed
}

// readCommitted reads a topic from its start, as far as read_committed sees it, until last returns true.
func (c *trio) readCommitted(t *testing.T, topic string, last func(*kgo.Record) bool) {
	t.Helper()
	cl := c.connect(t, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer cl.Close()
	for n := 0; ; {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		records := cl.PollFetches(ctx).Records()
		err := ctx.Err()
		cancel()
		if err != nil {
			t.Fatalf("after %d records of %s: %v", n, topic, err)
		}
		if n += len(records); slices.ContainsFunc(records, last) {
			return
		}
	}
}

// javaCommand returns the start of a command line for a JVM with a set of jars, which logs errors.
func javaCommand(t *testing.T, set string) []string {
	t.Helper()
	jars := testenv.KafkaJars(t, set)
	log4j := filepath.Join(t.TempDir(), "log4j.properties")
	write(t, log4j, "log4j.rootLogger=ERROR, out\nlog4j.appender.out=org.apache.log4j.ConsoleAppender\n"+
		"log4j.appender.out.layout=org.apache.log4j.PatternLayout\nlog4j.appender.out.layout.ConversionPattern=[%d] %p %m (%c)%n\n")
	return []string{"java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dlog4j.configuration=file:" + log4j, "-cp", jars + "/*"}
}
