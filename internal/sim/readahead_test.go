package sim

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// reordered is a Store that performs the reads of a call in another order, as a real session may. Like zkstore, it
// keeps a plain read behind the watch on the same path that precedes it.
type reordered struct {
	*Store
	order func(runs [][]int)
}

func (s reordered) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	var runs [][]int
	for i, r := range reads {
		if i == 0 || !reads[i-1].Watch || r.Watch || r.Path != reads[i-1].Path {
			runs = append(runs, nil)
		}
		runs[len(runs)-1] = append(runs[len(runs)-1], i)
	}
	s.order(runs)
	nodes := make([]zkpaths.Node, len(reads))
	for _, i := range slices.Concat(runs...) {
		n, err := s.Store.Read(ctx, reads[i:i+1])
		if err != nil {
			return nil, err
		}
		nodes[i] = n[0]
	}
	return nodes, nil
}

var readOrders = map[string]func([][]int){
	"in order": func([][]int) {},
	"reversed": slices.Reverse[[][]int],
	"rotated":  func(runs [][]int) { copy(runs, slices.Concat(runs[len(runs)/2:], runs[:len(runs)/2])) },
}

// inEveryOrder is atEveryStep for each order of reads. begin returns the candidate to interrupt. act returns a check
// for the settled cluster.
func inEveryOrder(t *testing.T, begin func(*testing.T) (*chaos, *Candidate), act func(*chaos) (check func())) {
	inEveryOrderBy(t, 1, begin, act)
}

// inEveryOrderBy interrupts only the steps that are a multiple of stride.
func inEveryOrderBy(t *testing.T, stride int, begin func(*testing.T) (*chaos, *Candidate), act func(*chaos) (check func())) {
	for name, order := range readOrders {
		t.Run(name, func(t *testing.T) {
			for n := 0; ; n += stride {
				c, cand := begin(t)
				cand.ctrl.SetStore(reordered{cand.Store, order})
				var check func()
				c.beforeStep(cand, n, func() { check = act(c) })
				c.rest()
				if check == nil {
					c.expect(n > 0, "the controller did nothing")
					return
				}
				check()
			}
		})
	}
}

func (c *chaos) expect(ok bool, otherwise string) {
	c.t.Helper()
	if !ok {
		c.demand([]string{otherwise})
	}
}

func (c *chaos) leader(tp kafka.TopicPartition) kafka.BrokerID {
	l, _ := c.w.Leadership(tp)
	return l.Leader
}

// failLogDir takes a broker's replicas of some partitions offline, and notifies the controller.
func (c *chaos) failLogDir(id kafka.BrokerID, tps ...kafka.TopicPartition) {
	for _, tp := range tps {
		c.w.Brokers[id].Offline[tp] = true
	}
	c.write(zkserver.Op{Path: zkpaths.LogDirNotifications + "/log_dir_event_", Mode: zkserver.PersistentSequential,
		Data: fmt.Appendf(nil, `{"version":1,"broker":%d,"event":1}`, id)})
}

// online has the replicas 3 and 4, and is led by 4.
var online = kafka.TopicPartition{Topic: "u"}

// beforeFailover returns a cluster whose controller is about to be elected again. t-0 is offline, and leaders write
// their ISRs themselves.
func beforeFailover(t *testing.T) (*chaos, *Candidate) {
	c := soleCluster(t, kafka.V2_6IV0)
	c.writeTopic(online.Topic, []kafka.BrokerID{3, 4})
	c.loseISR()
	c.must(c.w.Bounce(3))
	c.stabilize()
	c.depose()
	return c, c.w.Candidates[soleController]
}

// changes are what other clients do during a failover. effect is nil where CheckAtRest demands it.
var changes = []struct {
	name   string
	act    func(*chaos)
	effect func(*chaos) bool
}{
	{"broker registers", func(c *chaos) { c.must(c.w.Start(2, nil)) }, nil},
	{"broker dies", func(c *chaos) { c.w.Kill(4) }, nil},
	{"broker bounces", func(c *chaos) { c.must(c.w.Bounce(4)) }, nil},
	{"registration changes", func(c *chaos) { c.changeRegistration(4) }, nil},
	{"topic", func(c *chaos) { c.writeTopic("new", []kafka.BrokerID{1}) }, nil},
	{"topic config", func(c *chaos) { c.setUnclean("topics/t", "true") }, nil},
	{"default config", func(c *chaos) { c.setUnclean(allBrokers, "true") }, nil},
	{"broker config", func(c *chaos) { c.setUnclean(fmt.Sprint("brokers/", soleController), "true") }, nil},
	{"candidate", func(c *chaos) { c.w.Candidate(1).Put(events.Startup{}); c.w.Candidate(1).Step() }, nil},
	{"deletion", func(c *chaos) { c.put(zkpaths.DeleteTopicPath(online.Topic), nil) },
		func(c *chaos) bool { return !c.w.exists(zkpaths.TopicPath(online.Topic)) }},
	{"reassignment", func(c *chaos) { c.writeMove(online, 1) },
		func(c *chaos) bool { return c.leader(online) == 1 && !c.w.exists(zkpaths.ReassignPartitions) }},
	{"preferred election", func(c *chaos) {
		c.put(zkpaths.PreferredElection, zkpaths.EncodePreferredElection([]kafka.TopicPartition{online}))
	}, func(c *chaos) bool { return c.leader(online) == 3 }},
	{"ISR", func(c *chaos) { c.lag(3); c.w.ChangeISR(c.w.Brokers[4], online, []kafka.BrokerID{4}) },
		func(c *chaos) bool { return len(c.w.Brokers[1].Metadata[online].ISR) == 1 }},
	{"log directory", func(c *chaos) { c.failLogDir(4, online) }, func(c *chaos) bool { return c.leader(online) == 3 }},
}

