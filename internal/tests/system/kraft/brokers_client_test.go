package kraft

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// traffic is a producer with acks=all and a consumer group that run for a whole test.
type traffic struct {
	*clientRig
	stopProducer func()

	mu       sync.Mutex
	acked    int              // records 0 to acked-1 are acknowledged
	consumed map[int][2]int64 // partition and offset by number
}

func startTraffic(r *clientRig, topic string) *traffic {
	f := &traffic{clientRig: r, consumed: map[int][2]int64{}}
	producer := r.client(kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerLinger(5*time.Millisecond))
	consumer := r.client(kgo.ConsumerGroup("readers"), kgo.ConsumeTopics(topic), kgo.AutoCommitInterval(100*time.Millisecond))
	var producing, consuming sync.WaitGroup
	more, enough := context.WithCancel(r.ctx)
	f.stopProducer = func() { enough(); producing.Wait() }
	r.t.Cleanup(func() { producer.Close(); producing.Wait(); consuming.Wait() })
	producing.Go(func() {
		for n := 0; more.Err() == nil; n++ {
			done := make(chan error, 1)
			producer.Produce(r.ctx, &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(n))}, func(_ *kgo.Record, err error) { done <- err })
			if err := <-done; err != nil {
				r.t.Errorf("produce record %d: %v", n, err)
				return
			}
			f.mu.Lock()
			f.acked++
			f.mu.Unlock()
		}
	})
	consuming.Go(func() {
		for r.ctx.Err() == nil {
			consumer.PollFetches(r.ctx).EachRecord(f.note)
		}
	})
	return f
}

func (f *traffic) note(r *kgo.Record) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n, _ := strconv.Atoi(string(r.Value))
	at := [2]int64{int64(r.Partition), r.Offset}
	if before, ok := f.consumed[n]; ok && before != at {
		f.t.Errorf("record %d is at %v and at %v", n, before, at)
	}
	f.consumed[n] = at
}

func (f *traffic) counts() (acked, consumed int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.acked, len(f.consumed)
}

// flows waits until new records have passed through every partition.
func (f *traffic) flows() {
	f.t.Helper()
	before, _ := f.counts()
	f.await("new records are consumed", func() bool { _, n := f.counts(); return n >= before+12 })
}

// verify checks that the group has consumed and committed every record, and that the logs still
// hold each exactly once.
func (f *traffic) verify(topic string) {
	f.stopProducer()
	acked, _ := f.counts()
	f.await("all records are consumed", func() bool { _, n := f.counts(); return n == acked })
	admin := kadm.NewClient(f.client())
	f.await("all records are committed", func() bool {
		offsets, _ := admin.FetchOffsets(f.ctx, "readers")
		sum := 0
		offsets.Each(func(o kadm.OffsetResponse) { sum += int(o.At) })
		return sum == acked
	})
	reader := f.client(kgo.ConsumeTopics(topic))
	for n := 0; n < acked; {
		fetches := reader.PollFetches(f.ctx)
		f.must(f.ctx.Err())
		fetches.EachRecord(f.note)
		n += fetches.NumRecords()
	}
	f.t.Logf("%d records", acked)
}

// migratingCluster is a zktest cluster with the topic pay.
type migratingCluster struct {
	*clientRig
	c *zktest.Cluster
}

func newMigratingCluster(t *testing.T, options ...zktest.Option) migratingCluster {
	c := zktest.StartCluster(t, append([]zktest.Option{zktest.KRaftMigration(kafka39(t)), zktest.Topic("pay", 3, 3), zktest.SessionTimeout(40 * time.Second)}, options...)...)
	return migratingCluster{newClientRig(t, c.ZooKeeper, c.Bootstrap()...), c}
}

func (m migratingCluster) awaitISR(size int) {
	m.t.Helper()
	for n := range int32(3) {
		m.await(fmt.Sprintf("pay-%d has %d replicas in sync", n, size), func() bool { p, _ := m.c.Partition("pay", n); return len(p.ISR) == size })
	}
}

// restartLeader kills and restarts the leader of pay-0. The other leaders keep their leader
// epochs when it rejoins.
func (m migratingCluster) restartLeader(f *traffic) {
	leader := m.c.Leader("pay", 0)
	m.must(m.c.Kill(m.ctx, leader))
	m.awaitISR(2)
	f.flows()
	m.must(m.c.Restart(m.ctx, leader))
	m.awaitISR(3)
	f.flows()
}

// move reassigns a new topic's partition with its record to another broker.
func (m migratingCluster) move(topic string) {
	m.must(m.c.CreateTopic(m.ctx, topic, 1, 1))
	m.produce(topic)
	from := m.c.Leader(topic, 0)
	to := from%3 + 1
	m.ask(m.seeds[0], "AlterPartitionAssignments", 0, `{"Topics":[{"Topic":%q,"Partitions":[{"Replicas":[%d]}]}]}`, topic, to)
	m.await("the old replica is deleted", func() bool { return m.logEnd(from, topic) < 0 && m.c.Leader(topic, 0) == to })
	m.expect(m.logEnd(to, topic) == 1, "the new replica lacks the record")
}

