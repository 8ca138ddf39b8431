package brokers_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Between a disk error and the end of its event, offline partitions still have their state. They must not use it.
// In these tests t-0 fails, t-2 is in the same directory, and t-1 in the other.
var (
	onOtherDisk = kafka.TopicPartition{Topic: "t", Partition: 1}
	onSameDisk  = kafka.TopicPartition{Topic: "t", Partition: 2}
)

func leaderOfThree(t *testing.T, version kafka.ProtocolVersion) (s *stepper, firstDir string) {
	s, firstDir = leaderWithTwoDirs(t, version)
	s.create(onOtherDisk, 1, 2)
	s.create(onSameDisk, 1, 2)
	return s, firstDir
}

func producingTo(acks int16, tps ...kafka.TopicPartition) *brokers.ProduceRequest {
	r := &brokers.ProduceRequest{Acks: acks, Timeout: time.Minute}
	for _, tp := range tps {
		r.Rows = append(r.Rows, brokers.ProduceRow{Partition: tp, Records: producing(1, acks).Rows[0].Records})
	}
	return r
}

func rowAt(tp kafka.TopicPartition, offset int64) brokers.FetchRow {
	return brokers.FetchRow{Partition: tp, Offset: offset, LeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20}
}

// fetchRows returns where the results will be.
func (s *stepper) fetchRows(replica kafka.BrokerID, wait time.Duration, rows ...brokers.FetchRow) *[]brokers.FetchResult {
	results := new([]brokers.FetchResult)
	s.step(brokers.Fetch{Reply: func(r []brokers.FetchResult) { *results = r }, Request: &brokers.FetchRequest{
		Replica: replica, ReplicaEpoch: kafka.NoBrokerEpoch, MaxWait: wait, MinBytes: 1, MaxBytes: 1 << 20, FromFollower: true, Rows: rows}})
	return results
}

func emptySegment(t *testing.T, dir string) {
	t.Helper()
	if err := os.Truncate(filepath.Join(dir, "t-0", "00000000000000000000.log"), 0); err != nil {
		t.Fatal(err)
	}
}

func TestDiskFailsWhileWaitingFetchesAreAnswered(t *testing.T) {
	s, firstDir := leaderWithTwoDirs(t, kafka.V3_9IV0)
	s.produce(1)
	first, second := s.fetchRows(brokers.Consumer, time.Minute, rowAt(t0, 1)), s.fetchRows(brokers.Consumer, time.Minute, rowAt(t0, 1))
	emptySegment(t, firstDir)
	s.produce(1)
	for _, results := range [][]brokers.FetchResult{*first, *second} {
		if len(results) != 1 || results[0].Error != kafka.KafkaStorageError {
			t.Errorf("Fetch: %+v", results)
		}
	}
}

func TestNoAppendAfterTheDiskHasFailed(t *testing.T) {
	s, firstDir := leaderOfThree(t, kafka.V3_9IV0)
	if err := os.RemoveAll(filepath.Join(firstDir, "t-0")); err != nil {
		t.Fatal(err)
	}
	var got []brokers.ProduceResult
	s.step(brokers.Produce{Request: producingTo(brokers.AcksLeader, t0, onOtherDisk, onSameDisk), Reply: func(r []brokers.ProduceResult) { got = r }})
	for i, want := range []kafka.ErrorCode{kafka.KafkaStorageError, kafka.NoError, kafka.KafkaStorageError} {
		if got[i].Error != want {
			t.Errorf("%s: %s, want %s", got[i].Partition, got[i].Error, want)
		}
	}
}

// The second row of the fetch would commit a record, or bring the follower into the ISR.
func TestNoLeadingAfterTheDiskHasFailed(t *testing.T) {
	for _, inISR := range []bool{true, false} {
		s, firstDir := leaderOfThree(t, kafka.V3_9IV0)
		if inISR {
			s.fetchRows(2, 0, rowAt(onSameDisk, 0))
		}
		s.produce(1)
		produced := kafka.RequestTimedOut
		s.step(brokers.Produce{Request: producingTo(brokers.AcksAll, onSameDisk), Reply: func(r []brokers.ProduceResult) { produced = r[0].Error }})
		emptySegment(t, firstDir)
		s.holds = func(e brokers.Effect) bool { _, ok := e.(brokers.AskAlterPartition); return ok }

		results := *s.fetchRows(2, 0, rowAt(t0, 0), rowAt(onSameDisk, 1))
		if results[1].Error != kafka.KafkaStorageError || len(s.held) > 0 || inISR && produced != kafka.KafkaStorageError {
			t.Errorf("in the ISR: %t; Fetch: %s, Produce: %s, changes of the ISR: %d", inISR, results[1].Error, produced, len(s.held))
		}
	}
}

