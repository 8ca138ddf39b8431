package nodes

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func takingOverQuietly(o *controllernode.ControllerOptions) {
	o.Rules.TakeOver = true
	o.Rules.TakeOverWait = time.Minute
}

// withSilentHolder gives the role to broker 1, whose controller does only what the test does for it.
func withSilentHolder(t *testing.T, test func(runRig)) {
	t.Parallel()
	withRunRig(t, func(r runRig) {
		r.ctx = r.Context() // the tests last minutes
		r.startBroker(1, "3.9", nil)
		r.write(zkpaths.Create, zkpaths.ControllerEpoch, "5")
		r.write(zkpaths.Create, zkpaths.Controller, string(holderNode(1)))
		test(r)
	})
}

func holderNode(id kafka.BrokerID) []byte {
	return zkpaths.EncodeController(zkpaths.ControllerNode{Broker: id, KRaftEpoch: zkpaths.NoKRaftEpoch})
}

func (r runRig) notifications() []string {
	return must(adminzk.Children(r.ctx, r.zk, zkpaths.ISRNotifications))
}

// handleNotifications deletes them all, as Kafka's controller does, and then lets time pass.
func (r runRig) handleNotifications(then time.Duration) {
	for _, name := range r.notifications() {
		must(r.zk.Write(r.ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.ISRNotificationPath(name), Version: zkpaths.AnyVersion}}))
	}
	time.Sleep(then)
}

// idle handles notifications at once for some time, or until broker 1 loses the role.
func (r runRig) idle(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end) && r.holder() == 1; {
		r.handleNotifications(7 * time.Millisecond)
	}
}

func (r runRig) requireHolder(id kafka.BrokerID, when string) {
	r.Helper()
	if got := r.holder(); got != id {
		r.Fatalf("%s, the controller is %d, want %d; the log: %q", when, got, id, r.lines())
	}
}

func (r runRig) replaceHolder(data []byte) {
	must(r.zk.Transact(r.ctx, []zkpaths.Write{{Op: zkpaths.Set, Path: zkpaths.ControllerEpoch, Data: []byte("7"), Version: zkpaths.AnyVersion},
		{Op: zkpaths.Delete, Path: zkpaths.Controller, Version: zkpaths.AnyVersion}, {Op: zkpaths.Create, Path: zkpaths.Controller, Data: data}}))
}

func TestTakeOverIsNotDelayedByAStuckDeletionOrByLeaders(t *testing.T) {
	t.Parallel()
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "2.6", nil, asCandidate)
		r.untilHolder(1)
		r.write(zkpaths.Create, zkpaths.TopicPath("stuck"), `{"version":1,"partitions":{"0":[1,2]}}`)
		r.write(zkpaths.Create, zkpaths.TopicPath("t"), `{"version":1,"partitions":{"0":[1]}}`)
		time.Sleep(time.Second)
		r.write(zkpaths.Create, zkpaths.DeleteTopicPath("stuck"), "")
		time.Sleep(time.Second)
		r.startController(900, takingOverQuietly)
		for range 20 {
			r.write(zkpaths.CreateSequential, zkpaths.ISRNotificationPrefix, string(zkpaths.EncodeISRNotification([]kafka.TopicPartition{{Topic: "t"}})))
			time.Sleep(5 * time.Millisecond)
		}
		r.requireHolder(900, "after 100 ms")
		if r.node(zkpaths.TopicPath("stuck")).Data == nil {
			t.Error("the deletion was not stuck")
		}
	})
}

