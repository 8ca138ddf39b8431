package sim

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

const noteOfT = pending.DeletionNotes + "/t"

// movedUnheard returns a cluster in which t-0 has moved from [1,2] to [1,3], and no request has reached 2.
func movedUnheard(t *testing.T) *chaos {
	c := soleCluster(t, kafka.V3_9IV0)
	c.w.Mute[2] = true
	c.writeMove(moved, 1, 3)
	c.stabilize()
	c.wantReplicas(1, 3)
	c.expect(c.w.exists(noteOfT), "the deletion is not noted")
	return c
}

// failOver loses the requests that the controller has queued, lets something happen, and starts a successor.
func (c *chaos) failOver(meanwhile func(*chaos)) {
	id := c.w.Active().ID
	c.w.Crash(id)
	meanwhile(c)
	c.w.Candidate(id + 1).Put(events.Startup{})
	c.stabilize()
}

func (c *chaos) bounceBroker(id kafka.BrokerID) {
	c.w.Kill(id)
	c.must(c.w.Renew(id, 0))
}

// writeOldNote stores the note as version 1 had it.
func (c *chaos) writeOldNote(leaderEpoch int32) {
	stat, _ := c.w.ZK.Tree.Exists(zkserver.Who{}, zkpaths.TopicPath("t"))
	c.put(noteOfT, fmt.Appendf(nil, `{"version":1,"topic_czxid":%d,"timestamp":1700000000000,"leader_epochs":{"2":{"0":%d}}}`, stat.Czxid, leaderEpoch))
}

func (c *chaos) leaderEpoch() int32 {
	l, _ := c.w.Leadership(moved)
	return l.LeaderEpoch
}

// reelect writes a state as another controller would.
func (c *chaos) reelect(leader kafka.BrokerID) {
	l, _ := c.w.Leadership(moved)
	l.Leader, l.LeaderEpoch = leader, l.LeaderEpoch+1
	c.put(zkpaths.PartitionStatePath(moved), zkpaths.EncodePartitionState(l))
}

func (c *chaos) editNote(old, to string) {
	data := c.w.data(noteOfT)
	c.expect(bytes.Contains(data, []byte(old)), "the note is "+string(data))
	c.put(noteOfT, bytes.Replace(data, []byte(old), []byte(to), 1))
}

// rewriteTopic changes the assignment as an operator or another controller would.
func (c *chaos) rewriteTopic(replicas ...kafka.BrokerID) {
	topic, err := zkpaths.DecodeTopic("t", c.w.data(zkpaths.TopicPath("t")))
	c.must(err)
	topic.Partitions[0].Replicas = replicas
	c.put(zkpaths.TopicPath("t"), zkpaths.EncodeTopic(topic))
}

