package mirror

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// expectStory checks the new events, with repeated lines merged as the page merges them, and returns them.
func (r *rig) expectStory(want ...string) (all []timeline.Event, changes int) {
	r.t.Helper()
	all = r.news()
	var lines []string
	for i, e := range all {
		lines, changes = append(lines, e.Name+": "+e.Because), changes+len(e.Changes)
		if e.Source != timeline.FromWatch || e.Run != Run || e.Seq != e.RingSeq || i > 0 && e.Time.Before(all[i-1].Time) {
			r.t.Errorf("event %d: %+v", i, e)
		}
	}
	if lines = slices.Compact(lines); !slices.EqualFunc(lines, want, strings.HasPrefix) {
		r.t.Fatalf("got:\n%s\nwant:\n%s", strings.Join(lines, "\n"), strings.Join(want, "\n"))
	}
	return all, changes
}

func TestStoryOfACluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.InMemory(), zktest.Topic("orders", 3, 3))
		r := newRig(t, c.ZooKeeper, "")
		r.Attend()
		r.expectStory("WatchBegan: began to watch: 3 brokers, 3 partitions")
		boss := r.settle().Cluster.Controller.Payload.Broker
		if boss == 2 {
			t.Fatal("the test needs another controller")
		}

		must(t, c.Kill(t.Context(), 2))
		all, changes := r.expectStory("BrokerChange: broker 2 left: its registration ended with its session")
		if e := all[len(all)-1]; changes != 3 || !slices.Equal(all[0].Brokers, ids{2}) || e.Controller != boss || e.Epoch != c.ControllerEpoch() || !e.Cause.Inferred {
			t.Errorf("%+v", all)
		}
		if got, want := all[0].Reason(), "broker 2 left the cluster: its ZooKeeper session ended"; got != want {
			t.Errorf("reason %q, want %q", got, want)
		}
		must(t, c.Restart(t.Context(), 2))
		r.expectStory("BrokerChange: broker 2 registered", "IsrChange: the leader changed the ISR")

		must(t, c.CreateTopic(t.Context(), "big", 1000, 1))
		if _, changes := r.expectStory("TopicChange: topic big was created"); changes != 1000 {
			t.Errorf("%d changes", changes)
		}
	})
}

func TestStoryOfWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, zktest.StartZooKeeper(t, zktest.InMemory()), "/k")
		tp := kafka.TopicPartition{Topic: "t"}
		state := func(leader kafka.BrokerID, epoch int32, isr ...kafka.BrokerID) {
			r.set(zkpaths.PartitionStatePath(tp), zkpaths.EncodePartitionState(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: leader, LeaderEpoch: epoch, ISR: isr}, ControllerEpoch: 4}))
		}
		elect := func(id kafka.BrokerID, epoch int32) {
			r.set(zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(epoch))
			r.set(zkpaths.Controller, zkpaths.EncodeController(zkpaths.ControllerNode{Version: 1, Broker: id}))
		}
		elect(2, 4)
		r.set(zkpaths.BrokerPath(1), nil)
		r.set(zkpaths.BrokerPath(2), nil)
		r.set(zkpaths.TopicPath("t"), assignment(1, 1, 2))
		r.Attend()
		r.expectStory("WatchBegan: began to watch: 2 brokers, 1 partition")
		state(2, 0, 1, 2)
		r.expectStory("Write: states were written")

		r.set(zkpaths.PreferredElection, zkpaths.EncodePreferredElection([]kafka.TopicPartition{tp}))
		r.settle()
		state(1, 1, 1, 2)
		r.remove(zkpaths.PreferredElection)
		if _, changes := r.expectStory("ReplicaLeaderElection: /admin/preferred_replica_election was written", "Write: /admin/preferred_replica_election was deleted"); changes != 1 {
			t.Errorf("%d changes", changes)
		}
		r.set(zkpaths.TopicPath("t"), assignment(2, 1, 2))
		r.set(zkpaths.ISRNotificationPath("1"), nil)
		r.expectStory("PartitionModifications: partitions were added to t")
		r.set(zkpaths.PartitionStatePath(tp), []byte("{"))
		r.expectStory("Write: /brokers/topics/t/partitions/0/state was written with a payload that cannot be used")

		r.remove(zkpaths.Controller)
		r.settle()
		elect(3, 5)
		r.expectStory("ControllerChange: controller 2 gave up or lost /controller", "ControllerChange: controller 3 took over with epoch 5; writes")
		r.set(zkpaths.DeleteTopicPath("t"), nil)
		r.settle()
		r.remove(zkpaths.TopicPath("t"))
		r.remove(zkpaths.DeleteTopicPath("t"))
		all, _ := r.expectStory("TopicDeletion: topic t was marked for deletion", "TopicChange: topic t was deleted")
		if e := all[1]; !reflect.DeepEqual(e.Writes, []timeline.Write{{Op: "delete", Path: "/brokers/topics/t"}}) || e.Controller != 3 {
			t.Errorf("%+v", e)
		}
	})
}
