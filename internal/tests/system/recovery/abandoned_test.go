package recovery

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The size of each partition's history in TestAbandonedFoldersReviveNothing.
const (
	keys        = 30 // in accounts
	deletedKeys = 20
	aborted     = 10 // in payments
)

// Two compacted topics are moved off broker 3 while it is down, so it keeps their folders. These have keys
// that were deleted and a transaction that was aborted since, and the cleaner has removed the tombstones
// and the marker from the other replicas.
func TestAbandonedFoldersReviveNothing(t *testing.T) {
	t.Parallel()
	c := startEmptyCluster(t, "3.9.1", 1, "", "replica.high.watermark.checkpoint.interval.ms=200")
	topics := []string{"accounts", "payments"}
	for _, topic := range topics {
		c.create(topic, "--config", "cleanup.policy=compact", "--config", "segment.ms=100", "--config", "min.cleanable.dirty.ratio=0", "--config", "delete.retention.ms=100")
	}
	c.flush(c.producer, inEachPartition("accounts", keys, []byte("open")))
	transactional := c.open(kgo.TransactionalID("payer"), kgo.TransactionTimeout(15*time.Minute))
	must(t, transactional.BeginTransaction())
	c.flush(transactional, inEachPartition("payments", aborted, []byte("aborted")))
	c.run("wait")

	c.brokers[2].Stop()
	must(t, transactional.EndTransaction(c.patiently(), kgo.TryAbort))
	c.reassign(topics, offBroker3)
	c.flush(c.producer, inEachPartition("accounts", deletedKeys, nil))
	// A replica that has missed the abort takes this commit for that of the earlier records.
	must(t, transactional.BeginTransaction())
	c.flush(transactional, fillers("payments"))
	must(t, transactional.EndTransaction(c.patiently(), kgo.TryCommit))
	testenv.Eventually(t, "the cleaner has removed the tombstones and the abort marker", func() bool {
		c.flush(c.producer, slices.Concat(fillers("accounts"), fillers("payments")))
		return !c.holdsAny("accounts", keys, keys+deletedKeys) && !c.holdsAny("payments", 0, aborted+1)
	})
	must(t, c.brokers[2].Start())
	c.run("wait")
	c.checkNothingRevived()

	c.eachRecovery(c.members.backUp(t), func(o operator, backupFlag string) {
		if accounts, payments := c.scanned(o, 3, "accounts", 0), c.scanned(o, 3, "payments", 0); accounts.End != keys || payments.End != aborted {
			t.Fatalf("want the old folders on broker 3, got %+v and %+v", accounts, payments)
		}
		if _, asked := o.preview(backupFlag); asked && backupFlag != "" {
			t.Error("the backup shows that the folders were abandoned, so build must not ask")
		}
		o.writeWithFirstAnswers(backupFlag)
		// The operator removes the old folders of partition 0, to give broker 3 that partition again.
		for _, topic := range topics {
			folders, _ := filepath.Glob(filepath.Join(c.brokers[2].dir, "*", topic+"-0"))
			together(t, folders, os.RemoveAll)
		}
		c.startAndCheck(o, c.brokers)
		c.checkNothingRevived()

		// Any replica may lead one day, so broker 3 leads wherever it has one.
		c.reassign(topics, func(partition int32, replicas []int) []int {
			if partition == 0 || slices.Contains(replicas, 3) {
				return []int{3, 1, 2}
			}
			return replicas
		})
		c.run("elect", "preferred", "--all")
		for _, topic := range topics {
			testenv.Eventually(t, "broker 3 leads "+topic+"-0", func() bool { return c.state(topic, 0).Leader == 3 })
		}
		c.checkNothingRevived()
	})
}

// inEachPartition returns records with the keys below n. A nil value makes them tombstones.
func inEachPartition(topic string, n int, value []byte) (records []*kgo.Record) {
	for p := range int32(partitions) {
		records = append(records, numbered(topic, p, n)...)
	}
	for _, r := range records {
		r.Value = value
	}
	return records
}

