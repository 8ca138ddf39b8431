package zktest_test

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// afterAFailover runs a test on a cluster whose first controller, broker 1, has been killed and has
// returned. The topic "one" has a record.
func afterAFailover(t *testing.T, test func(ctx context.Context, t *testing.T, c *zktest.Cluster, controller kafka.BrokerID)) {
	inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, produceOne(ctx, admin(t, c)))
		check(t, errors.Join(c.Kill(ctx, 1), c.Restart(ctx, 1), c.AwaitISR(ctx, "one", 0, 1, 2, 3)))
		controller, err := c.ActiveController(ctx)
		if err != nil || controller == 1 {
			t.Fatalf("broker %d is the controller; %v", controller, err)
		}
		test(ctx, t, c, controller)
		mustHold(ctx, t, c, "one", 1)
	}, zktest.Topic("one", 1, 3))
}

// sessions returns those of brokers 1 to 3.
func sessions(c *zktest.Cluster) (all [3]int64) {
	for i := range all {
		all[i] = c.ZooKeeper.SessionOf(zkpaths.BrokerPath(kafka.BrokerID(i + 1)))
	}
	return all
}

func TestExpiriesAfterAFailoverHitOnlyTheirTarget(t *testing.T) {
	afterAFailover(t, func(_ context.Context, t *testing.T, c *zktest.Cluster, _ kafka.BrokerID) {
		before, epoch := sessions(c), c.ControllerEpoch()
		c.ExpireBroker(1)
		time.Sleep(10 * time.Second)
		now := sessions(c)
		if now[0] == before[0] || !slices.Equal(now[1:], before[1:]) || c.ControllerEpoch() != epoch {
			t.Errorf("ExpireBroker: the sessions went from %x to %x, the controller epoch from %d to %d", before, now, epoch, c.ControllerEpoch())
		}
		c.ExpireController()
		time.Sleep(10 * time.Second)
		if sessions(c) != now || c.ControllerEpoch() != epoch+1 {
			t.Errorf("ExpireController: the sessions went from %x to %x, the controller epoch from %d to %d", now, sessions(c), epoch, c.ControllerEpoch())
		}
	})
}

func TestHealRestartsOnlyTheBrokersThatNeedIt(t *testing.T) {
	afterAFailover(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster, controller kafka.BrokerID) {
		before, epoch := sessions(c), c.ControllerEpoch()
		check(t, errors.Join(c.FailLogDir(ctx, 1), c.Skew(ctx, controller, time.Second), c.Cut(ctx, 2, 3), c.Pause(ctx, 3)))
		check(t, c.Heal(ctx))
		if now := sessions(c); now[0] == before[0] || !slices.Equal(now[1:], before[1:]) || c.ControllerEpoch() != epoch {
			t.Errorf("the sessions went from %x to %x, the controller epoch from %d to %d", before, now, epoch, c.ControllerEpoch())
		}
	})
}

// A refused reassignment or deletion must not be carried out once the broker is back.
func TestRefusedCallsChangeNoZnode(t *testing.T) {
	afterAFailover(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster, _ kafka.BrokerID) {
		check(t, errors.Join(c.MoveLeader(ctx, "one", 0, 2), c.Kill(ctx, 1)))
		time.Sleep(10 * time.Second)
		before := c.ZooKeeper.Dump("/")
		wantError(t, c.MoveLeader(ctx, "one", 0, 3), "while broker 1 is not in its ISR")
		wantError(t, c.DeleteTopic(ctx, "one"), "would wait for broker 1")
		time.Sleep(10 * time.Second)
		if d := cmp.Diff(before, c.ZooKeeper.Dump("/")); d != "" {
			t.Error(d)
		}
		check(t, c.Restart(ctx, 1))
	})
}

func TestEndingOneFaultLeavesTheOthers(t *testing.T) {
	one, two := new(kafka.BrokerID(1)), new(kafka.BrokerID(2))
	all := []zktest.FaultRequest{ // in the order of Faults
		0: {Broker: 3, Op: "freeze"}, 1: {Broker: 3, Op: "hang"}, 2: {Broker: 3, Op: "pause"},
		3: {Broker: 3, Op: "pause", Follower: one}, 4: {Broker: 3, Op: "pause", Follower: two},
		5: {Broker: 3, Op: "cut", Peer: one}, 6: {Broker: 3, Op: "cut", Peer: two}, 7: {Broker: 3, Op: "skew", DelayMS: 5},
	}
	inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		for _, tc := range []struct {
			end  zktest.FaultRequest
			left []int // indexes into all
		}{
			{zktest.FaultRequest{Op: "thaw"}, []int{1, 2, 3, 4, 5, 6, 7}},
			{zktest.FaultRequest{Op: "unhang"}, []int{0, 2, 3, 4, 5, 6, 7}},
			{zktest.FaultRequest{Op: "resume"}, []int{0, 1, 3, 4, 5, 6, 7}},
			{zktest.FaultRequest{Op: "resume", Follower: one}, []int{0, 1, 2, 4, 5, 6, 7}},
			{zktest.FaultRequest{Op: "mend", Peer: two}, []int{0, 1, 2, 3, 4, 5, 7}},
			{zktest.FaultRequest{Op: "mend"}, []int{0, 1, 2, 3, 4, 7}},
			{zktest.FaultRequest{Op: "clear"}, []int{0, 2}},
		} {
			tc.end.Broker = 3
			for _, r := range append(slices.Clone(all), tc.end) {
				_, err := c.Fault(ctx, r)
				check(t, err)
			}
			var want []zktest.FaultRequest
			for _, i := range tc.left {
				want = append(want, all[i])
			}
			if got, err := c.Faults(ctx); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("after %s: %v\n%s", tc.end.Op, err, cmp.Diff(want, got))
			}
		}
		check(t, c.Heal(ctx))
	})
}
