package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// onBrokerOne returns a settled cluster whose topic t is on broker 1.
func onBrokerOne(t *testing.T, seed int64, opts controller.Options, size int) *chaos {
	c := newChaos(t, seed, opts)
	for id := kafka.BrokerID(1); id <= simBrokers; id++ {
		c.must(c.w.Start(id, nil))
	}
	c.writeTopic("t", slices.Repeat([][]kafka.BrokerID{{1}}, size)...)
	c.w.Candidate(soleController).Put(events.Startup{})
	c.stabilize()
	c.produce()
	return c
}

// lostWithAcksOne sends a record with acks=1 to every broker that acts as a leader, as clients with old metadata do.
// It counts those that are acknowledged by a broker which ZooKeeper does not name.
func (c *chaos) lostWithAcksOne() (lost int) {
	for id, b := range c.w.Brokers {
		for _, tp := range b.Leads() {
			if c.w.up(id) && c.leader(tp) != id {
				lost++
			}
		}
	}
	return lost
}

func (c *chaos) strayReplicas() (n int) {
	assigned := c.w.assignments()
	for id, b := range c.w.Brokers {
		for tp := range b.Hosted {
			if !slices.Contains(assigned[tp].Replicas, id) {
				n++
			}
		}
	}
	return n
}

func (c *chaos) removeNotes() {
	c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: pending.DeletionNotes + "/t"})
	c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: pending.DeletionNotes})
}

func (c *chaos) warned(text string) bool {
	return slices.ContainsFunc(c.w.Notes, func(n Note) bool {
		l, ok := n.(Logged)
		return ok && l.Level <= logrus.WarnLevel && strings.Contains(l.Message, text)
	})
}

// ledByNewReplica leaves a move to 2 and 3 running, in which 2 has become the leader.
func ledByNewReplica(c *chaos) {
	halfMoved(c)
	c.stabilize()
	c.ask(events.ElectLeaders{All: true, Reply: func(kafka.ErrorCode, []events.ElectionResult) {}})
}

// movesOffTheLeader each take the leader's replica away.
var movesOffTheLeader = []largeOperation{
	{name: "move by znode", old: true, change: moveAll(2)},
	{name: "move by request", change: requestAll(false, 2, 3)},
	{name: "cancellation", before: ledByNewReplica, change: requestAll(true)},
	{name: "new target", before: ledByNewReplica, change: requestAll(false, 4)},
	{name: "election, then fewer replicas", before: requestAll(false, 2, 1), change: func(c *chaos) {
		c.ask(events.ElectLeaders{All: true, Reply: func(kafka.ErrorCode, []events.ElectionResult) {}})
		requestAll(false, 2)(c)
	}},
}

// endsOfATerm happen between two events, except for the first.
var endsOfATerm = []struct {
	name string
	end  func(*chaos, *Candidate)
}{
	{"killed", func(c *chaos, a *Candidate) { c.w.Crash(a.ID) }},
	{"stopped", func(c *chaos, a *Candidate) { c.stop(a.ID) }},
	{"deposed", func(c *chaos, a *Candidate) { c.depose() }},
}

// handOver is a generated case in which two controllers in a row lose their role during a reassignment.
type handOver struct {
	seed  int64
	opts  controller.Options
	size  int
	op    largeOperation
	end   int  // in endsOfATerm
	kafka bool // the successors do not know the notes
}

// work lets a controller work while the old leaders are slow. It ends the term after n steps, and reports whether
// there were that many.
func (h handOver) work(c *chaos, a *Candidate, n int) (reached bool) {
	step := func() {
		if n--; n < 0 && !reached {
			reached = true
			c.tell("%d is %s", a.ID, endsOfATerm[h.end].name)
			endsOfATerm[h.end].end(c, a)
		}
	}
	if h.end == 0 {
		a.Store.Before = func(Step) { step() }
	}
	for idle := false; !reached; {
		slow := !idle && c.rng.Intn(8) > 0
		c.w.Mute[1], c.w.Mute[2] = slow, slow && h.op.before != nil
		if c.w.Shuffle() || c.w.CatchUp() {
			idle = false
			step()
		} else if idle {
			break
		} else {
			idle = true
		}
	}
	clear(c.w.Mute)
	a.Store.Before = nil
	for a.Active() && reached && a.Step() { // a deposed one notices it
	}
	c.w.Crash(a.ID)
	if h.kafka {
		c.removeNotes()
	}
	return reached
}

