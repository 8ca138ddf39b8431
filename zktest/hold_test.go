package zktest_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// beyondLagTime is long enough for a fixture's ISRs to shrink, and for any replica that fetches to catch up.
const beyondLagTime = 20 * time.Second

// withHolds runs a test in a fixture of five brokers, in which one-0 has the replicas 1, 2 and 3.
func withHolds(t *testing.T, test func(context.Context, *testing.T, *zktest.Cluster), options ...zktest.Option) {
	inBubble(t, 10*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		for range 2 {
			_, err := c.AddBroker(ctx, "")
			check(t, err)
		}
		test(ctx, t, c)
	}, append(options, zktest.Fixture(), zktest.Topic("one", 1, 3))...)
}

// wantHeld fails unless a broker has a replica, and stays out of the ISR.
func wantHeld(t *testing.T, c *zktest.Cluster, topic string, partition int32, id kafka.BrokerID) {
	t.Helper()
	time.Sleep(beyondLagTime)
	replicas, err := c.Replicas(topic, partition)
	check(t, err)
	if p, _ := c.Partition(topic, partition); slices.Contains(p.ISR, id) || !slices.Contains(replicas, id) {
		t.Fatalf("broker %d is not held: %s-%d has the replicas %v and the ISR %v", id, topic, partition, replicas, p.ISR)
	}
}

// wantUnheld fails unless one-0 gets these replicas without AwaitReassignment, which would end a hold.
func wantUnheld(t *testing.T, c *zktest.Cluster, want ...kafka.BrokerID) {
	t.Helper()
	time.Sleep(beyondLagTime)
	wantReplicas(t, c, "one", 0, want...)
}

func TestHoldWhileTransactionsCommit(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"2.3", "3.9"} {
		t.Run(release, func(t *testing.T) {
			inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				service := transactional(t, c, "service")
				commit := func(value string) {
					begin(ctx, t, service, value)
					check(t, service.EndTransaction(ctx, kgo.TryCommit))
				}
				replicas, err := c.Replicas("t", 0)
				check(t, err)
				spare := kafka.Without([]kafka.BrokerID{1, 2, 3, 4}, replicas)[0]
				target := append([]kafka.BrokerID{spare}, replicas[1:]...)
				commit("before")
				check(t, c.ReassignAndHold(ctx, "t", 0, target...))
				commit("held")
				wantHeld(t, c, "t", 0, spare)
				topics, err := kadm.NewClient(admin(t, c)).ListTopicsWithInternal(ctx)
				check(t, err)
				topics.EachPartition(func(p kadm.PartitionDetail) {
					// An ISR that has shrunk and grown again has a later epoch.
					state, _ := c.Partition(p.Topic, p.Partition)
					if held := p.Topic == "t" && p.Partition == 0; len(state.ISR) != 3 || !held && state.ZKVersion != 0 {
						t.Errorf("%s-%d has changed to %+v", p.Topic, p.Partition, state)
					}
				})

				check(t, c.Kill(ctx, replicas[0]))
				commit("killed")
				wantHeld(t, c, "t", 0, spare)
				check(t, c.AwaitReassignment(ctx, "t", 0))
				wantReplicas(t, c, "t", 0, target...)
				check(t, c.MoveLeader(ctx, "t", 0, spare)) // so that the new replica is read
				mustRead(ctx, t, c, "before", "held", "killed")
			}, zktest.Fixture(), zktest.Release(release), zktest.Brokers(4), zktest.Topic("t", 3, 3))
		})
	}
}

func TestHoldNeedsNewReplica(t *testing.T) {
	t.Parallel()
	withHolds(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		before, err := c.Replicas("one", 0)
		check(t, err)
		for _, target := range [][]kafka.BrokerID{before, {3, 2, 1}, {1}} {
			wantError(t, c.ReassignAndHold(ctx, "one", 0, target...), "start one more broker")
		}
		wantError(t, c.ReassignAndHold(ctx, "one", 0), "the replica list is empty")
		wantError(t, c.ReassignAndHold(ctx, "one", 0, 7), "broker 7 does not exist")
		wantError(t, c.ReassignAndHold(ctx, "one", 1, 4), "partition one-1 does not exist")
		wantUnheld(t, c, before...)
	})
}

