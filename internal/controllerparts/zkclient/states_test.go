package zkclient_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type partitions = []*statemachine.Partition

func (f *fixture) addPartition(number int32) *statemachine.Partition {
	return f.State.SetAssignment(f.State.AddTopic("t"), number, kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2}})
}

func ledBy(id kafka.BrokerID) kafka.Leadership {
	return kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: id, ISR: []kafka.BrokerID{id}}}
}

func stateLedBy(id kafka.BrokerID) zkpaths.Node {
	return zkpaths.Node{Data: zkpaths.EncodePartitionState(ledBy(id))}
}

func TestAnUnreadableStateIsWatchedOnce(t *testing.T) {
	t.Parallel()
	damaged := holding("{")
	for _, tc := range []struct {
		name          string
		watched, next zkpaths.Node // the answers to the read that sets the watch, and to a later read
		queued        bool         // an event that stands for the watch
		reported      bool         // in the end
	}{
		{"still damaged", damaged, damaged, false, true},
		{"repaired before the watch is set", stateLedBy(1), stateLedBy(1), true, false},
		{"deleted", missing, missing, false, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newFixture(damaged, tc.watched, tc.next)
			p := f.addPartition(0)
			for range 2 {
				if _, err := f.ReadStates(t.Context(), partitions{p}, false); err != nil {
					t.Fatal(err)
				}
			}
			path := zkclient.StatePath(p)
			if want := (reads{{Path: path}, {Path: path, Watch: true}, {Path: path}}); !slices.Equal(f.zk.reads, want) {
				t.Errorf("read %v, want %v", f.zk.reads, want)
			}
			var want []events.Event
			if tc.queued {
				want = append(want, events.PartitionReassignmentISRChange{Partition: p.TopicPartition})
			}
			if !slices.Equal(f.queued, want) {
				t.Errorf("queued %v, want %v", f.queued, want)
			}
			if f.Damage.Unusable(path) != tc.reported {
				t.Errorf("damage %q, want a report: %t", f.Damage.Reasons(), tc.reported)
			}
		})
	}
}

// The change of partition b has written nothing, so b's state is read in either order.
func TestOnlyKafkasOrderReadsBackAWrittenState(t *testing.T) {
	t.Parallel()
	for kafkaOrder, want := range map[bool]kafka.BrokerID{false: 1, true: 2} {
		f := newFixture(stateLedBy(2), stateLedBy(2))
		f.Settings.KafkaOrder = kafkaOrder
		a, b, written := f.addPartition(0), f.addPartition(1), ledBy(1)
		changes := []statemachine.PartitionChange{{Partition: a, Leadership: &written}, {Partition: b}}
		zk, err := f.ReadStatesExcept(t.Context(), partitions{a, b}, changes)
		if err != nil || zk[a].Leader != want || zk[b].Leader != 2 {
			t.Errorf("KafkaOrder %t: got leaders %d and %d, %v; want %d and 2", kafkaOrder, zk[a].Leader, zk[b].Leader, err, want)
		}
	}
}
