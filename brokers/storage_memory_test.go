package brokers_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// fill appends batches of 16 KiB to t-0 at acks=1.
func (c *cluster) fill(t *testing.T, batches int) {
	t.Helper()
	for range batches {
		if code := c.fillOne(); code != kafka.NoError {
			t.Error(code)
		}
	}
}

// fillOne appends one of them and returns the result.
func (c *cluster) fillOne() kafka.ErrorCode {
	code := make(chan kafka.ErrorCode, 1)
	records := commitlog.Encode(commitlog.Record{Timestamp: time.Now().UnixMilli(), Value: make([]byte, 16<<10)})
	c.host.Node(1).Produce(&brokers.ProduceRequest{Acks: brokers.AcksLeader, Rows: []brokers.ProduceRow{{Partition: t0, Records: records}}},
		func(r []brokers.ProduceResult) { code <- r[0].Error })
	synctest.Wait() // followers copy one batch at a time
	return <-code
}

// untilFull appends batches of 16 KiB to a topic until one is refused, and returns how many were taken.
func (c *cluster) untilFull(t *testing.T, topic string) (taken int64) {
	t.Helper()
	for ; taken < 1000; taken++ {
		switch code := c.put(topic, 16<<10); code {
		case kafka.NoError:
		case kafka.PolicyViolation:
			return taken
		default:
			t.Fatalf("batch %d gets %s", taken, code)
		}
	}
	t.Fatal("the memory never fills")
	return 0
}

func TestFullMemoryRefusesAndDropsNothing(t *testing.T) {
	const limit = 3 << 20
	synctest.Test(t, func(t *testing.T) {
		log, logged := logtest.NewNullLogger()
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: limit}, log)
		taken := c.untilFull(t, "t")
		if all := 3 * taken * 16 << 10; all < limit*3/4 || all > limit*5/4 {
			t.Errorf("three replicas hold %d bytes under a limit of %d", all, limit)
		}
		time.Sleep(time.Hour)
		for id := kafka.BrokerID(1); id <= 3; id++ {
			if l := c.state(t, id).Log; l.Start != 0 || l.End != taken || l.HighWatermark != taken {
				t.Errorf("broker %d after %d batches: %+v", id, taken, l)
			}
		}
		logged.Reset()
		for range 3 {
			if r := c.offer(commitlog.Encode(commitlog.Record{})); r.Error != kafka.PolicyViolation || !strings.Contains(r.Reason, "zkc.log.memory.bytes") {
				t.Errorf("the producer is told %+v", r)
			}
		}
		if lines := logged.AllEntries(); len(lines) != 1 || !strings.Contains(lines[0].Message, "POLICY_VIOLATION") || !strings.Contains(lines[0].Message, "retention.bytes") {
			t.Errorf("%d lines were logged, the last is %+v", len(lines), logged.LastEntry())
		}
		c.end(t)
	})
}

// offer sends a batch to t-0 at acks=1.
func (c *cluster) offer(batch []byte) brokers.ProduceResult {
	result := make(chan brokers.ProduceResult, 1)
	c.host.Node(1).Produce(&brokers.ProduceRequest{Acks: brokers.AcksLeader, Rows: []brokers.ProduceRow{{Partition: t0, Records: batch}}},
		func(r []brokers.ProduceResult) { result <- r[0] })
	return <-result
}

// Compaction frees nothing here, since every record has another key.
func TestTheRemedyForAFullCompactedTopicWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := brokers.DefaultTopicConfig().With(map[string]string{"cleanup.policy": "compact"})
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: 3 << 20, Topic: config}, nil)
		send := func(key int) brokers.ProduceResult {
			defer synctest.Wait()
			return c.offer(commitlog.Encode(commitlog.Record{Timestamp: time.Now().UnixMilli(), Key: fmt.Append(nil, key), Value: make([]byte, 16<<10)}))
		}
		var last brokers.ProduceResult
		for key := 0; key < 100 && last.Error != kafka.PolicyViolation; key++ {
			last = send(key)
		}
		advised := regexp.MustCompile(`retention\.bytes.*cleanup\.policy=([a-z,]+)`).FindStringSubmatch(last.Reason)
		if advised == nil {
			t.Fatalf("the producer is told %+v", last)
		}

		remedy := zkpaths.EncodeConfig(map[string]string{"retention.bytes": "100000", "cleanup.policy": advised[1]})
		c.mu.Lock()
		err := c.zk.Seed(zkserver.Saved{Path: zkpaths.TopicConfigPath("t"), Data: remedy})
		c.mu.Unlock()
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range c.host.Nodes() {
			n.Post(brokers.TopicConfigsChanged{Topics: []string{"t"}})
		}
		synctest.Wait()
		for key := 100; key < 400; key++ {
			if r := send(key); r.Error != kafka.NoError {
				t.Fatalf("after the remedy, key %d gets %+v", key, r)
			}
		}
		c.end(t)
	})
}

func TestFullMemoryAnswersADuplicate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: 1 << 20}, nil)
		send := func(sequence int32) brokers.ProduceResult {
			batch, err := commitlog.BatchSpec{ProducerID: 7, BaseSequence: sequence}.Encode(commitlog.Record{Timestamp: time.Now().UnixMilli()})
			if err != nil {
				t.Fatal(err)
			}
			return c.offer(batch)
		}
		c.fill(t, 1)
		first := send(0)
		c.untilFull(t, "t")
		if again := send(0); first.Error != kafka.NoError || again.Error != kafka.NoError || again.BaseOffset != first.BaseOffset {
			t.Errorf("the batch got %+v, and its duplicate %+v", first, again)
		}
		if r := send(1); r.Error != kafka.PolicyViolation {
			t.Errorf("the next batch gets %+v", r)
		}
		c.end(t)
	})
}

func TestFollowersCopyBeyondTheMemoryLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: 1 << 20}, nil)
		c.fault(t, brokers.FaultRequest{Broker: 3, Op: "pause"})
		taken := c.untilFull(t, "t")
		time.Sleep(time.Minute)
		wantISR(t, c, 1, 2)
		c.fault(t, brokers.FaultRequest{Broker: 3, Op: "resume"})
		time.Sleep(10 * time.Second)
		wantISR(t, c, 1, 2, 3)
		if l := c.state(t, 3).Log; l.Start != 0 || l.End != taken {
			t.Errorf("the follower after %d batches: %+v", taken, l)
		}
		c.end(t)
	})
}

func TestSmallTopicsWorkWhileMemoryIsFull(t *testing.T) {
	const limit = 8 << 20
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: limit}, nil)
		c.addTopic(t, "load", 1, 1)
		c.untilFull(t, "load")
		mustProduce(t, c, 1, "a", "b")
		if taken := c.untilFull(t, "t"); taken != 1 {
			t.Errorf("the small topic took %d batches of twice its allowance", taken)
		}
		c.end(t)
	})
}

func TestManySmallTopicsStopAQuarterAboveTheMemoryLimit(t *testing.T) {
	const limit, size = 256 << 10, 16 << 10
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: limit}, nil)
		taken := 0
		for _, topic := range strings.Split("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmn", "") {
			c.addTopic(t, topic, 1, 1)
			if c.put(topic, size) == kafka.NoError {
				taken += size
			}
		}
		if taken <= limit+size || taken > limit+limit/4 {
			t.Errorf("the topics took %d bytes under a limit of %d", taken, limit)
		}
		c.end(t)
	})
}

// No time passes here, and all records are in one segment.
func TestRetentionAndCompactionKeepMemoryFromFilling(t *testing.T) {
	for name, settings := range map[string]map[string]string{
		"retention":                   {"retention.bytes": "100000"},
		"compaction":                  {"cleanup.policy": "compact"},
		"both, and no bound":          {"cleanup.policy": "compact,delete"},
		"both, and no compaction yet": {"cleanup.policy": "compact,delete", "retention.bytes": "100000", "min.compaction.lag.ms": "3600000"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := brokers.DefaultTopicConfig().With(settings)
				c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: 3 << 20, Topic: config}, nil)
				for i := range 400 {
					if code := c.put("t", 16<<10); code != kafka.NoError {
						t.Fatalf("batch %d gets %s", i, code)
					}
				}
				if l := c.state(t, 1).Log; config.Delete && l.Size < config.RetentionBytes {
					t.Errorf("less than retention.bytes is left: %+v", l)
				}
				c.end(t)
			})
		})
	}
}

// Without the cleaner, only topics that are not compacted lose records, whether or not memory is tight.
func TestWithoutTheCleaner(t *testing.T) {
	for policy, keepsAll := range map[string]bool{"compact": true, "compact,delete": true, "delete": false} {
		for _, limit := range []int64{3 << 20, 1 << 30} {
			t.Run(fmt.Sprint(policy, " ", limit), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					config := brokers.DefaultTopicConfig().With(map[string]string{"cleanup.policy": policy, "retention.bytes": "100000", "segment.bytes": "100000"})
					c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: limit, Topic: config, NoCleaner: true}, nil)
					taken := int64(0)
					for taken < 100 && c.put("t", 16<<10) == kafka.NoError {
						taken++
					}
					time.Sleep(10 * time.Minute)
					if l := c.state(t, 1).Log; (l.Size >= taken*16<<10) != keepsAll {
						t.Errorf("after %d batches: %+v", taken, l)
					}
					c.end(t)
				})
			})
		}
	}
}

// Each topic alone stays within the limit. The records of t have expired, and its followers are idle.
func TestIdleLogsMakeRoomAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := brokers.DefaultTopicConfig().With(map[string]string{"retention.ms": "1000"})
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: 3 << 20, Topic: config}, nil)
		c.addTopic(t, "load", 1, 1)
		c.fill(t, 48)
		time.Sleep(2 * time.Second)
		for i := range 150 {
			if code := c.put("load", 16<<10); code != kafka.NoError {
				t.Fatalf("batch %d gets %s", i, code)
			}
		}
		c.end(t)
	})
}

func TestRecordsThatExpireInFullMemoryGoSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := brokers.DefaultTopicConfig().With(map[string]string{"retention.ms": "2000"})
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: 1 << 20, Topic: config}, nil)
		taken := c.untilFull(t, "t")
		time.Sleep(4 * time.Second) // far less than log.retention.check.interval.ms
		if l := c.state(t, 1).Log; l.Start != taken {
			t.Errorf("after %d batches have expired: %+v", taken, l)
		}
		c.end(t)
	})
}

// Without a bound nothing goes.
func TestLogsInMemoryWithoutBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: -1}, nil)
		c.fill(t, 400)
		if l := c.state(t, 1).Log; l.Start != 0 || l.Size < 400*16<<10 {
			t.Errorf("%+v", l)
		}
		c.end(t)
	})
}
