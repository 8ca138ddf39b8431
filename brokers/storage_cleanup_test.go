package brokers_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// addTopic returns broker 1 replicas of a new topic.
func (c *cluster) addTopic(t *testing.T, name string, partitions int32, leader kafka.BrokerID) {
	t.Helper()
	h := control.Header{ControllerID: 9, ControllerEpoch: 4, BrokerEpoch: kafka.NoBrokerEpoch}
	var states []*control.PartitionState
	for n := range partitions {
		states = append(states, &control.PartitionState{TopicPartition: kafka.TopicPartition{Topic: name, Partition: n}, TopicID: kafka.TopicID{name[0]}, IsNew: true,
			ReplicaAssignment: kafka.ReplicaAssignment{Replicas: slices.Compact([]kafka.BrokerID{1, leader})},
			Leadership:        kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: leader, ISR: []kafka.BrokerID{leader}}, ControllerEpoch: 4}})
	}
	for _, r := range []control.Request{
		&control.UpdateMetadataRequest{Header: h, Metadata: &control.Metadata{LiveBrokers: []kafka.Broker{{ID: 1}, {ID: 2}, {ID: 3}}, Partitions: states}},
		&control.LeaderAndISRRequest{Header: h, Partitions: states},
	} {
		if resp, err := c.host.Node(1).HandleControl(t.Context(), r); err != nil || resp.Error != kafka.NoError {
			t.Fatal(resp.Error, err)
		}
	}
	synctest.Wait()
}

// put appends one record, always of the same key, at broker 1.
func (c *cluster) put(topic string, size int) kafka.ErrorCode {
	code := make(chan kafka.ErrorCode, 1)
	records := commitlog.Encode(commitlog.Record{Timestamp: time.Now().UnixMilli(), Key: []byte("k"), Value: make([]byte, size)})
	c.host.Node(1).Produce(&brokers.ProduceRequest{Acks: brokers.AcksLeader, Rows: []brokers.ProduceRow{{Partition: kafka.TopicPartition{Topic: topic}, Records: records}}},
		func(r []brokers.ProduceResult) { code <- r[0].Error })
	synctest.Wait() // followers copy one batch at a time
	return <-code
}

func (c *cluster) gauges(t *testing.T) brokers.Gauges {
	t.Helper()
	g, err := c.host.Node(1).Gauges(t.Context(), false)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// The policy is the broker's default here, and the lag passes without any write.
func TestCompactionAfterTheLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := brokers.DefaultTopicConfig().With(map[string]string{"cleanup.policy": "compact", "segment.bytes": "1500", "min.compaction.lag.ms": "60000"})
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{Topic: config}, nil)
		for range 4 {
			c.put("t", 1000)
		}
		for _, want := range []int64{4, 2} {
			time.Sleep(50 * time.Second)
			for id := kafka.BrokerID(1); id <= 3; id++ {
				if got := c.state(t, id).Log.Size / 1000; got != want {
					t.Errorf("broker %d has %d records, want %d", id, got, want)
				}
			}
		}
		c.end(t)
	})
}

func TestCleanerBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := brokers.DefaultTopicConfig().With(map[string]string{"cleanup.policy": "compact", "segment.bytes": "1500"})
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{Topic: config, CleanerBackoff: time.Hour}, nil)
		for range 4 {
			c.put("t", 1000)
		}
		time.Sleep(time.Minute)
		c.host.Node(1).Post(brokers.DefaultsChanged{Topic: config, CleanerBackoff: 100 * time.Millisecond})
		time.Sleep(150 * time.Millisecond)
		if changed, other := c.state(t, 1).Log.Size/1000, c.state(t, 2).Log.Size/1000; changed != 2 || other != 4 {
			t.Errorf("%d records with the short backoff and %d with the long one, want 2 and 4", changed, other)
		}
		c.end(t)
	})
}

// More records would not make the answer longer, so it does not wait for MinBytes either.
func TestFetchEndsWithItsSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{Topic: brokers.DefaultTopicConfig().With(map[string]string{"segment.bytes": "1500"})}, nil)
		sizes := make(chan int, 2)
		fetch := func() {
			c.host.Node(1).Fetch(&brokers.FetchRequest{Replica: brokers.Consumer, MinBytes: 1 << 20, MaxBytes: 1 << 20, MaxWait: time.Hour,
				Rows: []brokers.FetchRow{{Partition: t0, LogStartOffset: -1, LeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20}}},
				func(r []brokers.FetchResult) { sizes <- len(slices.Concat(r[0].Records...)) })
			synctest.Wait()
		}
		c.put("t", 1000)
		if fetch(); len(sizes) > 0 {
			t.Fatal("a fetch from the active segment has not waited")
		}
		c.put("t", 1000)
		if fetch(); len(sizes) != 2 {
			t.Fatalf("%d of 2 fetches from the older segment are answered", len(sizes))
		}
		if waited, later := <-sizes/1000, <-sizes/1000; waited != 1 || later != 1 {
			t.Errorf("they got %d and %d records, want 1 each", waited, later)
		}
		c.end(t)
	})
}

func TestRetentionWaitsForTheTopicsConfiguration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{Topic: brokers.DefaultTopicConfig().With(map[string]string{"retention.ms": "1000"})}, nil)
		unreadable := slices.Clone(zkserver.OpenACL())
		unreadable[0].Perms = 0
		c.mu.Lock()
		err := c.zk.Seed(zkserver.Saved{Path: zkpaths.TopicConfigPath("kept"), ACL: unreadable})
		c.mu.Unlock()
		if err != nil {
			t.Fatal(err)
		}
		c.addTopic(t, "kept", 1, 1)
		c.put("kept", 1)
		time.Sleep(time.Minute)
		if c.gauges(t).LogBytes == 0 {
			t.Error("the broker's default retention was applied")
		}
		c.end(t)
	})
}

func TestLostEmptyDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, first := onDisk(t, kafka.V3_9IV0)
		if err := os.RemoveAll(filepath.Join(filepath.Dir(first), "b", "1")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(6 * time.Second)
		if g := c.gauges(t); g.OfflineLogDirectoryCount != 1 || g.OfflineReplicaCount != 0 {
			t.Errorf("%d directories and %d replicas offline, want 1 and 0", g.OfflineLogDirectoryCount, g.OfflineReplicaCount)
		}
		c.end(t)
	})
}

func TestOneRequestLogsFewLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, lines := logtest.NewNullLogger()
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{}, log)
		synctest.Wait()
		lines.Reset()
		c.addTopic(t, "orphans", 500, 7) // broker 7 is not alive
		if n := len(lines.AllEntries()); n != logging.MaxRepeats+1 || lines.LastEntry().Data["count"] != 500 {
			t.Errorf("%d lines, the last: %v", n, lines.LastEntry())
		}
		c.end(t)
	})
}
