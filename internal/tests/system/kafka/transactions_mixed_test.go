package kafka

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Broker 1 is Kafka's, 2 and 3 are ours.
func TestBesideKafka(t *testing.T) {
	requireOurs(t)
	c := startTrio(t, 1, 1)
	t.Run("requests", func(t *testing.T) { compareRequests(t, c.seeds[0], c.seeds[1]) })
	t.Run("read replicas", c.readReplicas)
	t.Run("transactions", c.handOverTransactions)
}

// Either kind of leader sends a consumer to the other kind of follower, which serves it.
func (c *trio) readReplicas(t *testing.T) {
	createOn(patiently(t), t, c.client, "racks", nil, []int32{1, 2, 3})
	noError(t, c.client.ProduceSync(patiently(t), &kgo.Record{Topic: "racks"}).FirstErr())
	for leader, follower := range map[int32]int32{1: 2, 2: 1} {
		c.elect(t, map[string]int32{"racks": leader})
		fetch := func(from int32) kmsg.FetchResponseTopicPartition {
			return askNode[*kmsg.FetchResponse](t, c.members[from].addr, &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1000, SessionEpoch: -1,
				Rack: fmt.Sprint("rack", follower), Topics: []kmsg.FetchRequestTopic{{Topic: "racks", Partitions: []kmsg.FetchRequestTopicPartition{
					{CurrentLeaderEpoch: -1, PartitionMaxBytes: 1000}}}}}).Topics[0].Partitions[0]
		}
		testenv.Eventually(t, "the leader names the follower", func() bool {
			row := fetch(leader)
			return row.PreferredReadReplica == follower && row.HighWatermark == 1 && len(row.RecordBatches) == 0
		})
		testenv.Eventually(t, "the follower serves", func() bool {
			row := fetch(follower)
			return row.PreferredReadReplica == -1 && len(row.RecordBatches) > 0
		})
	}
}

// roles says who leads what: a set bit stands for Kafka's broker as the transaction coordinator (4),
// as the leader of the data (2) or as the group coordinator (1).
type roles int

func (r roles) leaders() map[string]int32 {
	leaders := map[string]int32{stateTopic: 2, "data": 3, offsetsTopic: 3}
	for bit, topic := range []string{offsetsTopic, "data", stateTopic} {
		if r>>bit&1 == 1 {
			leaders[topic] = 1
		}
	}
	return leaders
}

// handOvers returns the roles to go through. The short form has every combination, and hands each
// role over in both directions; the full form goes from every combination to every other.
func handOvers() []roles {
	if !allTransactions() {
		return []roles{0, 7, 1, 6, 2, 5, 3, 4, 0}
	}
	var walk []roles
	for a := range roles(8) {
		for b := a + 1; b < 8; b++ {
			walk = append(walk, a, b)
		}
	}
	return append(walk, 0, 7, 0)
}

// books are what the transactions so far must have left behind.
type books struct {
	*trio
	round   int64
	visible []string // values in "data"
	writers map[string]*writer
}

// writer is a transactional producer that also commits offsets, for a group of its own name.
type writer struct {
	name   string
	cl     *kgo.Client
	offset int64 // committed; -1 at first
}

func (c *trio) handOverTransactions(t *testing.T) {
	createOn(patiently(t), t, c.client, "data", nil, []int32{1, 2, 3})
	b := &books{trio: c, writers: map[string]*writer{}}
	for _, name := range []string{"commits", "aborts", "fenced"} {
		b.writers[name] = &writer{name: name, cl: b.producer(t, name, 10*time.Minute), offset: -1}
	}
	testenv.Eventually(t, "the offsets topic exists", func() bool { return c.admin.FindGroupCoordinators(patiently(t), "commits").Ok() })
	walk := handOvers()
	c.elect(t, walk[0].leaders())
	for _, next := range walk[1:] {
		b.play(t, func() { c.elect(t, next.leaders()) })
	}
	if !allTransactions() {
		return
	}
	for _, id := range []int32{1, 2} { // the broker with all roles dies, and the other kind takes them
		c.elect(t, map[string]int32{stateTopic: id, "data": id, offsetsTopic: id})
		b.play(t, func() {
			c.crash(t, id)
			c.elect(t, map[string]int32{stateTopic: 3 - id, "data": 3 - id, offsetsTopic: 3 - id})
		})
	}
	for _, r := range []roles{0, 7} {
		b.abandon(t, r, 7-r)
	}
}