func TestRefusedPlanLeavesNoHold(t *testing.T) {
	t.Parallel()
	withHolds(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.ReassignAndHold(ctx, "one", 0, 4, 1))
		wantError(t, c.ReassignAndHold(ctx, "one", 0, 4, 5), "already being reassigned")
		wantHeld(t, c, "one", 0, 4) // the first hold stays
		expired, cancel := context.WithTimeout(ctx, 0)
		defer cancel()
		wantError(t, c.AwaitISR(expired, "one", 0, 4), "; a hold keeps broker 4 out of the ISR until you wait for the reassignment")
		check(t, c.AwaitReassignment(ctx, "one", 0))

		for id := range kafka.BrokerID(5) {
			check(t, c.Kill(ctx, id+1))
		}
		wantError(t, c.ReassignAndHold(ctx, "one", 0, 5), "all brokers are down")
		for id := range kafka.BrokerID(5) {
			check(t, c.Start(ctx, id+1))
		}
		check(t, c.Reassign(ctx, "one", 0, 5))
		wantUnheld(t, c, 5)
	}, zktest.Release("2.3"))
}

func TestHoldAndPauseAreIndependent(t *testing.T) {
	t.Parallel()
	for name, partitions := range map[string][]string{"broker": nil, "partition": {"one-0"}} {
		t.Run(name, func(t *testing.T) {
			withHolds(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				fault := func(op string) {
					_, err := c.Fault(ctx, zktest.FaultRequest{Broker: 4, Op: op, Partitions: partitions})
					check(t, err)
				}
				fault("pause")
				check(t, c.ReassignAndHold(ctx, "one", 0, 4, 1))
				fault("resume")
				wantHeld(t, c, "one", 0, 4)
				if faults, err := c.Faults(ctx); err != nil || len(faults) > 0 {
					t.Errorf("the faults are %v, with the error %v", faults, err)
				}

				fault("pause")
				wantError(t, awaitReassignmentBriefly(ctx, c, "one", 0), "broker 4 has the fault pause")
				wantHeld(t, c, "one", 0, 4)
				fault("resume")
				wantUnheld(t, c, 4, 1)
			})
		})
	}
}

func TestHoldsAtOnce(t *testing.T) {
	t.Parallel()
	const partitions = 20
	withHolds(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		var calls errgroup.Group
		for p := range int32(partitions) {
			calls.Go(func() error { return c.ReassignAndHold(ctx, "many", p, 4, 5) })
		}
		check(t, calls.Wait())
		for p := range int32(partitions) {
			wantHeld(t, c, "many", p, 4+kafka.BrokerID(p%2))
			check(t, c.AwaitReassignment(ctx, "many", p))
			wantReplicas(t, c, "many", p, 4, 5)
		}
	}, zktest.Topic("many", partitions, 1))
}

func TestHoldOutlastsRestarts(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]zktest.Option{"2.3": {zktest.Release("2.3")}, "3.9": nil, "no records": {zktest.WithoutRecords()}} {
		t.Run(name, func(t *testing.T) {
			withHolds(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				check(t, c.Kill(ctx, 4))
				check(t, c.ReassignAndHold(ctx, "one", 0, 4, 1))
				check(t, c.ReassignAndHold(ctx, "one", 0, 4, 1))
				for _, restart := range []func(context.Context, kafka.BrokerID) error{c.Start, c.Bounce, c.Restart} {
					began := time.Now()
					check(t, restart(ctx, 4))
					if took := time.Since(began); took >= 5*time.Second { // in virtual time
						t.Errorf("the call has waited %v for the held replica", took)
					}
					wantHeld(t, c, "one", 0, 4)
				}
				c.ExpireController()
				wantHeld(t, c, "one", 0, 4)

				check(t, c.Kill(ctx, 4))
				wantError(t, awaitReassignmentBriefly(ctx, c, "one", 0), "broker 4 has the fault kill")
				check(t, c.Start(ctx, 4))
				wantUnheld(t, c, 4, 1)
			}, options...)
		})
	}
}

