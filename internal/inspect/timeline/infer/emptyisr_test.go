package infer

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// observed follows t-0 as a mirror does, which lets the Cluster forget what it can recall.
type observed struct {
	*Cluster
	state   kafka.Leadership
	written Stamp
	zxid    int64
}

// observe begins without a leader, under a controller that is no broker. Broker 1 is registered.
func observe(isr ...kafka.BrokerID) *observed {
	o := &observed{Cluster: New()}
	o.Controller, o.state.Leader, o.state.ISR = 1000, kafka.NoLeader, isr
	o.Recall = func(kafka.TopicPartition) (kafka.ReplicaAssignment, *kafka.Leadership, Stamp) {
		return kafka.ReplicaAssignment{Replicas: ids{1, 2}}, new(o.state), o.written
	}
	o.broker(Create, 1)
	o.written = o.now()
	return o
}

func (o *observed) now() Stamp {
	o.zxid++
	return Stamp{Zxid: o.zxid}
}

func (o *observed) broker(op string, id kafka.BrokerID) {
	o.Apply(Write{Op: op, Path: zkpaths.BrokerPath(id), At: o.now()})
}

// write gives the partition a leader that is alone in the ISR, or empties that.
func (o *observed) write(leader kafka.BrokerID, controllerEpoch int32) (unclean bool, why string) {
	next := kafka.Leadership{ControllerEpoch: controllerEpoch,
		LeaderAndISR: kafka.LeaderAndISR{Leader: leader, LeaderEpoch: o.state.LeaderEpoch + 1, ZKVersion: o.state.ZKVersion + 1}}
	if leader != kafka.NoLeader {
		next.ISR = ids{leader}
	}
	at := o.now()
	d, trigger := o.DecideState(t0, next, Write{Op: Set, At: at})
	o.ApplyState(t0, &next, at)
	o.state, o.written = next, at
	o.Forget(func(kafka.TopicPartition) bool { return true })
	return d.Unclean, trigger.Text
}

func TestElectionsAfterTheGuardHasEmptiedAnISR(t *testing.T) {
	for name, c := range map[string]struct {
		leader          kafka.BrokerID
		controllerEpoch int32
		unclean         bool
	}{
		"the last member":          {1, 0, false},
		"another replica":          {2, 0, true},
		"under another controller": {1, 1, true}, // which may have let it create an empty folder
	} {
		o := observe(1)
		if _, why := o.write(kafka.NoLeader, 0); !strings.Contains(why, "no folder") {
			t.Errorf("the ISR was emptied because %q", why)
		}
		o.write(kafka.NoLeader, 0) // a reassignment raises the leader epoch
		o.broker(Create, c.leader)
		if unclean, why := o.write(c.leader, c.controllerEpoch); unclean != c.unclean || strings.Contains(why, "unclean") != c.unclean {
			t.Errorf("%s: unclean is %v, because %q", name, unclean, why)
		}
		if len(o.partitions) != 0 {
			t.Errorf("%s: the partition is still kept", name)
		}
	}
}

func TestElectionsAfterAnISRWasFoundEmpty(t *testing.T) {
	if unclean, _ := observe().write(1, 0); !unclean {
		t.Error("a leader whose broker has not restarted cannot have got its folder back")
	}
	o := observe()
	o.broker(Create, 1)
	if unclean, _ := o.write(1, 0); unclean {
		t.Error("a broker that leads as soon as it registers has got its folder back")
	}
}

func TestOldKafkaEmptiesTheISROfADeadBroker(t *testing.T) {
	o := observe(1)
	o.Controller = 2
	o.broker(Create, 2)
	o.broker(Delete, 1)
	o.write(kafka.NoLeader, 0)
	o.broker(Create, 1)
	if unclean, _ := o.write(1, 0); !unclean {
		t.Error("the election counts as clean")
	}
}