// fillers returns a record for each partition, which makes segments roll and gives the cleaner work.
func fillers(topic string) []*kgo.Record {
	records := inEachPartition(topic, 1, []byte("filler"))
	for _, r := range records {
		r.Key = r.Value
	}
	return records
}

// reassign gives each partition of the topics the replicas that to makes of its present ones.
func (c *cluster) reassign(topics []string, to func(partition int32, replicas []int) []int) {
	c.Helper()
	var moves []map[string]any
	for _, topic := range topics {
		for p, replicas := range c.assignment(topic) {
			moves = append(moves, map[string]any{"topic": topic, "partition": p, "replicas": to(p, replicas)})
		}
	}
	request, err := json.Marshal(map[string]any{"version": 1, "partitions": moves})
	must(c.T, err)
	c.run("zk", "create", "/admin/reassign_partitions", string(request))
	testenv.Eventually(c.T, "the reassignment has ended", func() bool {
		_, code := program.Run(c.T, "zk", "get", "/admin/reassign_partitions", "--zookeeper", c.zk)
		s, ok := program.StatusOf(c.T, c.zk)
		return code != 0 && ok && len(s.Reassignments) == 0
	})
}

func offBroker3(int32, []int) []int { return []int{1, 2} }

// holdsAny reports whether a segment of the topic on broker 1 or 2 still has a record in a range of offsets.
func (c *cluster) holdsAny(topic string, from, to int64) bool {
	for _, b := range c.brokers[:2] {
		segments, _ := filepath.Glob(filepath.Join(b.dir, "*", topic+"-?", "*.log"))
		if len(segments) == 0 {
			c.Fatalf("no segment of %s in %s", topic, b.dir)
		}
		for _, name := range segments {
			data, err := os.ReadFile(name)
			if err != nil { // the cleaner is replacing it
				return true
			}
			const header = 12 // the first offset and the length
			for len(data) > header {
				var batch kmsg.RecordBatch
				size := min(header+int(binary.BigEndian.Uint32(data[8:])), len(data))
				if batch.ReadFrom(data[:size]) == nil && batch.NumRecords > 0 && batch.FirstOffset >= from && batch.FirstOffset < to {
					return true
				}
				data = data[size:]
			}
		}
	}
	return false
}

// checkNothingRevived counts what a read_committed consumer gets, up to a new record in each partition.
func (c *cluster) checkNothingRevived() {
	c.Helper()
	var revived, kept, uncommitted int
	for _, r := range c.readToEnd("accounts") {
		var key int
		if _, err := fmt.Sscan(string(r.Key), &key); err == nil && key < deletedKeys {
			revived++
		} else if err == nil {
			kept++
		}
	}
	for _, r := range c.readToEnd("payments") {
		if string(r.Value) == "aborted" {
			uncommitted++
		}
	}
	c.Logf("read %d of %d deleted keys, %d of %d other keys, and %d of %d aborted records",
		revived, partitions*deletedKeys, kept, partitions*(keys-deletedKeys), uncommitted, partitions*aborted)
	if revived > 0 || uncommitted > 0 || kept != partitions*(keys-deletedKeys) {
		c.Fail()
	}
}

func (c *cluster) readToEnd(topic string) (all []*kgo.Record) {
	c.Helper()
	producer, consumer := c.open(), c.open(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer producer.Close()
	defer consumer.Close()
	last := fillers(topic)
	c.flush(producer, last)
	for ctx := c.patiently(); len(last) > 0; {
		fetches := consumer.PollFetches(ctx)
		must(c.T, fetches.Err())
		for r := range fetches.RecordsAll() {
			all = append(all, r)
			last = slices.DeleteFunc(last, func(l *kgo.Record) bool { return l.Partition == r.Partition && l.Offset <= r.Offset })
		}
	}
	return all
}