func (b *books) producer(t *testing.T, id string, timeout time.Duration) *kgo.Client {
	cl := b.connect(t, kgo.TransactionalID(id), kgo.TransactionTimeout(timeout), kgo.DefaultProduceTopic("data"))
	testenv.Eventually(t, id+" has a producer id", func() bool { _, _, err := cl.ProducerID(patiently(t)); return err == nil })
	return cl
}

// play opens three transactions, changes the leaders, and ends each in its own way.
func (b *books) play(t *testing.T, change func()) {
	b.round++
	commits, aborts, fenced := b.writers["commits"], b.writers["aborts"], b.writers["fenced"]
	for _, w := range b.writers {
		noError(t, w.cl.BeginTransaction())
		w.produce(t, b.round, "before")
		w.sendOffset(t, b.round)
	}
	before := b.describe(t)
	change()
	if diff := cmp.Diff(before, b.describe(t)); diff != "" {
		t.Fatalf("round %d: open transactions (-before +after the change of leaders):\n%s", b.round, diff)
	}
	for _, w := range b.writers {
		if _, err := b.stableOffset(t, w.name); !errors.Is(err, kerr.UnstableOffsetCommit) {
			t.Fatalf("round %d: the pending offset of %s: %v", b.round, w.name, err)
		}
		w.produce(t, b.round, "after")
	}
	noError(t, aborts.cl.EndTransaction(patiently(t), kgo.TryAbort), commits.cl.EndTransaction(patiently(t), kgo.TryCommit))
	zombie := fenced.cl
	fenced.cl = b.producer(t, fenced.name, 10*time.Minute)
	if err := zombie.EndTransaction(patiently(t), kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) {
		t.Fatalf("round %d: the commit of a fenced producer: %v", b.round, err)
	}
	zombie.Close()
	commits.offset = b.round
	b.visible = append(b.visible, fmt.Sprint("commits ", b.round, " before"), fmt.Sprint("commits ", b.round, " after"))
	b.audit(t)
}

// abandon leaves a transaction to the next coordinator, which must abort it when its time is up.
func (b *books) abandon(t *testing.T, from, to roles) {
	b.round++
	b.elect(t, from.leaders())
	w := &writer{name: fmt.Sprint("abandons-", b.round), offset: -1}
	w.cl = b.producer(t, w.name, 15*time.Second)
	noError(t, w.cl.BeginTransaction())
	w.produce(t, b.round, "before")
	w.sendOffset(t, b.round)
	b.elect(t, to.leaders())
	b.writers[w.name] = w
	b.audit(t)
}

func (w *writer) produce(t *testing.T, round int64, when string) {
	t.Helper()
	noError(t, w.cl.ProduceSync(patiently(t), kgo.StringRecord(fmt.Sprint(w.name, " ", round, " ", when))).FirstErr())
}

// sendOffset adds an offset to the open transaction. franz-go does that only for members of groups.
func (w *writer) sendOffset(t *testing.T, offset int64) {
	t.Helper()
	id, epoch, err := w.cl.ProducerID(patiently(t))
	noError(t, err)
	add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: w.name, ProducerID: id, ProducerEpoch: epoch, Group: w.name}
	commit := &kmsg.TxnOffsetCommitRequest{TransactionalID: w.name, ProducerID: id, ProducerEpoch: epoch, Group: w.name, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "data", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}}
	testenv.Eventually(t, w.name+" sent an offset", func() bool {
		added, err := add.RequestWith(patiently(t), w.cl)
		noError(t, err)
		if err = kerr.ErrorForCode(added.ErrorCode); err == nil {
			committed, failed := commit.RequestWith(patiently(t), w.cl)
			noError(t, failed)
			err = kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode)
		}
		if !kerr.IsRetriable(err) && !errors.Is(err, kerr.ConcurrentTransactions) {
			noError(t, err)
		}
		return err == nil
	})
}

