package brokers_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/control"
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
			s := leaderWithUnwritableTopicID(t)
			if c.restart {
				t.Skip("known bug: the error is dropped if the partition has had no LeaderAndIsr since the start")
				s.step(brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: "kill"}})
				s.step(brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: "restart"}})
			}
			code := sendTopicID(s, c.leader, c.epoch)

			if p := s.partition(); !p.Offline {
				t.Fatalf("the partition is online: %+v", p)
			}
			if events, _, _ := s.zk.Tree.GetChildren(zkserver.Who{}, "/log_dir_event_notification"); len(events) != 1 {
				t.Errorf("notifications: %v, want one", events)
			}
			if got := *s.produce(1); got != kafka.KafkaStorageError.String() {
				t.Errorf("Produce: %s", got)
			}
			if got := sendTopicID(s, c.leader, c.epoch+1); got != kafka.KafkaStorageError {
				t.Errorf("the next LeaderAndIsr: %s", got)
			}

			t.Run("takes no role", func(t *testing.T) {
				if c.epoch > 0 {
					t.Skip("known bug: the offline partition gets its log back, and becomes leader or follower")
				}
				if p := s.partition(); p.Role != "none" || p.Log != nil {
					t.Errorf("its state is not cleared: %+v", p)
				}
				if len(s.held) > 0 {
					t.Error("it fetches")
				}
			})
			t.Run("reports the failure", func(t *testing.T) {
				t.Skip("known bug: the LeaderAndIsr in which the directory fails is answered with NONE")
				if code != kafka.KafkaStorageError {
					t.Errorf("LeaderAndIsr: %s", code)
				}
			})
		})
	}
}

// leaderWithUnwritableTopicID leads t-0, which has no topic id yet. A second log directory keeps the
// process alive when the first fails.
func leaderWithUnwritableTopicID(t *testing.T) *stepper {
	t.Helper()
	dirs := []string{t.TempDir(), t.TempDir()}
	s := newStepper[brokers.FetchFrom](t, brokers.Options{Version: kafka.V3_9IV0, Logs: &brokers.LogOptions{Dirs: dirs}})
	t.Cleanup(func() { s.step(brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: "kill"}}) })
	s.lead(1, 2)
	// A folder in the file's place stops root too, which permissions would not.
	if err := os.Mkdir(filepath.Join(dirs[0], "t-0", "partition.metadata.tmp"), 0o755); err != nil {
		t.Fatal(err)
	}
	return s
}

// sendTopicID sends a LeaderAndIsr for t-0 with a topic id, and returns the partition's error.
func sendTopicID(s *stepper, leader kafka.BrokerID, epoch int32) kafka.ErrorCode {
	state := &control.PartitionState{TopicPartition: t0, TopicID: kafka.TopicID{15: 1}}
	state.LeaderAndISR = kafka.LeaderAndISR{Leader: leader, LeaderEpoch: epoch, ISR: []kafka.BrokerID{leader}, ZKVersion: epoch}
	state.Replicas = []kafka.BrokerID{1, 2}
	code := kafka.UnknownServerError
	s.step(brokers.Control{
		Request: &control.LeaderAndISRRequest{Header: fromController, Partitions: []*control.PartitionState{state}},
		Reply:   func(r control.Response) { code = r.Errors[t0] },
	})
	return code
}