// follow makes the broker a follower, and forgets the effects that were held until then.
func (s *stepper) follow(epoch int32, leader kafka.BrokerID, tps ...kafka.TopicPartition) {
	r := &control.LeaderAndISRRequest{Header: fromController}
	for _, tp := range tps {
		state := &control.PartitionState{TopicPartition: tp, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2, 9}}}
		state.LeaderAndISR = kafka.LeaderAndISR{Leader: leader, LeaderEpoch: epoch, ISR: []kafka.BrokerID{leader}}
		r.Partitions = append(r.Partitions, state)
	}
	s.held = nil
	s.step(brokers.Control{Request: r, Reply: func(control.Response) {}})
}

// logBytes returns the size of a partition's segments, in whichever directory it is.
func (s *stepper) logBytes(tp kafka.TopicPartition) (n int64) {
	for _, dir := range s.b.Options().Logs.Dirs {
		segments, _ := filepath.Glob(filepath.Join(dir, tp.String(), "*.log"))
		for _, name := range segments {
			if info, err := os.Stat(name); err == nil {
				n += info.Size()
			}
		}
	}
	return n
}

func TestNoCopyingAfterTheDiskHasFailed(t *testing.T) {
	s, firstDir := leaderOfThree(t, kafka.V3_9IV0)
	s.follow(1, 2, t0, onOtherDisk, onSameDisk)
	if err := os.RemoveAll(filepath.Join(firstDir, "t-0")); err != nil {
		t.Fatal(err)
	}
	var results []brokers.FetchResult
	for _, tp := range []kafka.TopicPartition{t0, onOtherDisk, onSameDisk} {
		results = append(results, brokers.FetchResult{Partition: tp, Records: [][]byte{commitlog.Encode(commitlog.Record{})}})
	}
	s.step(s.held[0].(brokers.FetchFrom).Answer(results, nil))
	if same, other := s.logBytes(onSameDisk), s.logBytes(onOtherDisk); same > 0 || other == 0 {
		t.Errorf("it has copied %d bytes to the failed disk, and %d to the other", same, other)
	}
}

// The failed disk may have the only copy of its records, and Kafka leaves it alone too.
func TestNoCleanupAfterTheDiskHasFailed(t *testing.T) {
	for _, policy := range []string{"delete", "compact"} {
		t.Run(policy, func(t *testing.T) {
			s, firstDir := leaderOfThree(t, kafka.V3_9IV0)
			s.put(zkpaths.TopicConfigPath("t"), fmt.Appendf(nil, `{"version":1,"config":{"cleanup.policy":%q,"retention.bytes":"0","segment.bytes":"100"}}`, policy))
			s.step(brokers.TopicConfigsChanged{Topics: []string{"t"}})
			for range 5 {
				batch := commitlog.Encode(commitlog.Record{Key: []byte("k"), Value: []byte("v"), Timestamp: s.now.UnixMilli()})
				rows := []brokers.ProduceRow{{Partition: onOtherDisk, Records: batch}, {Partition: onSameDisk, Records: batch}}
				s.step(brokers.Produce{Request: &brokers.ProduceRequest{Acks: brokers.AcksLeader, Rows: rows}, Reply: func([]brokers.ProduceResult) {}})
			}
			before := s.logBytes(onSameDisk)
			blockFile(t, firstDir, "partition.metadata")
			sendTopicID(s, t0, 1, 1)

			for range 3 { // the cleaner takes one log at a time
				s.pass(10 * time.Minute)
			}
			if same, other := s.logBytes(onSameDisk), s.logBytes(onOtherDisk); same != before || other >= before {
				t.Errorf("of %d bytes, the failed disk has %d, and the other %d", before, same, other)
			}
		})
	}
}