func (h handOver) play(t *testing.T, step int) (reached bool) {
	c := onBrokerOne(t, h.seed, h.opts, h.size)
	if h.op.before != nil {
		h.op.before(c)
		c.stabilize()
	}
	c.tell("%s at step %d", h.op.name, step)
	h.op.change(c)
	reached = h.work(c, c.w.Active(), step)
	second := c.w.Candidate(soleController + 1)
	second.Put(events.Startup{})
	h.work(c, second, c.rng.Intn(60+4*h.size))
	c.w.Candidate(soleController + 2).Put(events.Startup{})
	c.stabilize() // no time passes
	lost, strays := c.lostWithAcksOne(), c.strayReplicas()
	c.expect(lost == 0, fmt.Sprintf("%d records with acks=1 are lost", lost))
	clear(c.w.Lagging)
	c.rest()
	c.demand(c.w.Violations(), c.w.Final(), c.unhealed(), c.falseAlarms())
	if !h.kafka {
		changesLeaderAgain := h.op.name == "new target" // after the first deletions were noted
		c.expect(changesLeaderAgain || strays+c.strayReplicas() == 0, fmt.Sprintf("%d stray replicas", strays))
		c.expect(!c.w.exists(pending.DeletionNotes), "a note is left")
		c.demand(c.w.CheckAtRest())
	}
	return reached
}

// Whenever a term ends, no second leader remains. If the successor reads the notes, no stray replica does either.
func TestReassignmentsSurviveAHandOver(t *testing.T) {
	seed, cases := int64(0), 0
	for _, op := range movesOffTheLeader {
		for _, v := range []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_6IV0, kafka.V2_3IV0} {
			if v.Less(kafka.V2_4IV0) && !op.old {
				continue
			}
			for end, e := range endsOfATerm {
				for _, size := range []int{2, largeTopic} {
					seed++
					h := handOver{seed: seed, opts: controller.Options{Version: v, KafkaOrder: seed%8 == 1}, size: size, op: op, end: end}
					t.Run(fmt.Sprint(op.name, "/", v, "/", e.name, "/", size), func(t *testing.T) {
						stride := 1
						if !testenv.Full() {
							stride = 19 + 6*size
						}
						for step, reached := int(seed)%stride, true; reached; step += stride {
							for _, h.kafka = range []bool{false, true} {
								reached = h.play(t, step)
								cases++
							}
						}
					})
				}
			}
		}
	}
	t.Logf("%d cases", cases)
}

// waitingForOldLeader returns a cluster in which t-0 has moved from 1 to 2, and 1 has heard nothing of it.
func waitingForOldLeader(t *testing.T, v kafka.ProtocolVersion) *chaos {
	c := onBrokerOne(t, 1, controller.Options{Version: v}, 2)
	c.lag(2)
	c.writeMove(moved, 2)
	c.stabilize()
	c.w.Mute[1] = true
	c.lag(2)
	c.stabilize()
	c.expect(c.leader(moved) == 2, "the new leader waits for the old one")
	c.wantReplicas(2, 1)
	return c
}

func (c *chaos) wantReplicas(want ...kafka.BrokerID) {
	c.t.Helper()
	got := c.w.assignments()[moved].Replicas
	c.expect(slices.Equal(got, want), fmt.Sprintf("the topic znode has %v, want %v", got, want))
}

func (c *chaos) pass(d time.Duration) {
	c.w.Advance(d)
	c.stabilize()
}

