package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// If ZooKeeper is slow, brokers act on the first requests of a handler while the controller is still writing.
// These tests let leaders change their ISRs at each such moment. No broker or controller fails, so no replica may
// stay behind, except within one stated limit.

// isrOperations adds to the large operations those in which more depends on the ISR.
var isrOperations = append(slices.Clone(largeOperations),
	largeOperation{name: "move of three replicas", old: true, before: moveAll(1, 2, 3), change: moveAll(4, 2)},
	largeOperation{name: "move of a follower", old: true, before: moveAll(1, 2), change: moveAll(1, 3)},
	largeOperation{name: "early cancellation", before: stillCopying, change: requestAll(true)},
	largeOperation{name: "early new target", before: stillCopying, change: requestAll(false, 4)},
	largeOperation{name: "cancellation under a new leader", before: ledByNewReplica, change: requestAll(true)},
	largeOperation{name: "new target under a new leader", before: ledByNewReplica, change: requestAll(false, 4)},
	largeOperation{name: "election, then fewer replicas", before: requestAll(false, 2, 1), change: func(c *chaos) {
		c.ask(events.ElectLeaders{All: true, Reply: func(kafka.ErrorCode, []events.ElectionResult) {}})
		requestAll(false, 2)(c)
	}},
	largeOperation{name: "deletion", old: true, before: moveAll(1, 2, 3), change: func(c *chaos) { c.put(zkpaths.DeleteTopicPath("t"), nil) }},
)

// stillCopying leaves a reassignment to 3 running, with 3 outside the ISR.
func stillCopying(c *chaos) {
	c.w.Lagging[3] = true
	requestAll(false, 3)(c)
}

// isrChange is what the leaders do before one of the controller's operations on ZooKeeper.
type isrChange struct {
	step int
	drop kafka.BrokerID // the follower that they drop; with 0, they add all that have caught up
}

// leavesCopyingReplicas reports whether the operation meets the limit that docs/running.md states for Kafka 2.7 to 3.4.0.
func (op largeOperation) leavesCopyingReplicas(version kafka.ProtocolVersion) bool {
	return strings.HasPrefix(op.name, "early ") && version.AtLeast(kafka.V2_7IV2) && !kafka.V3_4IV0.Less(version)
}

// playWith carries the operation out, and returns the controller's operations on ZooKeeper.
func (op largeOperation) playWith(t *testing.T, version kafka.ProtocolVersion, size int, change isrChange) (steps []Step) {
	c := onBrokerOne(t, 1, controller.Options{Version: version}, size)
	if op.before != nil {
		op.before(c)
		c.stabilize()
	}
	active := c.w.Active()
	active.Store.Before = func(st Step) {
		if len(steps) == change.step {
			c.tell("%d partitions, before %s (step %d):", size, st, change.step)
			c.deliverAll(active)
			if change.drop == 0 {
				clear(c.w.Lagging)
				c.catchUp()
			} else {
				c.dropFromISRs(change.drop)
			}
			c.produce()
		}
		steps = append(steps, st)
	}
	op.change(c)
	c.stabilize()
	active.Store.Before = nil

	clear(c.w.Lagging)
	c.rest()
	c.demand(c.w.Violations(), c.w.Final(), c.w.CheckAtRest(), c.unhealed(), c.falseAlarms())
	want := 0
	if op.leavesCopyingReplicas(version) {
		want = size
	}
	if got := c.strayReplicas(); got != want {
		c.must(fmt.Errorf("%d replicas stay behind, want %d", got, want))
	}
	return steps
}

func TestLeadersChangeISRsAtEveryStep(t *testing.T) {
	// Up to 2.6, leaders write their ISRs themselves. From 2.6 to 3.4, they refuse a StopReplica with their own epoch.
	versions := []kafka.ProtocolVersion{kafka.V2_3IV0, kafka.V2_6IV0, kafka.V3_4IV0, kafka.V3_9IV0}
	if testenv.Full() {
		versions = append(versions, kafka.V2_1IV0, kafka.V2_4IV1, kafka.V2_7IV0, kafka.V2_8IV1)
	}
	for _, version := range versions {
		for _, op := range isrOperations {
			if version.Less(kafka.V2_4IV0) && !op.old {
				continue
			}
			t.Run(op.name+"/"+version.String(), func(t *testing.T) {
				for _, size := range []int{1, largeTopic} {
					steps := op.playWith(t, version, size, isrChange{step: -1})
					for _, step := range stepsToTry(steps, size) {
						for drop := range kafka.BrokerID(simBrokers) {
							op.playWith(t, version, size, isrChange{step, drop})
						}
					}
				}
			})
		}
	}
}

// stepsToTry returns every step of one partition's operation. Of a large one, it returns only the first write of each
// batch of states, or with TEST_FULL each write.
func stepsToTry(steps []Step, size int) (chosen []int) {
	firstState := Step{"set", zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "t"})}
	for n, st := range steps {
		inFullRun := testenv.Full() && st.Op != "get"
		if size == 1 || st == firstState || inFullRun {
			chosen = append(chosen, n)
		}
	}
	return chosen
}

// In a large plan, only the partition whose new leader was quicker than the controller needs one more write, and only
// under the versions whose brokers would refuse its deletion.
func TestOneOfManyLeadersShrinksFirst(t *testing.T) {
	quick := kafka.TopicPartition{Topic: "t", Partition: largeTopic - 1}
	for version, quickEpoch := range map[kafka.ProtocolVersion]int32{kafka.V2_4IV1: 2, kafka.V2_6IV0: 3} {
		t.Run(version.String(), func(t *testing.T) {
			c := onBrokerOne(t, 1, controller.Options{Version: version}, largeTopic)
			active, shrunk := c.w.Active(), false
			active.Store.Before = func(Step) {
				if !shrunk && c.leader(quick) == 2 {
					c.deliverAll(active)
					shrunk = c.w.ChangeISR(c.w.Brokers[2], quick, []kafka.BrokerID{2})
				}
			}
			moveAll(2)(c)
			c.rest()
			c.demand(c.w.Violations(), c.w.Final(), c.w.CheckAtRest())
			if !shrunk || c.strayReplicas() > 0 {
				t.Fatalf("the leader has shrunk its ISR: %t; %d replicas stay behind", shrunk, c.strayReplicas())
			}
			for tp := range c.w.assignments() {
				want := int32(3) // the start of the move, the election, and the old leader's removal from the ISR
				if tp == quick {
					want = quickEpoch
				}
				if l, _ := c.w.Leadership(tp); l.LeaderEpoch != want {
					t.Errorf("%s has the leader epoch %d, want %d", tp, l.LeaderEpoch, want)
				}
			}
		})
	}
}
