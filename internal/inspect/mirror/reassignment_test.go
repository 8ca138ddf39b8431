package mirror

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// A round can read a topic after several writes, and a state from between them.
func TestStatesOfAReassignment(t *testing.T) {
	const requested, canceled = "a reassignment was requested: ", "a reassignment was canceled: "
	type round = []zkpaths.Write
	topic := func(payload string) zkpaths.Write {
		return zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.TopicPath("t"), Version: zkpaths.AnyVersion,
			Data: []byte(`{"version":2,"partitions":{"0":` + payload + `}}`)}
	}
	state := func(epoch int32, isr ...kafka.BrokerID) zkpaths.Write {
		return zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "t"}), Version: zkpaths.AnyVersion,
			Data: zkpaths.EncodePartitionState(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, LeaderEpoch: epoch, ISR: isr}})}
	}
	original, target := topic(`[1,2]`), topic(`[1,3]`)
	moving := topic(`[1,3,2]},"adding_replicas":{"0":[3]},"removing_replicas":{"0":[2]`)
	abandoned := topic(`[1,2,3]},"adding_replicas":{"0":[3]},"removing_replicas":{"0":[3]`)
	begun := round{moving, state(1, 1, 2)}
	for name, tc := range map[string]struct {
		rounds []round
		want   string // the cause of the last state, and its replicas
	}{
		"it begins":                    {[]round{begun}, requested + "[1 3 2]"},
		"its last state is read later": {[]round{{moving, state(1, 1, 2), target}}, requested + "[1 3 2]"},
		"it ends at once":              {[]round{{moving, state(3, 1, 3), target}}, requested + "[1 3 2]"},
		"the topic is written again":   {[]round{{moving, state(1, 1, 2), moving}}, requested + "[1 3 2]"},
		"the state came before it":     {[]round{{state(0, 1), moving}}, "the leader changed the ISR: [1 2]"},
		"Kafka cancels it":             {[]round{begun, {original, state(2, 1, 2)}}, canceled + "[1 2]"},
		"it is canceled at once":       {[]round{begun, {abandoned, state(3, 1, 2), original}}, canceled + "[1 2]"},
		"it is canceled slowly":        {[]round{begun, {abandoned}, {state(2, 1, 2)}, {state(3, 1, 2)}}, canceled + "[1 2 3]"},
		"it is requested again":        {[]round{begun, {abandoned, state(2, 1, 2)}, {moving, state(3, 1, 2)}}, requested + "[1 3 2]"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, zktest.StartZooKeeper(t, zktest.InMemory()), "")
				for id := range kafka.BrokerID(3) {
					r.set(zkpaths.BrokerPath(id+1), nil)
				}
				for _, w := range (round{original, state(0, 1, 2)}) {
					r.set(w.Path, w.Data)
				}
				r.Attend()
				for _, writes := range tc.rounds {
					r.settle()
					r.set(zkpaths.ClusterID, nil)
					synctest.Wait() // the mirror now rests, until time passes
					for _, w := range writes {
						r.set(w.Path, w.Data)
					}
				}
				r.settle()
				var got string
				for _, k := range slices.Backward(slices.Collect(r.opt.Events.Back(math.MaxUint64))) {
					for c := range k.Changes(timeline.Scope{}) {
						got = fmt.Sprint(k.Event().Because, ": ", c.Replicas)
					}
				}
				if got != tc.want {
					t.Errorf("got %q, want %q", got, tc.want)
				}
			})
		})
	}
}
