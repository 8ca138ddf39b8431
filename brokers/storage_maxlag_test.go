package brokers_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const maxLagKey = "max.compaction.lag.ms"

// putAndClean writes one key n times, and gives the cleaner time to run.
func (c *cluster) putAndClean(t *testing.T, n int) {
	t.Helper()
	for range n {
		if code := c.put("t", 1000); code != kafka.NoError {
			t.Fatal(code)
		}
	}
	time.Sleep(time.Minute)
}

// wantKept checks how many of the records of putAndClean each replica has.
func (c *cluster) wantKept(t *testing.T, want int64) {
	t.Helper()
	for id := kafka.BrokerID(1); id <= 3; id++ {
		if got := c.state(t, id).Log.Size / 1000; got != want {
			t.Errorf("broker %d has %d records, want %d", id, got, want)
		}
	}
}

func TestMaxCompactionLagRollsAtTheNextWrite(t *testing.T) {
	type keys = map[string]string
	compacted := brokers.DefaultTopicConfig().With(keys{"cleanup.policy": "compact"})
	short := compacted.With(keys{maxLagKey: "100"})
	noSegmentAge := short
	noSegmentAge.SegmentAge = 0
	for name, tc := range map[string]struct {
		config brokers.TopicConfig
		kept   int64
	}{
		"a short lag":                 {short, 2},
		"compact and delete":          {short.With(keys{"cleanup.policy": "compact,delete"}), 2},
		"no bound on a segment's age": {noSegmentAge, 2},
		"an invalid override":         {short.With(keys{maxLagKey: "0"}), 2},
		"Kafka's default as override": {short.With(keys{maxLagKey: "9223372036854775807"}), 3},
		"a long lag":                  {compacted.With(keys{maxLagKey: "3600000"}), 3},
		"a shorter segment.ms":        {compacted.With(keys{maxLagKey: "3600000", "segment.ms": "100"}), 2},
		"only segment.ms":             {compacted.With(keys{"segment.ms": "100"}), 2},
		// After a roll, retention would delete the first segment.
		"not compacted": {short.With(keys{"cleanup.policy": "delete", "retention.bytes": "500"}), 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{Topic: tc.config, RetentionCheck: time.Second}, nil)
				c.putAndClean(t, 2)
				c.wantKept(t, 2)
				c.putAndClean(t, 1)
				c.wantKept(t, tc.kept)
				c.end(t)
			})
		})
	}
}

// Earlier releases ignored the key, so their logs have overdue records. An upgrade alone must not remove any.
func TestMaxCompactionLagLeavesStoredLogsAlone(t *testing.T) {
	for name, keys := range map[string]map[string]string{
		"in the active segment": {"cleanup.policy": "compact"},
		"below the dirty ratio": {"cleanup.policy": "compact", "segment.bytes": "2500", "min.cleanable.dirty.ratio": "1"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				logs := brokers.LogOptions{Dirs: []string{t.TempDir()}, Topic: brokers.DefaultTopicConfig().With(keys)}
				c := newClusterWith(t, kafka.V3_9IV0, &logs, nil)
				for range 4 {
					c.putAndClean(t, 1)
				}
				c.end(t)

				logs.Topic = logs.Topic.With(map[string]string{maxLagKey: "100"})
				c = newClusterWith(t, kafka.V3_9IV0, &logs, nil)
				time.Sleep(time.Minute)
				c.wantKept(t, 4)
				c.end(t)
			})
		})
	}
}
