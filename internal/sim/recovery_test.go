package sim

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// soleController is the only candidate of these tests, so that the process that has
// recovered once is the one that has to recover again.
const soleController kafka.BrokerID = 100

var moved = kafka.TopicPartition{Topic: "t"}

// soleCluster returns a settled cluster in which brokers 1 and 2 have the topic t.
func soleCluster(t *testing.T, v kafka.ProtocolVersion) *chaos {
	c := newChaos(t, 1, controller.Options{Version: v})
	for id := kafka.BrokerID(1); id <= simBrokers; id++ {
		c.must(c.w.Start(id, nil))
	}
	c.writeTopic("t", []kafka.BrokerID{1, 2})
	c.w.Candidate(soleController).Put(events.Startup{})
	c.stabilize()
	return c
}

func (c *chaos) stabilize() { c.must(c.w.Stabilize()) }

func (c *chaos) inject(f Fault) { c.w.Candidates[soleController].Store.Inject(f) }

func (c *chaos) demand(bad ...[]string) {
	c.t.Helper()
	if all := slices.Concat(bad...); len(all) > 0 {
		c.must(errors.New(strings.Join(all, "\n")))
	}
}

// moveAway asks to move t-0 to the two brokers that do not have it, and returns the two that do.
func (c *chaos) moveAway() []kafka.BrokerID {
	from := c.w.assignments()[moved].Replicas
	c.writeMove(moved, kafka.Without(ids(c.w.Brokers), from)...)
	return from
}

// loseISR leaves t-0 with one live replica, which is not in sync, and returns the dead one.
func (c *chaos) loseISR() kafka.BrokerID {
	replicas := c.w.assignments()[moved].Replicas
	for _, id := range replicas {
		c.w.Kill(id)
		c.stabilize()
	}
	c.must(c.w.Start(replicas[0], nil))
	c.stabilize()
	return replicas[1]
}

// recoverableFaults are what a controller has to recover from by itself.
var recoverableFaults = map[string]func(*chaos){
	"deposed": func(c *chaos) { c.depose(); c.moveAway() },
	"fenced":  func(c *chaos) { c.writeEpoch(); c.moveAway() },
	"fenced, then standing by": func(c *chaos) {
		c.writeEpoch()
		c.moveAway()
		c.stabilize()
		c.depose()
		c.put(zkpaths.Controller, zkpaths.EncodeController(zkpaths.ControllerNode{Version: 1, Broker: 1}))
		c.rest()
		c.demand(leftovers(c.w))
		c.depose()
	},
	"epoch deleted": func(c *chaos) {
		c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: zkpaths.ControllerEpoch})
		c.moveAway()
	},
	"session expired": func(c *chaos) {
		c.inject(Fault{Op: "set", Skip: 1, Effect: Expire})
		c.moveAway()
		c.must(c.w.Settle())
		c.w.Candidates[soleController].Queue.ClearAndPut(events.Expire{})
		c.must(c.w.Settle())
		c.demand(leftovers(c.w))
		c.must(c.w.Renew(soleController, 0))
	},
	"failover refused": func(c *chaos) {
		c.inject(Fault{Op: "children", Path: zkpaths.BrokerTopics, Times: 2, Code: zkpaths.NoAuth})
		c.depose()
	},
	"answer to the election lost": func(c *chaos) {
		c.inject(Fault{Op: "create", Path: zkpaths.Controller, Effect: LoseAnswer})
		c.depose()
	},
	"answer to an ISR change lost": func(c *chaos) {
		c.moveAway()
		c.must(c.w.Settle())
		c.inject(Fault{Op: "set", Path: zkpaths.PartitionStatePath(moved), Effect: LoseAnswer})
	},
	"read refused": func(c *chaos) {
		c.inject(Fault{Op: "get", Path: zkpaths.ReassignPartitions, Times: 2, Code: zkpaths.NoAuth})
		c.moveAway()
	},
	"end of a move refused": func(c *chaos) {
		c.inject(Fault{Op: "set", Path: zkpaths.TopicPath("t"), Skip: 1, Times: 2, Code: zkpaths.NoAuth})
		c.moveAway()
	},
	"deletion refused": func(c *chaos) {
		c.writeTopic("gone", []kafka.BrokerID{1, 3})
		c.stabilize()
		c.inject(Fault{Op: "delete", Path: zkpaths.TopicPath("gone"), Times: 2, Code: zkpaths.NoAuth})
		c.put(zkpaths.DeleteTopicPath("gone"), nil)
	},
	"silent broker": func(c *chaos) {
		l, _ := c.w.Leadership(moved)
		c.w.Mute[kafka.Without(c.moveAway(), []kafka.BrokerID{l.Leader})[0]] = true
		c.rest()
		if c.w.exists(zkpaths.ReassignPartitions) {
			c.must(errors.New("the move waits for a broker that does not answer"))
		}
		clear(c.w.Mute)
	},
	"controlled shutdown": func(c *chaos) {
		id := c.w.assignments()[moved].Replicas[0]
		c.shutdown(id)
		c.stabilize()
		c.must(c.w.Bounce(id))
	},
	"ban on unclean elections lifted": func(c *chaos) {
		c.setUnclean("topics/t", "false")
		c.setUnclean(allBrokers, "true")
		dead := c.loseISR()
		c.setUnclean("topics/t", "")
		c.stabilize()
		c.demand(c.w.CheckAtRest())
		c.must(c.w.Start(dead, nil))
	},
}

