package recovery

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Broker 3 dies as the leader with 10 records that nobody else has. Its successor acknowledges 60 whose
// timestamps are older, as from a replay or a mirror.
func TestDeposedLeaderHasTheLatestTimestamps(t *testing.T) {
	t.Parallel()
	c := startEmptyCluster(t, "3.9.1", 1, "", "zookeeper.session.timeout.ms=10000", "zookeeper.connection.timeout.ms=60000",
		"replica.lag.time.max.ms=600000", "replica.high.watermark.checkpoint.interval.ms=200")
	c.createOn("orders", "3:1:2")
	c.acknowledge(c.producer, numbered("orders", 0, 100))
	c.awaitCheckpoint(highWatermarks, "orders", 100, c.brokers...)

	// ZooKeeper is down meanwhile, so the followers stay in the ISR however long this takes.
	unreplicated := c.open(kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
	c.members.kill()
	c.brokers[0].Kill()
	c.brokers[1].Kill()
	c.flush(unreplicated, numbered("orders", 0, 10))
	c.brokers[2].Kill()
	c.members.start(t)
	testenv.Eventually(t, "the brokers' sessions have expired", func() bool {
		s, ok := program.StatusOf(t, c.zk)
		return ok && s.Has() && s.Controller == nil
	})
	together(t, c.brokers[:2], func(b *broker) error { return b.Start() })
	c.awaitISR("orders", 0, 1, 2)
	replayed := numbered("orders", 0, 60)
	for _, r := range replayed {
		r.Timestamp, r.Value = time.Now().Add(-2*time.Hour), append(r.Value, " replayed"...)
	}
	c.acknowledge(c.open(), replayed)
	c.awaitCheckpoint(highWatermarks, "orders", 160, c.brokers[:2]...)

	c.eachRecovery(c.members.backUp(t), func(o operator, backupFlag string) {
		if stale, newer := c.scanned(o, 3, "orders", 0), c.scanned(o, 1, "orders", 0); stale.End != 110 || stale.LastEpoch >= newer.LastEpoch {
			t.Fatalf("want a tail of an earlier epoch on broker 3, got %+v and %+v", stale, newer)
		}
		if out, asked := o.preview(backupFlag); asked {
			o.wantText(out, `RECOMMENDED: to leave out 1 folder on broker 3[^(]*\(this gives up no committed record, and 10 uncommitted\)`, `gives up 60 committed records`)
		}
		o.writeWithFirstAnswers(backupFlag)
		if leader := c.state("orders", 0).Leader; leader == 3 {
			t.Fatal("broker 3 leads, which lacks 60 of 160 acknowledged records")
		}
		c.startAndCheck(o, c.brokers)
		c.readAll()
	})
}

const highWatermarks = "replication-offset-checkpoint"

// awaitCheckpoint waits until brokers have saved an offset of partition 0 in a file of their log directories.
func (c *cluster) awaitCheckpoint(file, topic string, offset int, brokers ...*broker) {
	c.Helper()
	line := fmt.Sprintf("\n%s 0 %d\n", topic, offset)
	for _, b := range brokers {
		testenv.Eventually(c.T, fmt.Sprintf("broker %d has saved %q", b.id, line), func() bool {
			var all []byte
			for _, dir := range b.logDirs() {
				text, _ := os.ReadFile(filepath.Join(dir, file)) // it may not exist yet
				all = append(all, text...)
			}
			return strings.Contains(string(all), line)
		})
	}
}