// describe returns what the coordinator and the leaders tell of the open transactions.
func (b *books) describe(t *testing.T) (lines []string) {
	t.Helper()
	testenv.Eventually(t, "the open transactions are described", func() bool {
		lines = nil
		open, err := b.admin.DescribeTransactions(patiently(t), "commits", "aborts", "fenced")
		errs := []error{err}
		for _, d := range open.Sorted() {
			errs = append(errs, d.Err)
			lines = append(lines, fmt.Sprintln(d.TxnID, d.State, d.ProducerID, d.ProducerEpoch, d.StartTimestamp, d.TimeoutMillis, d.Topics.Sorted()))
		}
		producers, err := b.admin.DescribeProducers(patiently(t), map[string]map[int32]struct{}{"data": {0: {}}, offsetsTopic: {0: {}}})
		errs = append(errs, err)
		for _, p := range producers.SortedPartitions() {
			errs = append(errs, p.Err)
		}
		for _, p := range producers.SortedProducers() {
			if p.CurrentTxnStartOffset >= 0 {
				lines = append(lines, fmt.Sprintln(p.Topic, p.ProducerID, p.ProducerEpoch, p.LastSequence, p.LastTimestamp, p.CoordinatorEpoch, p.CurrentTxnStartOffset))
			}
		}
		stable, err := b.admin.ListCommittedOffsets(patiently(t), "data")
		lines = append(lines, fmt.Sprintln("last stable offset", stable["data"][0].Offset))
		return errors.Join(append(errs, err, stable.Error())...) == nil
	})
	if len(lines) != 3+2*3+1 {
		t.Fatalf("want three transactions, each in two partitions: %q", lines)
	}
	return lines
}

// stableOffset asks the group's coordinator once it has loaded the group. The client would hide
// UNSTABLE_OFFSET_COMMIT by asking again.
func (b *books) stableOffset(t *testing.T, group string) (offset int64, err error) {
	t.Helper()
	req := &kmsg.OffsetFetchRequest{Version: 7, Group: group, RequireStable: true, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "data", Partitions: []int32{0}}}}
	testenv.Eventually(t, "the coordinator of "+group+" answers", func() bool {
		return slices.ContainsFunc(b.seeds, func(addr string) bool {
			resp := askNode[*kmsg.OffsetFetchResponse](t, addr, req)
			if resp.ErrorCode == 0 {
				row := resp.Topics[0].Partitions[0]
				offset, err = row.Offset, kerr.ErrorForCode(row.ErrorCode)
			}
			return resp.ErrorCode == 0
		})
	})
	return offset, err
}

// audit checks all records and offsets. A plain record at the end is read only when no transaction is open.
func (b *books) audit(t *testing.T) {
	t.Helper()
	end := fmt.Sprint("end of round ", b.round)
	noError(t, b.client.ProduceSync(patiently(t), &kgo.Record{Topic: "data", Value: []byte(end)}).FirstErr())
	b.visible = append(b.visible, end)
	var got []string
	b.readCommitted(t, "data", func(r *kgo.Record) bool { got = append(got, string(r.Value)); return string(r.Value) == end })
	if diff := cmp.Diff(b.visible, got); diff != "" {
		t.Fatalf("round %d: read_committed (-want +got):\n%s", b.round, diff)
	}
	for _, w := range b.writers {
		var offset int64
		testenv.Eventually(t, "the offset of "+w.name+" is stable", func() bool {
			var err error
			offset, err = b.stableOffset(t, w.name)
			return err == nil
		})
		if offset != w.offset {
			t.Fatalf("round %d: %s has the offset %d, want %d", b.round, w.name, offset, w.offset)
		}
	}
}
