package sim

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// dedicated is the id of a controller that is no broker.
const dedicated kafka.BrokerID = 1000

func (c *chaos) startDedicated() {
	if c.w.Candidates[dedicated] == nil {
		c.tell("start the dedicated controller")
		c.startCandidate(dedicated)
	}
}

func (c *chaos) startCandidate(id kafka.BrokerID) {
	if c.started != nil && c.w.Candidates[id] == nil {
		c.started(c.w.Candidate(id))
	}
	c.w.Candidate(id).Put(events.Startup{})
}

func (c *chaos) someSteps() {
	for n := c.rng.Intn(4 << c.rng.Intn(6)); n > 0 && c.w.Shuffle(); n-- {
	}
}

func (c *chaos) shuffledBrokers() (order []kafka.BrokerID) {
	for _, i := range c.rng.Perm(simBrokers) {
		order = append(order, kafka.BrokerID(i+1))
	}
	return order
}

// cutPower ends all brokers at once, and returns the ends of their sessions. The dedicated controller may die too.
func (c *chaos) cutPower() (expiries []func()) {
	c.tell("all brokers lose power")
	clear(c.leaving)
	for _, id := range c.shuffledBrokers() {
		if c.w.up(id) {
			expire := c.w.powerOff(id)
			expiries = append(expiries, func() {
				c.tell("the session of %d ends", id)
				c.w.Advance(2 * time.Second)
				expire()
			})
		}
	}
	if c.rng.Intn(2) == 0 {
		c.die(dedicated)
	}
	return expiries
}

// powerFailure hits the cluster in the middle of whatever it does. Brokers may return before the sessions of
// others have ended, and users go on.
func (c *chaos) powerFailure() {
	expiries := c.cutPower()
	for _, expire := range expiries {
		c.someSteps()
		if c.rng.Intn(3) == 0 {
			c.withPartition(c.anyOperation())
			c.someSteps()
		}
		expire()
		if id := c.broker(); c.rng.Intn(4) == 0 && !c.w.unpowered[id] {
			c.start(id)
		}
	}
	order := append(c.shuffledBrokers(), dedicated)
	c.rng.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	for _, id := range order {
		c.someSteps()
		if c.rng.Intn(4) == 0 {
			c.withPartition(c.anyOperation())
		}
		if id == dedicated {
			c.startDedicated()
		} else {
			c.start(id)
		}
	}
}

// coldStart is a power failure of a cluster at rest, whose outcome under Kafka's controller is known. No ISR changes
// until the first broker returns. That one then leads wherever it was in sync, and handles the others as dead.
func (c *chaos) coldStart() {
	c.calm()
	c.rest()
	if a := c.w.Active(); a != nil && a.ctrl.State().EpochVersion != c.w.epochVersion() {
		c.depose() // it would notice the fence only at its next write, and then pause
		c.rest()
	}
	before := map[kafka.TopicPartition]kafka.Leadership{}
	assigned := c.w.assignments()
	for tp := range assigned {
		if l, ok := c.w.Leadership(tp); ok && !c.w.exists(zkpaths.DeleteTopicPath(tp.Topic)) {
			before[tp] = l
		}
	}
	demand := func(what string, ok func(tp kafka.TopicPartition, was, now kafka.Leadership) bool) {
		c.must(c.w.Settle())
		assignedNow := c.w.assignments()
		for _, tp := range slices.SortedFunc(maps.Keys(before), kafka.TopicPartition.Compare) {
			if len(kafka.Without(assigned[tp].Adding, assignedNow[tp].Replicas)) > 0 {
				continue // a plan that only the next controller reads has canceled the addition of a replica
			}
			if now, _ := c.w.Leadership(tp); !ok(tp, before[tp], now) {
				c.demand([]string{fmt.Sprintf("%s: %s went from %v to %v", what, tp, before[tp], now)})
			}
		}
	}
	whole := func(_ kafka.TopicPartition, was, now kafka.Leadership) bool { return slices.Equal(was.ISR, now.ISR) }
	for _, expire := range c.cutPower() {
		expire()
		demand("all brokers are dead", whole)
	}
	if c.rng.Intn(2) == 0 {
		c.startDedicated()
		demand("the controller is back first", whole)
	}
	order := c.shuffledBrokers()
	first := order[0]
	c.start(first)
	if c.plainBrokers {
		c.startDedicated()
	}
	c.must(c.w.Settle())
	assignedNow := c.w.assignments()
	demand("the first broker is back", func(tp kafka.TopicPartition, was, now kafka.Leadership) bool {
		replicas := assignedNow[tp].Replicas
		switch old := c.w.Options.Version.Less(kafka.V2_3IV0); {
		case len(kafka.Without(was.ISR, replicas)) > 0:
			// A member had no replica, or the failover has ended a move that waited for a broker that was shutting down.
			return now.Leader == kafka.NoLeader || slices.Contains(replicas, now.Leader)
		case slices.Contains(was.ISR, first) || now.Leader == first && c.w.uncleanAllowed(tp.Topic):
			return now.Leader == first && (old || len(now.ISR) == 1)
		case old:
			return slices.Equal(now.ISR, was.ISR)
		}
		// Another member might return with an empty disk, and must not lead where it would not under Kafka.
		return slices.Equal(now.ISR, []kafka.BrokerID{slices.Max(was.ISR)})
	})
	for _, id := range order[1:] {
		c.start(id)
		c.someSteps()
	}
}

