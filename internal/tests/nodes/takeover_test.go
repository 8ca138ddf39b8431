package nodes

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var kraftHolder = zkpaths.EncodeController(zkpaths.ControllerNode{Broker: 3000, KRaftEpoch: 4})

func TestTakeOverWinsOnceInOneElection(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "3.9", nil, asCandidate)
		r.untilHolder(1)
		r.untilReady(r.startController(900, takingOver), 1)
		second := r.startController(901, takingOver)
		time.Sleep(time.Minute)
		if id, epoch := r.holder(), string(r.node(zkpaths.ControllerEpoch).Data); id != 901 || epoch != "3" {
			t.Errorf("controller %d in epoch %s, want 901 in 3", id, epoch)
		}
		r.untilReady(second, 1)
	})
}

func TestTakeOverSparesKRaft(t *testing.T) {
	for name, holder := range map[string]string{"KRaft": string(kraftHolder), "unreadable": "{"} {
		t.Run(name, func(t *testing.T) {
			withRunRig(t, func(r runRig) {
				r.write(zkpaths.Create, zkpaths.Controller, holder)
				r.startController(900, takingOver)
				time.Sleep(time.Minute)
				if got := string(r.node(zkpaths.Controller).Data); got != holder {
					t.Errorf("/controller is %s", got)
				}
				r.loggedOnce("not taking over")
			})
		})
	}
}

// interruptedStore calls interrupt before the call with the number at.
type interruptedStore struct {
	controller.Store
	at        int
	interrupt func()
}

func (s *interruptedStore) count() {
	if s.at--; s.at == 0 {
		s.interrupt()
	}
}

func (s *interruptedStore) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	s.count()
	return s.Store.Read(ctx, reads)
}

func (s *interruptedStore) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.count()
	return s.Store.Transact(ctx, writes)
}

// Whenever a KRaft controller claims the role during a takeover, it keeps it.
func TestTakeOverLosesARaceWithKRaft(t *testing.T) {
	for at := 1; at <= 8; at++ {
		withRunRig(t, func(r runRig) {
			r.write(zkpaths.Create, zkpaths.ControllerEpoch, "5")
			r.write(zkpaths.Create, zkpaths.Controller, string(zkpaths.EncodeController(zkpaths.ControllerNode{Broker: 1, KRaftEpoch: -1})))
			store := &interruptedStore{r.zk, at, func() {
				must(r.zk.Transact(r.ctx, []zkpaths.Write{{Op: zkpaths.Set, Path: zkpaths.ControllerEpoch, Data: []byte("7"), Version: zkpaths.AnyVersion},
					{Op: zkpaths.Delete, Path: zkpaths.Controller, Version: zkpaths.AnyVersion}, {Op: zkpaths.Create, Path: zkpaths.Controller, Data: kraftHolder}}))
			}}
			rules, queue := controllernode.Defaults(900, kafka.V3_9IV0), controller.NewQueue(nil)
			rules.TakeOver, rules.Now = true, time.Now
			c := controller.New(rules, store, noChannels{}, noTimers{}, queue, r.log)
			c.Handle(r.ctx, events.Startup{})
			c.Handle(r.ctx, events.Reelect{})
			if r.holder() != 3000 || c.Active() {
				t.Errorf("KRaft came before call %d: the controller is %d, ours is active: %t", at, r.holder(), c.Active())
			}
		})
	}
}

type noChannels struct{ controller.Channels }

func (noChannels) Clear() {}

// Under a KRaft controller, a standby deletes old notifications as every broker does, and writes nothing else.
func TestStandbyLeavesAMigrationAlone(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.ctx = r.Context() // the test lasts a quarter of an hour
		r.write(zkpaths.Create, zkpaths.ControllerEpoch, "5")
		r.write(zkpaths.Create, zkpaths.Controller, string(kraftHolder))
		r.write(zkpaths.Create, zkpaths.Migration, string(zkpaths.EncodeMigration(zkpaths.MigrationState{KRaftController: 3000, KRaftEpoch: 4, MetadataOffset: 9})))
		r.write(zkpaths.Create, zkpaths.TopicPath("t"), `{"version":1,"partitions":{"0":[1]}}`)
		c := r.startController(900)
		r.check(adminzk.Announce(r.ctx, r.zk, "topics/t"))
		time.Sleep(16 * time.Minute)
		before := must(zkmeta.Read(r.ctx, r.zk))
		r.check(adminzk.Announce(r.ctx, r.zk, "topics/t"))
		synctest.Wait()
		if left := must(adminzk.Children(r.ctx, r.zk, zkpaths.ConfigChanges)); !slices.Equal(left, []string{"config_change_0000000001"}) {
			t.Errorf("want only the new notification: %v", left)
		}

		for _, req := range []kmsg.Request{
			&kmsg.InitProducerIDRequest{},
			&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t",
				Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("1")}}}}},
			&kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
				Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("u")}},
				Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1}}}}},
		} {
			_, _ = r.send(c, req) // only the effect matters
		}
		for _, path := range []string{zkpaths.ProducerIDBlock, zkpaths.TopicConfigPath("t"), "/config/users/u"} {
			if data := r.node(path).Data; len(data) > 0 {
				t.Errorf("%s was written behind KRaft's back: %s", path, data)
			}
		}
		// KRaft's writes check the versions of these two.
		if after := must(zkmeta.Read(r.ctx, r.zk)); after.Migration.Stat != before.Migration.Stat || after.ControllerEpoch.Stat != before.ControllerEpoch.Stat {
			t.Error("/migration or /controller_epoch was written")
		}
	})
}