func TestWaitForOldLeader(t *testing.T) {
	tests := map[string]func(*chaos){
		"it answers": func(c *chaos) {},
		"it dies": func(c *chaos) {
			c.die(1)
			c.stabilize()
			c.wantReplicas(2)
			c.must(c.w.Start(1, nil))
		},
		"it is deaf": func(c *chaos) {
			c.pass(9 * time.Second)
			c.wantReplicas(2, 1)
			c.expect(c.w.exists(zkpaths.ReassignPartitions), "the request has left the admin znode")
			c.pass(time.Second)
			c.wantReplicas(2)
			c.expect(c.warned("no longer leads"), "no warning")
		},
		"the successor waits too": func(c *chaos) {
			c.depose()
			c.stabilize()
			c.wantReplicas(2, 1)
		},
		"an answer of the last term comes late": func(c *chaos) {
			late := c.w.Active().Links[1].Queue
			c.depose()
			c.stabilize()
			for _, r := range late {
				c.w.Answer(Answered{From: 1, To: soleController, Response: control.Response{Request: r}})
			}
			c.stabilize()
			c.wantReplicas(2, 1)
		},
		"the topic znode is written for other reasons": func(c *chaos) {
			c.ask(events.CreatePartitions{Topics: []events.MorePartitions{{Topic: "t", Count: 3}}, Reply: func([]events.MorePartitionsResult) {}})
			c.stabilize()
			c.expect(len(c.w.assignments()) == 3, "no partition was added")
			c.wantReplicas(2, 1)
		},
		"the move is still listed": func(c *chaos) {
			var rows []events.OngoingReassignment
			c.ask(events.ListReassignments{All: true, Reply: func(_ kafka.ErrorCode, r []events.OngoingReassignment) { rows = r }})
			c.stabilize()
			c.expect(len(rows) == 1 && slices.Equal(rows[0].Removing, []kafka.BrokerID{1}), fmt.Sprint("listed: ", rows))
		},
		"the partition moves on and back": func(c *chaos) {
			for _, id := range []kafka.BrokerID{3, 2} {
				c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: zkpaths.ReassignPartitions})
				c.writeMove(moved, id)
				c.stabilize()
				c.expect(c.leader(moved) == id && slices.Contains(c.w.assignments()[moved].Replicas, 1), "it has not moved, or has forgotten 1")
			}
		},
	}
	for name, play := range tests {
		for _, v := range []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_3IV0} {
			t.Run(name+"/"+v.String(), func(t *testing.T) {
				c := waitingForOldLeader(t, v)
				play(c)
				clear(c.w.Mute)
				c.stabilize()
				c.wantReplicas(2)
				c.demand(c.w.Violations(), c.w.Final(), c.w.CheckAtRest(), c.falseAlarms())
				c.expect(c.strayReplicas() == 0 && !c.w.exists(pending.DeletionNotes), "a replica or a note is left")
			})
		}
	}
}

// Before 2.4 only the admin znode has the target, but the new leader has been sent it already.
func TestRequestWithdrawnDuringTheWaitForOldLeader(t *testing.T) {
	c := waitingForOldLeader(t, kafka.V2_3IV0)
	c.expect(!slices.ContainsFunc(c.w.Notes, func(n Note) bool {
		l, ok := n.(Logged)
		return ok && l.Message == "reassignment completed"
	}), "the move is called completed before the topic znode says so")
	c.failOver(func(c *chaos) {
		c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: zkpaths.ReassignPartitions})
		clear(c.w.Mute)
	})
	c.rest()
	c.wantReplicas(2, 1)
	l, _ := c.w.Leadership(moved)
	c.expect(len(l.ISR) == 2, fmt.Sprint("the ISR is ", l.ISR))
	c.demand(c.w.Violations(), c.w.Final(), c.w.CheckAtRest())
	c.expect(!c.w.exists(pending.DeletionNotes), "a note is left")
}

// A follower cannot acknowledge records, so no move waits for it.
func TestDeafFollowerHoldsNoMove(t *testing.T) {
	c := soleCluster(t, kafka.V3_9IV0)
	c.w.Mute[2] = true
	c.writeMove(moved, 1, 3)
	c.stabilize()
	c.wantReplicas(1, 3)
}