// Each case happens between the note and the successor's start.
func TestDeletionNotes(t *testing.T) {
	const keeps = "may keep a replica"
	for _, tc := range []struct {
		name      string
		meanwhile func(*chaos)
		kept      bool
		warning   string
	}{
		{name: "nothing", meanwhile: func(*chaos) {}},
		{name: "a month passes", meanwhile: func(c *chaos) { c.w.Advance(30 * 24 * time.Hour) }},
		{name: "an uninvolved broker restarts", meanwhile: func(c *chaos) { c.bounceBroker(4) }},
		{name: "the leader epoch rises", meanwhile: func(c *chaos) { c.reelect(1) }},
		{name: "the topic is deleted", meanwhile: func(c *chaos) { c.bounceBroker(1); c.put(zkpaths.DeleteTopicPath("t"), nil) }},
		{name: "the broker restarts", meanwhile: func(c *chaos) { c.bounceBroker(2) }, kept: true, warning: keeps},
		{name: "the leader restarts, perhaps empty", meanwhile: func(c *chaos) { c.bounceBroker(1) }, kept: true, warning: keeps},
		{name: "the other replicas are down", meanwhile: func(c *chaos) { c.w.Kill(1); c.w.Kill(3) }, kept: true, warning: keeps},
		{name: "another replica is elected, perhaps uncleanly", meanwhile: func(c *chaos) { c.reelect(3) }, kept: true, warning: keeps},
		{name: "an edit assigns it again", meanwhile: func(c *chaos) { c.rewriteTopic(1, 3, 2) }, kept: true},
		{name: "a move assigns it again", meanwhile: func(c *chaos) { c.writeMove(moved, 1, 2) }, kept: true},
		{name: "the topic znode is restored from a copy", kept: true, warning: "does not fit", meanwhile: func(c *chaos) {
			data := c.w.data(zkpaths.TopicPath("t"))
			for _, path := range []string{zkpaths.PartitionStatePath(moved), zkpaths.PartitionPath(moved), zkpaths.PartitionsPath("t"), zkpaths.TopicPath("t")} {
				c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: path})
			}
			c.put(zkpaths.TopicPath("t"), data)
		}},
		{name: "the broker has hosted it since", meanwhile: func(c *chaos) { c.w.Brokers[2].Hosted[moved].LeaderEpoch = 50 }, kept: true, warning: "did not delete"},
		{name: "the state is older than the note", meanwhile: func(c *chaos) { c.editNote(`"2":{"0":`, `"2":{"0":9`) }, kept: true, warning: keeps},
		{name: "another topic id", meanwhile: func(c *chaos) {
			topic, _ := zkpaths.DecodeTopic("t", c.w.data(zkpaths.TopicPath("t")))
			c.editNote(topic.ID.String(), kafka.TopicID{7}.String())
		}, kept: true, warning: "does not fit"},
		{name: "a negative epoch", meanwhile: func(c *chaos) { c.editNote(`"2":{"0":`, `"2":{"0":-2,"1":`) }, kept: true, warning: "cannot be used"},
		{name: "another version", meanwhile: func(c *chaos) { c.editNote(`"version":2`, `"version":3`) }, kept: true, warning: "cannot be used"},
		{name: "no JSON", meanwhile: func(c *chaos) { c.put(noteOfT, []byte("{")) }, kept: true, warning: "cannot be used"},

		{name: "version 1", meanwhile: func(c *chaos) { c.writeOldNote(c.leaderEpoch()) }},
		{name: "version 1, rewritten after the broker's restart", kept: true, warning: keeps, meanwhile: func(c *chaos) {
			c.bounceBroker(2)
			c.writeOldNote(c.leaderEpoch())
		}},
		{name: "version 1, before an election", kept: true, warning: keeps, meanwhile: func(c *chaos) {
			c.writeOldNote(c.leaderEpoch())
			c.reelect(3)
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := movedUnheard(t)
			replica := c.w.Brokers[2].Hosted[moved]
			c.failOver(tc.meanwhile)
			clear(c.w.Mute)
			c.rest()
			c.expect(c.w.Brokers[2].Hosted[moved] == replica == tc.kept, fmt.Sprint("the replica is kept: ", !tc.kept))
			c.expect(!c.w.exists(pending.DeletionNotes), "the note is left")
			c.expect(tc.warning == "" || c.warned(tc.warning), "no warning")
		})
	}
}

// Kafka's controller deletes nothing on a broker that was down, whose replica may be the only one with the records.
func TestBrokerThatWasDownKeepsItsReplica(t *testing.T) {
	for name, play := range map[string]func(*testing.T) *chaos{
		"an unclean election passes it over": func(t *testing.T) *chaos {
			c := soleCluster(t, kafka.V3_9IV0)
			c.produce()
			c.w.Kill(1)
			c.stabilize()
			c.w.Kill(2)
			c.writeMove(moved, 3, 4)
			c.stabilize()
			c.ask(events.ElectLeaders{Unclean: true, All: true, Reply: func(kafka.ErrorCode, []events.ElectionResult) {}})
			c.stabilize()
			c.wantReplicas(3, 4)
			return c
		},
		"the new leader restarts, perhaps empty": func(t *testing.T) *chaos {
			c := soleCluster(t, kafka.V3_9IV0)
			c.w.Kill(2)
			c.writeMove(moved, 1, 3)
			c.stabilize()
			c.w.Kill(3)
			c.stabilize()
			c.bounceBroker(1)
			return c
		},
		"it dies before the request arrives": func(t *testing.T) *chaos {
			c := movedUnheard(t)
			c.w.Kill(2)
			return c
		},
		"it returns while the old leader is awaited": func(t *testing.T) *chaos {
			c := soleCluster(t, kafka.V3_9IV0)
			c.w.Kill(2)
			c.lag(3)
			c.writeMove(moved, 3)
			c.stabilize()
			c.w.Mute[1] = true
			c.lag(3)
			c.stabilize()
			c.wantReplicas(3, 1, 2)
			return c
		},
	} {
		for _, failover := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/", failover), func(t *testing.T) {
				c := play(t)
				c.stabilize()
				c.expect(!c.w.exists(pending.DeletionNotes), "a note is left")
				replica := c.w.Brokers[2].Hosted[moved]
				c.must(c.w.Renew(2, 0))
				c.stabilize()
				clear(c.w.Mute)
				c.stabilize()
				if failover {
					c.failOver(func(*chaos) {})
				}
				c.rest()
				c.expect(c.w.Brokers[2].Hosted[moved] == replica, "the replica was deleted")
				c.expect(c.warned("may keep a replica"), "no warning")
			})
		}
	}
}