// A follower without leader epochs truncates while its fetcher collects the partitions for a request.
func TestNoFetchAfterTheDiskHasFailed(t *testing.T) {
	s, firstDir := leaderOfThree(t, kafka.V2_6IV0)
	// Only a follower's truncation removes the epochs that the leaders have begun.
	s.holds = func(e brokers.Effect) bool {
		switch e.(type) {
		case brokers.FetchFrom, brokers.AskEpochEnds:
			return true
		}
		return false
	}
	all := []kafka.TopicPartition{onSameDisk, t0, onOtherDisk}
	s.follow(1, 2, all...)
	var unknown []brokers.EpochAnswer
	for _, tp := range all {
		unknown = append(unknown, brokers.EpochAnswer{Partition: tp, Epoch: -1, EndOffset: -1})
	}
	s.step(s.held[0].(brokers.AskEpochEnds).Answer(unknown, nil))
	batch := commitlog.Encode(commitlog.Record{Value: []byte("uncommitted")})
	copy(batch[12:], []byte{0xff, 0xff, 0xff, 0xff}) // no leader epoch
	s.step(s.held[1].(brokers.FetchFrom).Answer([]brokers.FetchResult{{Partition: t0, Records: [][]byte{batch}}}, nil))
	segment := filepath.Join(firstDir, "t-0", "00000000000000000000.log")
	if err := os.Remove(segment); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(segment, "in the way"), 0o755); err != nil {
		t.Fatal(err)
	}

	s.follow(2, 9, all...)
	if len(s.held) != 1 {
		t.Fatalf("requests: %+v, want one", s.held)
	}
	if rows := s.held[0].(brokers.FetchFrom).Request.Rows; len(rows) != 1 || rows[0].Partition != onOtherDisk {
		t.Errorf("it fetches %+v, want only %s", rows, onOtherDisk)
	}
}

func TestRestartWithADeadDisk(t *testing.T) {
	s, firstDir := leaderWithTwoDirs(t, kafka.V3_9IV0)
	s.step(brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: "kill"}})
	if err := os.RemoveAll(firstDir); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(firstDir, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	s.step(brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: "restart"}})
	s.lead(1, 2)

	if got := *s.produce(1); !s.partition().Offline || got != kafka.KafkaStorageError.String() {
		t.Errorf("Produce: %s; %+v", got, s.partition())
	}
	var g brokers.Gauges
	s.step(brokers.Measure{Reply: func(measured brokers.Gauges) { g = measured }})
	if g.OfflineReplicaCount != 1 || g.OfflineLogDirectoryCount != 1 {
		t.Errorf("%d replicas and %d directories are offline", g.OfflineReplicaCount, g.OfflineLogDirectoryCount)
	}
	deleted := kafka.NoError
	stop := deletion(nil).(brokers.Control)
	stop.Reply = func(r control.Response) { deleted = r.Errors[t0] }
	if s.step(stop); deleted != kafka.KafkaStorageError {
		t.Errorf("StopReplica: %s", deleted)
	}
}

// Kafka would fail the whole directory (docs/differences.md).
func TestLogThatCannotBeCreatedCostsOnlyItself(t *testing.T) {
	s, firstDir := leaderWithTwoDirs(t, kafka.V3_9IV0)
	s.create(onOtherDisk, 1)
	if err := os.MkdirAll(filepath.Join(firstDir, "t-2", "partition.metadata", "in the way"), 0o755); err != nil {
		t.Fatal(err)
	}
	for epoch := range int32(2) { // the log exists after the first
		if got := sendTopicID(s, onSameDisk, 1, epoch); got != kafka.KafkaStorageError {
			t.Errorf("LeaderAndIsr %d: %s", epoch, got)
		}
	}
	if got := sendTopicID(s, kafka.TopicPartition{Topic: "t", Partition: 3}, 1, 0); got != kafka.NoError || s.partition().Offline {
		t.Errorf("the next partition: %s; %+v", got, s.partition())
	}
}

func TestSearchByTimeFailsItsDirectory(t *testing.T) {
	s, firstDir := leaderOfThree(t, kafka.V3_9IV0)
	s.produce(1)
	emptySegment(t, firstDir)
	code := kafka.NoError
	s.step(brokers.ListOffsets{Replica: brokers.Consumer, Queries: []brokers.OffsetQuery{{Partition: t0, LeaderEpoch: -1}},
		Reply: func(a []brokers.OffsetAnswer) { code = a[0].Error }})
	offline := slicesx.Map(s.b.Snapshot().Partitions, func(p brokers.PartitionSnapshot) bool { return p.Offline })
	if code != kafka.KafkaStorageError || !slices.Equal(offline, []bool{true, false, true}) {
		t.Errorf("ListOffsets: %s; offline: %v", code, offline)
	}
}