func (m migratingCluster) logEnd(id kafka.BrokerID, topic string) int64 {
	s, err := m.c.Fault(m.ctx, zktest.FaultRequest{Broker: id, Op: "status"})
	m.must(err)
	for _, p := range s.Partitions {
		if p.Partition.Topic == topic && p.Log != nil {
			return p.Log.End
		}
	}
	return -1
}

func TestClientGoesThroughAMigrationAndBack(t *testing.T) {
	m := newMigratingCluster(t)
	c, f := m.c, startTraffic(m.clientRig, "pay")
	f.flows()
	epoch, ids := c.ControllerEpoch(), []int64{m.producerID(m.seeds[0])}
	m.expect(!m.zk.Exists(zkpaths.Migration), "the migration began by itself")

	m.must(c.Migrate(m.ctx))
	m.expect(m.holder().KRaftEpoch >= 1 && c.ControllerEpoch() == epoch+1, "after Migrate /controller is %+v", m.holder())
	f.flows()
	m.administer(m.seeds[1])
	m.move("moved")
	m.restartLeader(f)
	for _, broker := range m.seeds { // the restarted broker needs a new block
		ids = append(ids, m.producerID(broker))
	}

	before := m.holder().KRaftEpoch
	m.must(c.FailOverKRaft(m.ctx))
	m.expect(m.holder().KRaftEpoch > before, "after FailOverKRaft /controller is %+v", m.holder())
	f.flows()
	m.ask(m.seeds[2], "CreateTopics", 7, `{"Topics":[{"Topic":"last","NumPartitions":1,"ReplicationFactor":3}]}`)

	m.must(c.RollBack(m.ctx))
	m.expect(m.holder().KRaftEpoch == zkpaths.NoKRaftEpoch && !m.zk.Exists(zkpaths.Migration), "after RollBack /controller is %+v", m.holder())
	m.produce("last")
	m.restartLeader(f)
	m.must(c.CreateTopic(m.ctx, "after", 1, 3))
	for _, broker := range m.seeds {
		ids = append(ids, m.producerID(broker))
	}
	m.expect(len(slices.Compact(slices.Sorted(slices.Values(ids)))) == len(ids), "producer ids repeat: %v", ids)
	f.verify("pay")
}

func TestClusterMigratesTwice(t *testing.T) {
	krafttest.Full(t)
	dir := t.TempDir()
	m := newMigratingCluster(t, zktest.Release("3.6"), zktest.WithoutRecords(), zktest.DataDir(dir))
	c := m.c
	m.must(c.Kill(m.ctx, 3))
	m.expect(strings.Contains(fmt.Sprint(c.Migrate(m.ctx)), "broker 3 is down"), "Migrate does not name the broker that is down")
	m.must(c.Restart(m.ctx, 3))
	m.must(c.PrepareMigration(m.ctx))
	m.expect(m.zk.Exists(zkpaths.Migration) && m.holder().KRaftEpoch == zkpaths.NoKRaftEpoch, "prepared, but /controller is %+v", m.holder())
	m.must(errors.Join(c.Migrate(m.ctx), c.RollBack(m.ctx), c.Migrate(m.ctx)))
	m.awaitISR(3)

	m.must(c.Pause(m.ctx, 3)) // only its leader can take a live broker out of the ISR
	m.await("the ISR shrinks", func() bool {
		a, _ := c.Partition("pay", 0)
		b, _ := c.Partition("pay", 1)
		return !slices.Contains(a.ISR, 3) || !slices.Contains(b.ISR, 3)
	})
	m.must(c.Resume(m.ctx, 3))
	m.awaitISR(3)

	m.must(c.Close())
	again := zktest.StartCluster(t, zktest.Release("3.6"), zktest.DataDir(dir))
	m.expect(again.Leader("pay", 0) > 0 && !again.ZooKeeper.Exists(zkpaths.Migration), "Close has not rolled back")
}

func TestDevMigratesOnCommand(t *testing.T) {
	krafttest.Full(t)
	script := `for step in failover prepare migrate failover rollback; do "$0" dev kraft $step; echo "$step: exit $?"; "$0" zk get /controller; done`
	out, err := exec.CommandContext(t.Context(), binary, "dev", "--kraft-migration", "--kafka", kafka39(t), "--topic", "pay:3:3", "--", "sh", "-c", script, binary).CombinedOutput()
	rest := strings.ReplaceAll(string(out), `": `, `":`)
	for _, want := range []string{"migrate first", "failover: exit 4", "prepare: exit 0", `Epoch":-1`, "migrate: exit 0", `"brokerid":3000`,
		"failover: exit 0", `"brokerid":3000`, "rollback: exit 0", `Epoch":-1`} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found || err != nil {
			t.Fatalf("error %v; want %q next in:\n%s", err, want, out)
		}
	}
}