// A later reassignment rewrites the topic's note, which must not make an earlier deletion look recent.
func TestRewrittenNoteRenewsNoDeletion(t *testing.T) {
	c := movedUnheard(t)
	c.bounceBroker(1)
	c.stabilize()
	c.w.Mute[1] = true
	c.writeMove(moved, 3)
	c.stabilize()
	c.pass(10 * time.Second)
	c.wantReplicas(3)
	c.failOver(func(c *chaos) { clear(c.w.Mute) })
	c.expect(c.w.Brokers[1].Hosted[moved] == nil, "the later deletion was not repeated")
	c.expect(c.w.Brokers[2].Hosted[moved] != nil, "the earlier deletion was repeated")
}

func TestFencedControllerRepeatsNoDeletion(t *testing.T) {
	c := movedUnheard(t)
	c.w.Crash(soleController)
	clear(c.w.Mute)
	next := c.w.Candidate(soleController + 1)
	next.Put(events.Startup{})
	next.Step()
	c.writeEpoch()
	c.stabilize()
	c.expect(c.strayReplicas() == 1, "the replica was deleted")
}

// A successor keeps a replica if another broker of the partition is down. That broker may leave the partition later.
func TestCheckRemembersABrokerThatWasDownWhenAReplicaLeft(t *testing.T) {
	for _, down := range []bool{true, false} {
		t.Run(fmt.Sprint(down), func(t *testing.T) {
			c := soleCluster(t, kafka.V3_9IV0)
			if down {
				c.w.Kill(2)
			}
			c.lag(3)
			c.lag(4)
			c.requestPlan([]zkpaths.Reassignment{{Partition: moved, Replicas: []kafka.BrokerID{1, 3, 4}}}, false)
			c.stabilize()
			replica := c.w.Brokers[3].Hosted[moved]
			c.w.Mute[3] = true
			c.requestPlan([]zkpaths.Reassignment{{Partition: moved, Replicas: []kafka.BrokerID{1, 4}}}, false)
			c.stabilize()
			c.wantReplicas(1, 4, 2)
			if !down {
				c.removeNotes() // now the successor leaves the replica without a reason
			}
			c.failOver(func(*chaos) {})
			clear(c.w.Mute)
			c.lag(4)
			c.rest()
			c.wantReplicas(1, 4)
			c.expect(c.w.Brokers[3].Hosted[moved] == replica, "the replica was deleted")

			var want []string
			if !down {
				want = []string{"broker 3 still hosts t-0, whose replicas are [1 4]"}
			}
			if got := c.w.CheckAtRest(); !slices.Equal(got, want) {
				t.Errorf("the check says %q, want %q", got, want)
			}
		})
	}
}

func TestLateAnswerConfirmsNoLaterDeletion(t *testing.T) {
	c := movedUnheard(t)
	c.ask(events.StopReplicaResponse{Broker: 2, Errors: map[kafka.TopicPartition]kafka.ErrorCode{moved: kafka.NoError},
		Request: &control.StopReplicaRequest{Partitions: []control.StopPartition{{TopicPartition: moved, Delete: true}}}})
	c.stabilize()
	c.expect(c.w.exists(noteOfT), "the note is gone")
}

func TestNotesThatCannotBeUsedHoldNothingUp(t *testing.T) {
	for _, op := range []string{"children", "create", "delete"} {
		t.Run(op, func(t *testing.T) {
			c := soleCluster(t, kafka.V3_9IV0)
			c.inject(Fault{Op: op, Path: pending.DeletionNotes + "*", Times: -1, Code: zkpaths.NoAuth})
			c.depose() // notes are listed at a failover
			c.stabilize()
			for range 2 {
				c.moveAway()
				c.stabilize()
				c.demand(c.w.Violations(), c.w.Final(), c.w.CheckAtRest())
			}
			c.expect(c.warned("notes of replicas to delete cannot be"), "no error was logged")
		})
	}
}

func TestEndOfTermNamesUnconfirmedDeletions(t *testing.T) {
	for name, end := range map[string]func(*chaos){
		"stopped": func(c *chaos) { c.stop(soleController) },
		"deposed": (*chaos).depose,
		"refused": func(c *chaos) { c.ask(controller.Clearance{Refused: true, Version: kafka.V3_9IV0}) },
	} {
		for _, confirmed := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/", confirmed), func(t *testing.T) {
				c := soleCluster(t, kafka.V3_9IV0)
				c.w.Mute[2] = !confirmed
				c.writeMove(moved, 1, 3)
				c.stabilize()
				end(c)
				c.stabilize()
				c.expect(c.warned("have not confirmed the deletion") != confirmed, "the warning is missing, or needless")
			})
		}
	}
}