// The controller has a backlog of long events. Between them it may delete the notifications once, as it does in a
// failover and for a leader's notification.
func TestTakeOverWaitsForTheBacklog(t *testing.T) {
	for seed := range sampling.Seeds(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			withSilentHolder(t, func(r runRig) {
				random := rand.New(rand.NewPCG(seed, 0))
				r.startController(900, takingOverQuietly)
				for range 1 + random.IntN(5) {
					if random.IntN(3) > 0 {
						r.handleNotifications(0)
					}
					time.Sleep(time.Duration(400+random.IntN(3000)) * time.Millisecond)
					r.requireHolder(1, "during the backlog")
				}
				r.idle(time.Second)
				r.requireHolder(900, "a second after the backlog")
				r.loggedOnce("not taking over yet", "busy")
				if len(r.lines("no quiet moment")) > 0 {
					r.Errorf("the log: %q", r.lines())
				}
			})
		})
	}
}

// Each deletion is queued just behind a probe.
func TestTakeOverWaitsWhileDeletionsBegin(t *testing.T) {
	withSilentHolder(t, func(r runRig) {
		r.startController(900, takingOverQuietly)
		for i := range 20 {
			r.write(zkpaths.Create, zkpaths.DeleteTopicPath("t"+strconv.Itoa(i)), "")
			r.idle(7 * time.Millisecond)
		}
		r.requireHolder(1, "while deletions begin")
		r.idle(time.Second)
		r.requireHolder(900, "a second later")
		r.loggedOnce("not taking over yet", "topics to delete")
	})
}

func TestTakeOverReplacesAControllerThatHangs(t *testing.T) {
	withSilentHolder(t, func(r runRig) {
		c := r.startController(900, takingOverQuietly)
		time.Sleep(59 * time.Second)
		r.requireHolder(1, "before the limit")
		if probes := r.notifications(); len(probes) != 1 {
			r.Errorf("want one probe: %v", probes)
		}
		time.Sleep(2 * time.Second)
		r.requireHolder(900, "after the limit")
		r.untilReady(c, 1)
		r.loggedOnce("no quiet moment in 1m0s", "restart broker 1")
		if probes := r.notifications(); len(probes) != 0 {
			r.Errorf("left behind: %v", probes)
		}
	})
}

// A zkcontroller that has crashed handles no probe, and the cluster has no controller meanwhile.
func TestTakeOverDoesNotWaitForADedicatedController(t *testing.T) {
	withSilentHolder(t, func(r runRig) {
		r.replaceHolder(holderNode(900))
		r.startController(901, takingOverQuietly, registering)
		r.requireHolder(901, "at once")
		r.startController(902, takingOverQuietly)
		r.requireHolder(902, "at once")
	})
}

func TestWaitingTakeOverSparesKRaft(t *testing.T) {
	withSilentHolder(t, func(r runRig) {
		r.startController(900, takingOverQuietly)
		time.Sleep(time.Second)
		r.replaceHolder(kraftHolder)
		time.Sleep(2 * time.Minute)
		r.requireHolder(3000, "after the limit")
	})
}

func TestTakeOverStopsWaitingWhenTheRoleIsFree(t *testing.T) {
	withSilentHolder(t, func(r runRig) {
		r.startController(900, takingOverQuietly)
		time.Sleep(time.Second)
		must(r.zk.Write(r.ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.Controller, Version: zkpaths.AnyVersion}}))
		time.Sleep(time.Millisecond)
		r.requireHolder(900, "at once")
	})
}

// Whenever a broker wins the free role during our election, it is left to its failover.
func TestTakeOverWaitsForABrokerThatWinsTheRace(t *testing.T) {
	withSilentHolder(t, func(r runRig) {
		for at := 1; at <= 5; at++ {
			r.replaceHolder(holderNode(800))
			store := &interruptedStore{r.zk, at, func() { r.replaceHolder(holderNode(1)) }}
			o := controllernode.ControllerOptions{Rules: controllernode.Defaults(900, kafka.V3_9IV0)}
			takingOverQuietly(&o)
			o.Rules.Now = time.Now
			c := controller.New(o.Rules, store, noChannels{}, noTimers{}, controller.NewQueue(nil), r.log)
			c.Handle(context.Background(), events.Startup{})
			r.requireHolder(1, fmt.Sprint("when the broker came before call ", at))
		}
	})
}