func TestHoldEndsWithItsPlan(t *testing.T) {
	t.Parallel()
	withHolds(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.ReassignAndHold(ctx, "one", 0, 4, 1))
		check(t, c.ReassignAndHold(ctx, "one", 0, 5, 4, 1))
		wantHeld(t, c, "one", 0, 4)
		wantHeld(t, c, "one", 0, 5)
		wantError(t, c.MoveLeader(ctx, "one", 0, 4), "while its reassignment is held")
		check(t, c.Reassign(ctx, "one", 0, 4, 1))
		check(t, c.AwaitISR(ctx, "one", 0, 4, 1))
		wantUnheld(t, c, 4, 1)

		alter := func(target []int32) {
			answer, err := kadm.NewClient(admin(t, c)).AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{"one": {0: target}})
			check(t, err)
			check(t, answer.Error())
		}
		check(t, c.ReassignAndHold(ctx, "one", 0, 5, 1))
		alter(nil)
		time.Sleep(time.Second)
		alter([]int32{5, 1})
		wantUnheld(t, c, 5, 1)
	})
}

func TestDeletionEndsHold(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"2.3", "3.9"} {
		t.Run(release, func(t *testing.T) {
			withHolds(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				for _, topic := range []string{"one", "two", "kept"} {
					check(t, c.ReassignAndHold(ctx, topic, 0, 4, 1))
				}
				check(t, c.DeleteTopic(ctx, "one"))
				_, err := kadm.NewClient(admin(t, c)).DeleteTopic(ctx, "two")
				check(t, err)
				for _, topic := range []string{"one", "two"} {
					check(t, c.CreateTopic(ctx, topic, 1, 5))
					check(t, admin(t, c).ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr())
					wantHeld(t, c, "kept", 0, 4)
					check(t, c.AwaitISR(ctx, topic, 0, 1, 2, 3, 4, 5))
				}
			}, zktest.Release(release), zktest.Topic("two", 1, 1), zktest.Topic("kept", 1, 1))
		})
	}
}

func TestRefusedDeletionKeepsHold(t *testing.T) {
	t.Parallel()
	withHolds(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.ReassignAndHold(ctx, "one", 0, 4, 1))
		wantError(t, c.DeleteTopic(ctx, "one"), "TOPIC_DELETION_DISABLED")
		wantHeld(t, c, "one", 0, 4)
	}, zktest.Set("delete.topic.enable", "false"))
}

func TestHealEndsHold(t *testing.T) {
	t.Parallel()
	withHolds(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.ReassignAndHold(ctx, "one", 0, 4, 5))
		check(t, c.Heal(ctx))
		wantUnheld(t, c, 4, 5)
		got := slicesx.Filter(c.Timeline(), func(line string) bool { return strings.Contains(line, " held") })
		if len(got) != 2 || !strings.HasSuffix(got[0], "one-0 is held: it is not copied to brokers 4 and 5") || !strings.HasSuffix(got[1], "one-0 is no longer held") {
			t.Errorf("the timeline has %q", got)
		}
	})
}

func TestResetEndsHold(t *testing.T) {
	t.Parallel()
	inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.ReassignAndHold(ctx, "one", 0, 1, 2, 3))
		check(t, c.Reset(ctx))
		check(t, c.Reassign(ctx, "one", 0, 1, 2, 3))
		wantUnheld(t, c, 1, 2, 3)
		if timeline := strings.Join(c.Timeline(), "\n"); strings.Contains(timeline, "held") {
			t.Errorf("the timeline has the earlier test's hold:\n%s", timeline)
		}

		check(t, c.Reset(ctx))
		check(t, c.ReassignAndHold(ctx, "one", 0, 1, 2, 3)) // the cluster is closed with it
		wantHeld(t, c, "one", 0, 1)
	}, zktest.Fixture(), zktest.Topic("one", 1, 1))
}