func TestRegistrationGivesOldBrokersAControlledShutdown(t *testing.T) {
	// The brokers of --profile need no registration.
	for _, row := range [][2]bool{{false, false}, {true, false}, {false, true}} {
		register, profile := row[0], row[1]
		t.Run(fmt.Sprintf("register=%t,profile=%t", register, profile), func(t *testing.T) {
			withRunRig(t, func(r runRig) {
				stop := r.startBroker(1, "2.8", nil, func(o *brokernode.BrokersOptions) {
					o.Brokers[0].Broker.ControlledShutdown.Disabled, o.Brokers[0].Broker.LaterRequests = false, profile
				})
				c := r.startController(900, func(o *controllernode.ControllerOptions) { o.Rules.Register = register })
				r.untilReady(c, 1)
				stop()
				synctest.Wait()
				asked, warned := c.vitals().Events().Events["ControlledShutdown"].Count > 0, len(r.lines("give --register")) > 0
				if works := register || profile; asked != works || warned == works {
					t.Errorf("the broker asked for a controlled shutdown: %t; the controller warned: %t; the log: %q", asked, warned, r.lines())
				}
			})
		})
	}
}

func TestRegisteredControllerIsNoBroker(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "2.8", nil)
		c := r.startController(900, registering)
		r.untilReady(c, 1)
		brokers, _, _ := adminzk.Brokers(r.ctx, r.zk)
		if surveyed := must(zkmeta.Read(r.ctx, r.zk)).Brokers; len(brokers) != 1 || len(surveyed) != 1 {
			t.Errorf("the tools see %v and %v", brokers, surveyed)
		}
		// Kafka's tools take it for one, when they create a topic and when they add a partition.
		r.write(zkpaths.Create, zkpaths.TopicPath("t"), `{"version":1,"partitions":{"0":[900]}}`)
		synctest.Wait()
		r.write(zkpaths.Set, zkpaths.TopicPath("t"), `{"version":1,"partitions":{"0":[1],"1":[900]}}`)
		synctest.Wait()
		for _, p := range must(zkpaths.DecodeTopic("t", r.node(zkpaths.TopicPath("t")).Data)).Partitions {
			if !slices.Equal(p.Replicas, []kafka.BrokerID{1}) || r.node(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "t", Partition: p.Partition})).Data == nil {
				t.Errorf("partition %d is on %v, or has no leader", p.Partition, p.Replicas)
			}
		}
	})
}

func TestRegistrationEndsWithTheTerm(t *testing.T) {
	withRunRig(t, func(r runRig) {
		registered := func(want ...string) {
			t.Helper()
			synctest.Wait()
			if got := must(adminzk.Children(r.ctx, r.zk, zkpaths.BrokerIDs)); !slices.Equal(got, want) {
				t.Errorf("registered: %v, want %v", got, want)
			}
		}
		// An earlier process of this controller has crashed, and its session has not ended yet.
		r.write(zkpaths.Create, zkpaths.Controller, string(zkpaths.EncodeController(zkpaths.ControllerNode{Broker: 900, KRaftEpoch: -1})))
		r.write(zkpaths.Create, zkpaths.BrokerPath(900), string(registration.ControllerRegistration(zkpaths.Registration{})))
		first := r.startController(900, registering, takingOver)
		r.untilReady(first, 0)
		r.startController(902, registering).stop()
		registered("900")
		second := r.startController(901, registering, takingOver)
		registered("901")
		first.stop()
		// Also before the session ends, so that a successor never sees it.
		second.Node.Queue().Put(events.Shutdown{})
		registered()
	})
}

type noTimers struct{}

func (noTimers) After(time.Duration, events.Event) func() { return func() {} }