// A failover misses no change, whenever it happens and in whichever order reads arrive.
func TestChangesDuringFailover(t *testing.T) {
	for _, ch := range changes {
		t.Run(ch.name, func(t *testing.T) {
			inEveryOrderBy(t, sampling.Every(5), beforeFailover, func(c *chaos) func() {
				ch.act(c)
				return func() {
					c.demand(c.w.Violations(), c.w.CheckAtRest(), leftovers(c.w))
					c.expect(ch.effect == nil || ch.effect(c), "the change had no effect")
				}
			})
		})
	}
}

// Listing a missing /config/changes sets no watch, so configurations that were read after it may be out of date.
func TestConfigChangesCreatedDuringFailover(t *testing.T) {
	inEveryOrder(t, func(t *testing.T) (*chaos, *Candidate) {
		c, cand := beforeFailover(t)
		c.w.ZK.RemoveAll(c.w.Admin, zkpaths.ConfigChanges)
		return c, cand
	}, func(c *chaos) func() {
		c.put(zkpaths.ConfigChanges, nil)
		c.setUnclean(allBrokers, "true")
		return func() { c.demand(c.w.Violations(), c.w.CheckAtRest()) }
	})
}

// A KRaft controller keeps the role, at whichever step of an election it claims it.
func TestKRaftClaimsDuringElection(t *testing.T) {
	kraft := zkpaths.EncodeController(zkpaths.ControllerNode{Version: 2, Broker: 3000, KRaftEpoch: 1})
	for _, takeOver := range []bool{false, true} {
		for _, ev := range []events.Event{events.Reelect{}, controller.Clearance{Version: kafka.V3_9IV0}} {
			t.Run(fmt.Sprintf("%s, take over %t", ev.Name(), takeOver), func(t *testing.T) {
				inEveryOrder(t, func(t *testing.T) (*chaos, *Candidate) {
					c := soleCluster(t, kafka.V3_9IV0)
					c.w.Candidates[soleController].Paused = true
					if !takeOver {
						c.depose()
					}
					c.w.Options.TakeOver = takeOver
					c.w.Candidate(1).Put(ev)
					return c, c.w.Candidate(1)
				}, func(c *chaos) func() {
					c.depose()
					c.put(zkpaths.Controller, kraft)
					c.put(zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(50))
					return func() {
						c.expect(bytes.Equal(c.w.data(zkpaths.Controller), kraft), "the KRaft controller was deposed")
						c.expect(!c.w.Candidate(1).Active(), "the candidate has not resigned")
					}
				})
			})
		}
	}
}

// Of two clients that create the same large topic, only the one whose assignment is stored is told so.
func TestLargeTopicCreatedTwice(t *testing.T) {
	var answer kafka.ErrorCode
	inEveryOrder(t, func(t *testing.T) (*chaos, *Candidate) {
		c := soleCluster(t, kafka.V3_9IV0)
		answer = kafka.RequestTimedOut
		// Its broker is down, so the steps end with the assignment.
		c.ask(events.CreateTopics{Topics: []events.NewTopic{newTopic("large", slices.Repeat([][]kafka.BrokerID{{7}}, hugeTopic)...)},
			Reply: func(rows []events.NewTopicResult) { answer = rows[0].Error }})
		return c, c.w.Active()
	}, func(c *chaos) func() {
		want := kafka.NoError
		if !c.w.exists(zkpaths.TopicPath("large")) {
			want = kafka.TopicAlreadyExists
			c.put(zkpaths.TopicConfigPath("large"), zkpaths.EncodeConfig(nil))
			c.writeTopic("large", []kafka.BrokerID{1})
		}
		return func() {
			c.demand(c.w.Violations(), c.w.CheckAtRest())
			c.expect(answer == want, fmt.Sprintf("the answer is %s, not %s", answer, want))
		}
	})
}

// An active controller reads more ahead of an election than it uses. The next event must not get the rest.
func TestReadAheadEndsWithItsEvent(t *testing.T) {
	c := soleCluster(t, kafka.V3_9IV0)
	c.ask(events.Reelect{})
	c.stabilize()
	c.put(zkpaths.Controller, zkpaths.EncodeController(zkpaths.ControllerNode{Version: 2, Broker: 3000, KRaftEpoch: 1}))
	c.stabilize()
	c.expect(!c.w.Candidates[soleController].Active(), "the controller has not seen its successor")
}
