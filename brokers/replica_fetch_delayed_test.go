package brokers_test

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Kafka counts each partition's bytes up to its limit, whether or not a batch ends there (spec/broker.md §7.5).
func TestFetchCountsBytesUpToItsLimits(t *testing.T) {
	batch := commitlog.Encode(commitlog.Record{Value: make([]byte, 1000)})
	limit, t1 := 2*len(batch)+500, kafka.TopicPartition{Topic: "t", Partition: 1}
	for name, c := range map[string]struct {
		partitions         []kafka.TopicPartition
		minBytes, maxBytes int
		batches            int // of each partition, with which the fetch is answered, and not with one less
	}{
		"the partition's limit":        {[]kafka.TopicPartition{t0}, limit, 1 << 20, 3},
		"the request's limit":          {[]kafka.TopicPartition{t0}, len(batch) + 1, len(batch) + 1, 2},
		"just below the sum of limits": {[]kafka.TopicPartition{t0, t1}, 2*limit - 1, 1 << 20, 3},
		"exactly two batches":          {[]kafka.TopicPartition{t0}, 2 * len(batch), 1 << 20, 2},
	} {
		for storage, dirs := range map[string][]string{"memory": nil, "disk": {t.TempDir()}} {
			t.Run(name+"/"+storage, func(t *testing.T) {
				s := newStepper[brokers.FetchFrom](t, brokers.Options{Version: kafka.V3_9IV0, Logs: &brokers.LogOptions{Dirs: dirs}})
				defer s.step(brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: "kill"}})
				produce := &brokers.ProduceRequest{Acks: brokers.AcksLeader}
				var rows []brokers.FetchRow
				for _, tp := range c.partitions {
					s.create(tp, 1)
					produce.Rows = append(produce.Rows, brokers.ProduceRow{Partition: tp, Records: batch})
					rows = append(rows, brokers.FetchRow{Partition: tp, LeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: limit})
				}
				fetches, answers := 0, 0
				for n := 1; n <= c.batches; n++ {
					s.step(brokers.Produce{Request: produce, Reply: func([]brokers.ProduceResult) {}})
					s.step(brokers.Fetch{Reply: func([]brokers.FetchResult) { answers++ }, Request: &brokers.FetchRequest{
						Replica: brokers.Consumer, MaxWait: time.Minute, MinBytes: c.minBytes, MaxBytes: c.maxBytes, Rows: rows}})
					fetches++
					if n < c.batches && answers > 0 {
						t.Fatalf("%d batches were enough", n)
					}
				}
				if answers != fetches { // the last at once, and the others after their wait
					t.Errorf("%d of %d fetches are answered", answers, fetches)
				}
			})
		}
	}
}

// Otherwise the follower would get its answer at once, and ask again without a pause for as long as it is throttled.
func TestThrottledBytesDoNotCountForAFetch(t *testing.T) {
	t1 := kafka.TopicPartition{Topic: "t", Partition: 1}
	s := newStepper[brokers.AskAlterPartition](t, brokers.Options{Version: kafka.V3_9IV0}) // the follower stays outside the ISR
	s.put(zkpaths.TopicConfigPath("t"), []byte(`{"version":1,"config":{"leader.replication.throttled.replicas":"0:1"}}`))
	s.step(brokers.ThrottlesChanged{Leader: quota.Limit{BytesPerSecond: 1, Window: quota.Window{Samples: 11, Seconds: 1}}})
	s.create(t0, 1, 2)
	s.create(t1, 1, 2)
	for range 10 {
		s.step(brokers.Produce{Request: producingTo(brokers.AcksLeader, t0), Reply: func([]brokers.ProduceResult) {}})
	}
	s.step(brokers.Produce{Request: producingTo(brokers.AcksLeader, t1), Reply: func([]brokers.ProduceResult) {}})
	oneBatch := len(producing(1, brokers.AcksLeader).Rows[0].Records)
	for i, wantAnswer := range []bool{true, false} { // the first fetch exceeds the rate
		answered := false
		s.step(brokers.Fetch{Reply: func([]brokers.FetchResult) { answered = true }, Request: &brokers.FetchRequest{Replica: 2, ReplicaEpoch: kafka.NoBrokerEpoch,
			MaxWait: time.Minute, MinBytes: 2 * oneBatch, MaxBytes: 1 << 20, Rows: []brokers.FetchRow{rowAt(t0, 0), rowAt(t1, 0)}}})
		if answered != wantAnswer {
			t.Errorf("fetch %d is answered: %t", i, answered)
		}
	}
}

// A new ISR ends waiting requests only if the high watermark rises (spec/broker.md §5.5).
func TestThrottledFetchKeepsWaitingWhenItsFollowerJoins(t *testing.T) {
	s := newStepper[brokers.AskAlterPartition](t, brokers.Options{Version: kafka.V3_9IV0})
	s.put(zkpaths.TopicConfigPath("t"), []byte(`{"version":1,"config":{"leader.replication.throttled.replicas":"0:1"}}`))
	s.step(brokers.ThrottlesChanged{Leader: quota.Limit{BytesPerSecond: 1, Window: quota.Window{Samples: 11, Seconds: 1}}})
	s.lead(1, 2)
	s.produce(10)
	s.fetchRows(2, time.Second, rowAt(t0, 0)) // exceeds the rate
	waiting := s.fetchRows(2, time.Second, rowAt(t0, 10))
	s.produce(1)
	s.step(s.performHeld())
	if isr := s.partition().ISR; len(isr) != 2 || *waiting != nil {
		t.Fatalf("the ISR is %v, and the fetch has the answer %v", isr, *waiting)
	}
	s.pass(time.Second)
	if len(*waiting) != 1 || len((*waiting)[0].Records) == 0 {
		t.Errorf("after its wait, the fetch has the answer %v", *waiting)
	}
}

func TestBytesOfAFetchThatWaitsAreCountedOnce(t *testing.T) {
	s := newStepper[brokers.FetchFrom](t, brokers.Options{Version: kafka.V3_9IV0})
	s.lead(1)
	s.produce(1)
	sent := 0
	s.step(brokers.Fetch{Reply: func(r []brokers.FetchResult) { sent = len(r[0].Records[0]) }, Request: &brokers.FetchRequest{
		Replica: brokers.Consumer, MaxWait: time.Second, MinBytes: 1000, MaxBytes: 1 << 20, Rows: []brokers.FetchRow{rowAt(t0, 0)}}})
	s.pass(time.Second)
	s.step(brokers.Measure{Reply: func(g brokers.Gauges) {
		if sent == 0 || g.Counters.BytesOut != int64(sent) {
			t.Errorf("%d bytes were sent, and %d counted", sent, g.Counters.BytesOut)
		}
	}})
}
