package brokers_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// These tests delete t-0 while an effect is in flight, and create it again.

// An ISR write, its result, and a StopReplica that the controller repeats arrive in every order. The
// first answer ends the deletion, and the new state znode has the version that the write expects.
func TestLateISRWriteMissesARecreatedTopic(t *testing.T) {
	state := zkpaths.PartitionStatePath(t0)
	recreated := zkpaths.EncodePartitionState(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 3, ISR: []kafka.BrokerID{3, 2}}, ControllerEpoch: 4})
	for _, release := range []kafka.ProtocolVersion{{Major: 2, Minor: 3}, kafka.V2_6IV0, kafka.V3_9IV0} {
		for path := range choices.All() {
			s := newStepper[brokers.WriteISRs](t, brokers.Options{Version: kafka.ProtocolVersion{Major: 2, Minor: 3}, Release: release})
			s.lead(1, 2)
			sent, answered, deleted := 0, 0, false
			var result brokers.Event
			var history []string
			if path.Pick(2) == 0 {
				s.step(firstFetch(2))
				if len(s.held) != 1 {
					t.Fatalf("the fetch led to %v", s.held)
				}
			} else {
				sent, history = 1, []string{"StopReplica in the step of the proposal"}
				s.step(firstFetch(2), deletion(&answered))
			}
			for {
				if answered > 0 && !deleted {
					deleted, history = true, append(history, "t is created again")
					s.put(state, recreated)
				}
				var next []string
				if sent < 2 {
					next = append(next, "StopReplica")
				}
				if len(s.held) > 0 {
					next = append(next, "the write")
				}
				if result != nil {
					next = append(next, "its result")
				}
				if len(next) == 0 {
					break
				}
				history = append(history, choices.Take(path, &next))
				switch history[len(history)-1] {
				case "StopReplica":
					sent++
					s.step(deletion(&answered))
				case "the write":
					result = s.performHeld()
				default:
					s.step(result)
					result = nil
				}
			}
			if data, _, _ := s.zk.Tree.GetData(zkserver.Who{}, state); !bytes.Equal(data, recreated) || answered != sent {
				t.Fatalf("release %s, after %q: %d answers to %d requests, and the state is %s", release, history, answered, sent, data)
			}
		}
	}
}

// Before topic ids, the controller cannot tell a proposal for the old topic from one for the new.
func TestAlterPartitionEndsWithItsPartition(t *testing.T) {
	recreate := func(t *testing.T) *stepper {
		s := newStepper[brokers.AskAlterPartition](t, brokers.Options{Version: kafka.V2_8IV0, Release: kafka.V2_8IV0})
		s.lead(1, 2)
		s.step(firstFetch(2))
		s.step(deletion(new(0)))
		s.lead(1, 2)
		return s
	}
	t.Run("its answer is lost", func(t *testing.T) {
		s := recreate(t)
		s.lost = true
		s.step(s.performHeld())
		s.pass(time.Second)
		if len(s.held) > 0 {
			t.Errorf("it is sent again: %+v", s.held[0].(brokers.AskAlterPartition).Request.Partitions)
		}
	})
	t.Run("its answer is lost while the new topic has a proposal", func(t *testing.T) {
		s := recreate(t)
		s.step(firstFetch(2)) // it waits for the request in flight (spec/broker.md §5.3)
		s.lost = true
		s.step(s.performHeld())
		s.lost = false
		s.pass(time.Second)
		s.step(s.performHeld())
		if p := s.partition(); len(p.ISR) != 2 {
			t.Errorf("the new topic has the ISR %v", p.ISR)
		}
	})
	t.Run("its answer is late", func(t *testing.T) {
		s := recreate(t)
		s.step(firstFetch(2)) // an equal proposal
		s.step(s.performHeld())
		if p := s.partition(); len(p.ISR) != 1 {
			t.Fatalf("the old answer has made the ISR %v", p.ISR)
		}
		s.step(s.performHeld())
		if p := s.partition(); len(p.ISR) != 2 {
			t.Errorf("its own answer has left the ISR %v", p.ISR)
		}
	})
}

func TestLateConfigurationMissesARecreatedTopic(t *testing.T) {
	s := newStepper[brokers.ReadTopicConfigs](t, brokers.Options{Version: kafka.V3_9IV0})
	s.lead(1, 2)
	old := s.performHeld()
	s.step(deletion(new(0)))
	s.put(zkpaths.TopicConfigPath("t"), []byte(`{"version":1,"config":{"min.insync.replicas":"2"}}`))
	s.lead(1, 2)
	result := s.produce(1)
	s.step(old)
	s.step(s.performHeld())
	if *result != "NOT_ENOUGH_REPLICAS" {
		t.Errorf("with one of two required replicas: %s", *result)
	}
}

// A start offset that stays in the checkpoint cuts the new log after a crash. Here any number of the
// checkpoints that wait for the disk are written before it.
func TestLateCheckpointMissesARecreatedTopic(t *testing.T) {
	for path := range choices.All() {
		s := newStepper[brokers.WriteCheckpoint](t, brokers.Options{Version: kafka.V3_9IV0, Logs: &brokers.LogOptions{Dirs: []string{t.TempDir()}}})
		s.lead(1)
		s.produce(3)
		s.step(brokers.DeleteRecords{Offsets: map[kafka.TopicPartition]int64{t0: 2}, Timeout: time.Second, Reply: func(map[kafka.TopicPartition]brokers.LowWatermark) {}})
		s.pass(5 * time.Second)
		for len(s.held) > 0 {
			s.step(s.performHeld())
		}
		s.pass(5 * time.Second)
		s.step(deletion(new(0)))
		s.lead(1)
		if result := s.produce(4); *result != "NONE" {
			t.Fatal(*result)
		}
		written := path.Pick(len(s.held) + 1)
		for range written {
			s.step(s.performHeld())
		}
		s.step(brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: "bounce"}})
		s.lead(1)
		if log := s.partition().Log; log.Start != 0 || log.End != 4 {
			t.Errorf("after %d late checkpoints, the log has the offsets %d to %d of 0 to 4", written, log.Start, log.End)
		}
		s.step(brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: "kill"}}) // closes the files
	}
}

// The old leader's records arrive when the same broker leads the new topic, at the same offset and epoch.
func TestLateFetchMissesARecreatedTopic(t *testing.T) {
	leader := newStepper[brokers.WriteISRs](t, brokers.Options{Version: kafka.V2_6IV0})
	leader.lead(1)
	leader.produce(2)
	var old []brokers.FetchResult
	leader.step(brokers.Fetch{Request: &brokers.FetchRequest{Replica: brokers.Consumer, MaxBytes: 1 << 20,
		Rows: []brokers.FetchRow{{Partition: t0, LeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20}}}, Reply: func(r []brokers.FetchResult) { old = r }})

	s := newStepper[brokers.FetchFrom](t, brokers.Options{Version: kafka.V2_6IV0})
	s.lead(2, 1)
	s.step(deletion(new(0)))
	s.lead(2, 1)
	var ends []int64
	for i := range 2 { // the second fetch is of the new topic, and shows that such records would be taken
		s.step(s.held[i].(brokers.FetchFrom).Answer(old, nil))
		ends = append(ends, s.partition().Log.End)
	}
	if !slices.Equal(ends, []int64{0, 2}) {
		t.Errorf("after each answer the log ends at %v", ends)
	}
}
