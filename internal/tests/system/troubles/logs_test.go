package troubles

import (
	"hash/crc32"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// TestWhatLogsHold has the findings that rest on what brokers tell of their logs.
func TestWhatLogsHold(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "3.9.1", []string{"a", "b", "c"}, "transaction.partition.verification.enable=false",
		"transaction.state.log.num.partitions=1", "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1")
	c.flags = []string{"--probe", "--ignore", "leaders-unbalanced", "--ignore", "internal-topic-replicas"}
	shorterLogComesFirst(c)
	transactionHangs(c)
}

func shorterLogComesFirst(c *cluster) {
	c.create("t", "1:2:3")
	client := c.client(kgo.DefaultProduceTopic("t"), kgo.UnknownTopicRetries(-1))
	defer client.Close()
	for _, id := range []int{2, 3, 1} {
		c.must(client.ProduceSync(c.Context(), kgo.StringRecord("a")).FirstErr())
		c.brokers[id].Stop()
	}
	c.start(2)
	c.start(3)
	const lengths = "end offset 1 on broker 2 and 2 on broker 3"
	plan := c.diagnose("offline-partition t-0: .*"+lengths, "(broker-down|unknown-broker) ")
	c.want(0, "warning: t-0: .*broker 3 would lose its longer log .*"+lengths, "elect", "unclean", "t-0", "--first", "--dry-run", "--bootstrap-server", c.brokers[3].Addr())
	c.follow(plan[0], "elect broker 2 or 3, whichever has the longest log")
	c.awaitState("t", `"leader":3`)
	c.start(1)
	c.awaitInSync()
}

func transactionHangs(c *cluster) {
	c.create("u", "3")
	yesterday := time.Now().Add(-24 * time.Hour)
	job := c.client(kgo.TransactionalID("job"), kgo.TransactionTimeout(10*time.Minute), kgo.UnknownTopicRetries(-1))
	defer job.Close()
	c.must(job.BeginTransaction())
	c.must(job.ProduceSync(c.Context(), &kgo.Record{Topic: "u", Timestamp: yesterday}).FirstErr())
	c.wantHealthy() // only its record is old
	c.must(job.EndTransaction(c.Context(), kgo.TryCommit))

	// A write that arrives after the end of its transaction opens one that no coordinator knows.
	record := kmsg.Record{Length: 6}
	batch := kmsg.RecordBatch{Magic: 2, Attributes: 0x10, FirstTimestamp: yesterday.UnixMilli(), MaxTimestamp: yesterday.UnixMilli(),
		ProducerID: 1 << 40, NumRecords: 1, Records: record.AppendTo(nil)}
	const beforeLength, beforeChecksummed = 12, 21
	data := batch.AppendTo(nil)
	batch.Length, batch.CRC = int32(len(data)-beforeLength), int32(crc32.Checksum(data[beforeChecksummed:], crc32.MakeTable(crc32.Castagnoli)))
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID = new("late")
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "u", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.AppendTo(nil)}}}}
	resp, err := req.RequestWith(c.Context(), job.Broker(3))
	c.must(err)
	if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
		c.Fatalf("the late write has the error code %d", code)
	}
	remedy := c.diagnose("hanging-transaction u-0: .*no coordinator has it")[0].Remedy[0].Do
	command := strings.Fields(strings.Split(remedy, `"`)[1])
	if out, ok := testenv.StartTools(c.T).Run(c.T, "", "org.apache.kafka.tools.TransactionsCommand", command[1:]...); !ok {
		c.Fatalf("%s: %s", command, out)
	}
	c.wantHealthy()
}