// The target of a move is in the ISR that an outage has kept, but it may never return. The old replica must stay.
func TestNoMoveEndsWithoutABroker(t *testing.T) {
	for _, v := range []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_6IV0, kafka.V2_2IV0} {
		t.Run(v.String(), func(t *testing.T) {
			c := newChaos(t, 1, controller.Options{Version: v})
			c.plainBrokers = true
			c.startAll()
			c.writeTopic("t", []kafka.BrokerID{1, 2})
			c.stabilize()
			for _, expire := range c.cutPower() {
				expire()
			}
			c.startDedicated()
			c.writeMove(moved, 2)
			c.stabilize()
			c.start(1)
			c.stabilize()
			if l, _ := c.w.Leadership(moved); l.Leader != 1 {
				t.Fatalf("broker 1 is back, but the state is %v", l)
			}
			c.demand(c.heal())
			if got := c.w.assignments()[moved].Replicas; !slices.Equal(got, []kafka.BrokerID{2}) {
				t.Errorf("the replicas are %v after the move", got)
			}
		})
	}
}

// Dead brokers stay registered until their sessions end. A move that ends meanwhile drops a replica that may be the
// only one to return with the records.
func TestNoMoveEndsOnDeadRegistrations(t *testing.T) {
	for _, v := range []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_6IV0, kafka.V2_2IV0, kafka.V1_0IV0} {
		for _, failover := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s,failover=%t", v, failover), func(t *testing.T) {
				c := newChaos(t, 1, controller.Options{Version: v})
				c.plainBrokers = true
				c.startAll()
				c.writeTopic("t", []kafka.BrokerID{1, 2})
				c.stabilize()
				c.produce()
				c.tell("all brokers lose power")
				var expiries []func()
				for _, id := range ids(c.w.Brokers) {
					expiries = append(expiries, c.w.powerOff(id))
				}
				if failover {
					c.die(dedicated)
				}
				c.writeMove(moved, 1)
				c.startDedicated()
				c.stabilize()
				c.tell("their sessions end")
				for _, expire := range expiries {
					expire()
					c.stabilize()
				}
				c.start(2)
				c.stabilize()
				if l, _ := c.w.Leadership(moved); l.Leader != 2 {
					c.must(fmt.Errorf("broker 2 is back with all records, but the state is %v", l))
				}
				c.demand(c.heal())
				if got := c.w.assignments()[moved].Replicas; !slices.Equal(got, []kafka.BrokerID{1}) {
					t.Errorf("the replicas are %v after the move", got)
				}
			})
		}
	}
}
