package brokers_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// A LeaderAndIsr brings a topic id that cannot be saved. The log directory fails in the middle of that
// request, and the partition must be offline at its end (spec/broker.md §1.9).
func TestTopicIDCannotBeSaved(t *testing.T) {
	for _, c := range []struct {
		name    string
		leader  kafka.BrokerID
		epoch   int32
		restart bool
	}{
		{name: "same epoch", leader: 1, epoch: 0},
		{name: "leader", leader: 1, epoch: 1},
		{name: "follower", leader: 2, epoch: 1},
		{name: "after a restart", leader: 1, epoch: 1, restart: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, firstDir := leaderWithTwoDirs(t, kafka.V3_9IV0)
			if c.restart {
				killAndRestart(s)
			}
			blockFile(t, firstDir, "partition.metadata")
			code := sendTopicID(s, t0, c.leader, c.epoch)

			if p := s.partition(); !p.Offline {
				t.Fatalf("the partition is online: %+v", p)
			}
			if events, _, _ := s.zk.Tree.GetChildren(zkserver.Who{}, "/log_dir_event_notification"); len(events) != 1 {
				t.Errorf("notifications: %v, want one", events)
			}
			want := kafka.KafkaStorageError
			if c.restart { // no UpdateMetadata has come since
				want = kafka.UnknownTopicOrPartition
			}
			if got := *s.produce(1); got != want.String() {
				t.Errorf("Produce: %s, want %s", got, want)
			}
			if got := sendTopicID(s, t0, c.leader, c.epoch+1); got != kafka.KafkaStorageError {
				t.Errorf("the next LeaderAndIsr: %s", got)
			}

			t.Run("takes no role", func(t *testing.T) {
				if p := s.partition(); p.Role != "none" || p.Log != nil {
					t.Errorf("its state is not cleared: %+v", p)
				}
				if len(s.held) > 0 {
					t.Error("it fetches")
				}
			})
			t.Run("reports the failure", func(t *testing.T) {
				if code != kafka.KafkaStorageError {
					t.Errorf("LeaderAndIsr: %s", code)
				}
			})
		})
	}
}

// After a restart, the logs are loaded before a LeaderAndIsr names them. Their directory may have failed by then.
func TestLogInAFailedDirectoryGetsNoRole(t *testing.T) {
	s, firstDir := leaderWithTwoDirs(t, kafka.V3_9IV0)
	inSecondDir, inFirstDir := kafka.TopicPartition{Topic: "t", Partition: 1}, kafka.TopicPartition{Topic: "t", Partition: 2}
	s.create(inSecondDir, 1)
	s.create(inFirstDir, 1)
	killAndRestart(s)
	blockFile(t, firstDir, "partition.metadata")
	sendTopicID(s, t0, 1, 1)

	for tp, want := range map[kafka.TopicPartition]kafka.ErrorCode{inSecondDir: kafka.NoError, inFirstDir: kafka.KafkaStorageError} {
		if got := sendTopicID(s, tp, 1, 1); got != want {
			t.Errorf("%s: %s, want %s", tp, got, want)
		}
	}
	if p := s.b.Snapshot().Partitions[2]; !p.Offline {
		t.Errorf("the partition is online: %+v", p)
	}
}

// Both roles begin with a write to the file of leader epochs: a leader adds one, and an old follower truncates.
func TestLeaderEpochsCannotBeSaved(t *testing.T) {
	for name, leader := range map[string]kafka.BrokerID{"leader": 1, "follower": 2} {
		t.Run(name, func(t *testing.T) {
			s, firstDir := leaderWithTwoDirs(t, kafka.V0_10_2IV0)
			s.step(firstFetch(2)) // joins the ISR, and then holds the high watermark back
			s.produce(1)
			blockFile(t, firstDir, "leader-epoch-checkpoint")

			state := &control.PartitionState{TopicPartition: t0}
			if code := sendLeaderAndISR(s, state, leader, 1); code != kafka.KafkaStorageError {
				t.Errorf("LeaderAndIsr: %s", code)
			}
			if p := s.partition(); !p.Offline || p.Role != "none" || len(s.held) > 0 {
				t.Errorf("the partition is not offline, or fetches: %+v", p)
			}
		})
	}
}

// leaderWithTwoDirs leads t-0, which has no topic id yet. A second log directory keeps the
// process alive when the first fails.
func leaderWithTwoDirs(t *testing.T, version kafka.ProtocolVersion) (s *stepper, firstDir string) {
	t.Helper()
	dirs := []string{t.TempDir(), t.TempDir()}
	s = newStepper[brokers.FetchFrom](t, brokers.Options{Version: version, Logs: &brokers.LogOptions{Dirs: dirs}})
	t.Cleanup(func() { s.step(brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: "kill"}}) })
	s.lead(1, 2)
	return s, dirs[0]
}

func killAndRestart(s *stepper) {
	s.step(brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: "kill"}})
	s.step(brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: "restart"}})
}

// blockFile puts a folder where a file of t-0 is written first. That stops root too, which permissions would not.
func blockFile(t *testing.T, dir, name string) {
	t.Helper()
	if err := os.Mkdir(filepath.Join(dir, "t-0", name+".tmp"), 0o755); err != nil {
		t.Fatal(err)
	}
}

// sendTopicID sends a LeaderAndIsr with a topic id, and returns the partition's error.
func sendTopicID(s *stepper, tp kafka.TopicPartition, leader kafka.BrokerID, epoch int32) kafka.ErrorCode {
	return sendLeaderAndISR(s, &control.PartitionState{TopicPartition: tp, TopicID: kafka.TopicID{15: 1}}, leader, epoch)
}

func sendLeaderAndISR(s *stepper, state *control.PartitionState, leader kafka.BrokerID, epoch int32) kafka.ErrorCode {
	state.LeaderAndISR = kafka.LeaderAndISR{Leader: leader, LeaderEpoch: epoch, ISR: []kafka.BrokerID{leader}, ZKVersion: epoch + 1}
	state.Replicas = []kafka.BrokerID{1, 2}
	code := kafka.UnknownServerError
	s.step(brokers.Control{
		Request: &control.LeaderAndISRRequest{Header: fromController, Partitions: []*control.PartitionState{state}},
		Reply:   func(r control.Response) { code = r.Errors[state.TopicPartition] },
	})
	return code
}