// TestRecoveriesTwice plays each recovery twice in a row, and after each other one.
func TestRecoveriesTwice(t *testing.T) {
	names := slices.Sorted(maps.Keys(recoverableFaults))
	for _, first := range names {
		t.Run(first, func(t *testing.T) {
			for _, v := range versions[:2] {
				for _, second := range names {
					c := soleCluster(t, v)
					for _, name := range []string{first, second} {
						c.tell("fault: %s", name)
						recoverableFaults[name](c)
						c.rest()
						c.demand(c.w.Violations(), c.w.Final(), c.w.CheckAtRest())
					}
				}
			}
		})
	}
}

// atEveryStep plays what begin sets off once for each operation of the controller,
// with act ahead of that operation.
func atEveryStep(t *testing.T, begin, act func(*chaos)) {
	for n := 0; ; n++ {
		c, reached := soleCluster(t, kafka.V3_9IV0), false
		begin(c)
		c.beforeStep(c.w.Candidates[soleController], n, func() { reached = true; act(c) })
		c.rest()
		if !reached {
			if n == 0 {
				t.Fatal("the controller did nothing")
			}
			return
		}
		c.demand(c.w.Violations(), c.w.CheckAtRest(), leftovers(c.w))
	}
}

// A controller that leaves does not delete the /controller of its successor.
func TestHandBackRacesAnElection(t *testing.T) {
	atEveryStep(t, func(c *chaos) { c.ask(events.Shutdown{}) }, func(c *chaos) {
		c.depose()
		c.w.Candidate(1).Put(events.Startup{})
		c.w.Candidate(1).Step()
	})
}

func TestUncleanElectionAllowedDuringFailover(t *testing.T) {
	for _, entity := range []string{"topics/t", allBrokers} {
		atEveryStep(t, func(c *chaos) { c.loseISR(); c.depose() }, func(c *chaos) { c.setUnclean(entity, "true") })
	}
}

// Whenever another client writes /controller_epoch, the cluster ends up with a controller.
func TestEpochWrittenAtEveryStep(t *testing.T) {
	for _, name := range []string{"deposed", "fenced", "answer to the election lost"} {
		t.Run(name, func(t *testing.T) {
			atEveryStep(t, recoverableFaults[name], func(c *chaos) { c.put(zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(50)) })
		})
	}
}

// A move that goes on while its topic is being deleted creates no deleted replica again.
func TestMoveOfATopicBeingDeleted(t *testing.T) {
	c := soleCluster(t, kafka.V3_9IV0)
	c.w.Kill(4)
	c.moveAway()
	c.stabilize()
	c.put(zkpaths.DeleteTopicPath("t"), nil)
	c.stabilize()
	c.must(c.w.Start(4, nil))
	c.rest()
	c.demand(c.w.Violations(), c.w.Final(), c.w.CheckAtRest())
}

// A deletion that has begun does not wait for a move, which can no longer end.
func TestBegunDeletionDoesNotWaitForAMove(t *testing.T) {
	c := soleCluster(t, kafka.V3_9IV0)
	c.w.Mute[3], c.w.Mute[4] = true, true
	c.moveAway()
	c.stabilize()
	c.put(zkpaths.DeleteTopicPath("t"), nil)
	c.stabilize()
	c.must(c.w.Bounce(3))
	c.put(zkpaths.DeleteTopicPath("other"), nil) // all markers are read again
	c.stabilize()
	clear(c.w.Mute)
	c.rest()
	c.demand(c.w.Violations(), c.w.Final(), c.w.CheckAtRest())
}

// A deletion that a new controller finds during a move goes through, as it does without a failover.
func TestDeletionDuringAMoveAfterAFailover(t *testing.T) {
	for _, v := range versions[:2] {
		c := soleCluster(t, v)
		c.w.Lagging[3] = true
		c.moveAway()
		c.stabilize()
		c.w.Crash(soleController)
		c.put(zkpaths.DeleteTopicPath("t"), nil)
		c.w.Candidate(soleController).Put(events.Startup{})
		c.stabilize()
		clear(c.w.Lagging)
		c.rest()
		c.demand(c.w.Violations(), c.w.Final(), c.w.CheckAtRest())
		if strings.Contains(transcript(c.w), "reassignment refused") {
			t.Error("the log calls the move refused")
		}
	}
}

// No watch is set between a change of an admin znode and the handling of that event. A request that
// replaces the znode then is carried out all the same.
func TestAdminZnodeReplacedUnwatched(t *testing.T) {
	other := kafka.TopicPartition{Topic: "u"}
	replace := func(c *chaos, path string, data []byte) {
		c.put(path, c.w.data(path)) // fires the watch, as the controller's own rewrite does
		c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: path})
		c.put(path, data)
		c.rest()
		if c.w.exists(path) {
			c.t.Errorf("%s is ignored", path)
		}
	}
	t.Run("reassignment", func(t *testing.T) {
		c := soleCluster(t, kafka.V3_9IV0)
		c.writeTopic("u", []kafka.BrokerID{1})
		c.writeMove(moved, 99)
		c.stabilize()
		replace(c, zkpaths.ReassignPartitions, zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: other, Replicas: []kafka.BrokerID{3}}}))
		if l, _ := c.w.Leadership(other); l.Leader != 3 {
			t.Errorf("%s has not moved: %+v", other, l)
		}
	})
	t.Run("preferred election", func(t *testing.T) {
		c := soleCluster(t, kafka.V3_9IV0)
		c.inject(Fault{Op: "delete", Path: zkpaths.PreferredElection, Code: zkpaths.NoAuth})
		c.put(zkpaths.PreferredElection, zkpaths.EncodePreferredElection([]kafka.TopicPartition{other}))
		c.must(c.w.Bounce(1))
		c.stabilize()
		replace(c, zkpaths.PreferredElection, zkpaths.EncodePreferredElection([]kafka.TopicPartition{moved}))
		if l, _ := c.w.Leadership(moved); l.Leader != 1 {
			t.Errorf("the preferred replica does not lead: %+v", l)
		}
	})
}
