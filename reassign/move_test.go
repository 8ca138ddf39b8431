package reassign_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// moving returns a partition that broker 1 leads, on its way from [1,2] to target. Brokers 1 to 4 are live.
func moving(target ...kafka.BrokerID) (*statemachine.Context, *statemachine.Partition) {
	c := statemachine.NewContext(statemachine.Options{RecoveryState: true, Deletion: true})
	for _, id := range ids(1, 2, 3, 4) {
		c.SetBroker(kafka.Broker{ID: id})
	}
	p := c.SetAssignment(c.AddTopic("t"), 0, kafka.ReplicaAssignment{Replicas: ids(1, 2)}.ReassignTo(target))
	p.SetLeadership(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, ISR: ids(1, 2)}})
	return c, p
}

func TestPhaseURemovesOnlyWhatAnEarlierMoveWasAdding(t *testing.T) {
	for _, test := range []struct {
		target   []kafka.BrokerID // nil cancels
		unneeded []kafka.BrokerID
	}{
		{ids(3, 4), nil},
		{ids(4), ids(3)},
		{ids(2), ids(3, 4)},
		{nil, ids(3, 4)},
	} {
		c, p := moving(3, 4)
		m, refusal := reassign.FromRequest(c, p.TopicPartition, test.target, test.target == nil)
		if refusal != nil || !slices.Equal(m.Unneeded(), test.unneeded) {
			t.Errorf("target %v: %v are unneeded (%v), want %v", test.target, m.Unneeded(), refusal, test.unneeded)
		}
	}
}

// Before 2.4, Kafka drops an entry that equals the assignment (spec/controller.md §7.10). We carry it out if an earlier
// controller may have left it half done.
func TestOldFlowRefusesOnlyAnEntryThatIsDone(t *testing.T) {
	for name, test := range map[string]struct {
		adding, isr []kafka.BrokerID
		refused     bool
	}{
		"done":                     {isr: ids(1, 2), refused: true},
		"a replica is not in sync": {isr: ids(1)},
		"the znode still adds one": {adding: ids(2), isr: ids(1, 2)},
	} {
		c, p := moving(1, 2)
		p.Assignment.Adding, p.ISR = test.adding, test.isr
		if _, refusal := reassign.FromZnode(c, kafka.V2_3IV0, p.TopicPartition, ids(1, 2)); (refusal != nil) != test.refused {
			t.Errorf("%s: the refusal is %v", name, refusal)
		}
	}
}

// A nil pointer of an error type would not be nil here.
func TestValidMoveHasNoError(t *testing.T) {
	c, p := moving(1, 2)
	errs := map[string]error{
		"CheckTarget": reassignment.CheckTarget(ids(2, 3)),
		"CheckLive":   reassignment.CheckLive(c, p.Assignment, ids(2, 3)),
		"CheckLeader": reassignment.CheckLeader(c, p, p.Assignment),
		"CheckCopies": reassignment.CheckCopies(p.Assignment, p.ISR, c.Live, ids(2, 3)),
	}
	_, errs["FromZnode"] = reassign.FromZnode(c, kafka.V2_4IV0, p.TopicPartition, ids(2, 3))
	_, errs["FromRequest"] = reassign.FromRequest(c, p.TopicPartition, ids(2, 3), false)
	for name, err := range errs {
		if err != nil {
			t.Errorf("%s returns %#v", name, err)
		}
	}
}

// Kafka takes it for unknown too (spec/controller.md §7.9, "Trigger").
func TestPartitionWithoutReplicasCannotBeReassigned(t *testing.T) {
	c, p := moving(1, 2)
	p.Assignment = kafka.ReplicaAssignment{}
	_, refusal := reassign.FromRequest(c, p.TopicPartition, ids(1), false)
	if !errors.Is(refusal, kafka.UnknownTopicOrPartition) {
		t.Errorf("the refusal is %v, want UNKNOWN_TOPIC_OR_PARTITION", refusal)
	}
}

// Kafka resumes a stored assignment as it is (spec/controller.md §7.9). So do we if only an abandoned replica is in sync.
func TestResumeKeepsAnAbandonedReplicaThatAloneIsInSync(t *testing.T) {
	c, p := moving(3)
	p.Assignment = reassignment.Abandon(p.Assignment, ids(4))
	p.Leader, p.ISR = 4, ids(4)
	if got := reassign.Resume(c, p); !got.Equal(p.Assignment) {
		t.Errorf("the reassignment goes on with %+v, want %+v", got, p.Assignment)
	}
}

func TestPhaseBBeginsWhenTheTargetHasReallyCaughtUp(t *testing.T) {
	c, p := moving(3)
	expect := func(want bool, when string, zk statemachine.ZKState) {
		t.Helper()
		if got := reassign.Ready(c, p, p.Assignment, zk); got != want {
			t.Errorf("%s: ready is %t", when, got)
		}
	}
	behind := statemachine.ZKState{Leadership: p.Leadership}
	inSync := behind
	inSync.ISR = ids(1, 2, 3)
	unreadable := statemachine.ZKState{Leadership: inSync.Leadership, Err: statemachine.ErrNoState}

	expect(false, "the ISR names broker 3 before it has a replica", inSync)
	p.SetReplica(3, statemachine.NewReplica)
	expect(false, "broker 3 is copying", behind)
	expect(false, "the state is unreadable", unreadable)
	expect(true, "broker 3 has joined", inSync)
	c.RemoveBroker(3)
	expect(false, "broker 3 has died", inSync)
	p.Assignment = kafka.ReplicaAssignment{Replicas: ids(2, 1)}
	expect(true, "only the order changes", unreadable)
}

func TestPhaseBKeepsALiveLeaderOfTheTarget(t *testing.T) {
	if c, p := moving(2, 3); reassign.KeepsLeader(c, p) {
		t.Error("a leader that is being removed stays")
	}
	c, p := moving(3, 1)
	if !reassign.KeepsLeader(c, p) {
		t.Error("a leader of the target is replaced")
	}
	c.RemoveBroker(1)
	if reassign.KeepsLeader(c, p) {
		t.Error("a dead leader stays")
	}
}

func ids(list ...kafka.BrokerID) []kafka.BrokerID { return list }
