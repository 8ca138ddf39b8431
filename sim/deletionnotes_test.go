package sim

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

const noteOfT = decide.DeletionNotes + "/t"

// movedWhileAway returns a cluster in which t-0 has moved from [1,2] to [1,3] while 2 was without a session.
func movedWhileAway(t *testing.T) *chaos {
	c := soleCluster(t, kafka.V3_9IV0)
	c.w.Kill(2)
	c.writeMove(moved, 1, 3)
	c.stabilize()
	c.wantReplicas(1, 3)
	c.expect(c.w.exists(noteOfT), "the deletion is not noted")
	return c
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

// Each case happens while the broker is away, with and without a failover before its return.
func TestDeletionNotes(t *testing.T) {
	for _, tc := range []struct {
		name         string
		meanwhile    func(*chaos)
		kept         bool
		onlyFailover bool // a running controller does not read its notes again
		warning      string
	}{
		{name: "nothing", meanwhile: func(*chaos) {}},
		{name: "six days pass", meanwhile: func(c *chaos) { c.pass(6 * 24 * time.Hour) }},
		{name: "eight days pass", meanwhile: func(c *chaos) { c.pass(8 * 24 * time.Hour) }, kept: true, warning: "too old"},
		{name: "a move assigns it again", meanwhile: func(c *chaos) { c.writeMove(moved, 1, 2) }, kept: true},
		{name: "an edit assigns it again", meanwhile: func(c *chaos) { c.rewriteTopic(1, 3, 2) }, kept: true},
		{name: "the topic is deleted", meanwhile: func(c *chaos) { c.put(zkpaths.DeleteTopicPath("t"), nil) }, kept: true},
		{name: "the topic znode is restored from a copy", kept: true, meanwhile: func(c *chaos) {
			data := c.w.data(zkpaths.TopicPath("t"))
			for _, path := range []string{zkpaths.PartitionStatePath(moved), zkpaths.PartitionPath(moved), zkpaths.PartitionsPath("t"), zkpaths.TopicPath("t")} {
				c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: path})
			}
			c.put(zkpaths.TopicPath("t"), data)
		}},
		{name: "the broker has hosted it since", meanwhile: func(c *chaos) { c.w.Brokers[2].Hosted[moved].LeaderEpoch = 50 }, kept: true, warning: "did not delete"},
		{name: "the state is older than the note", meanwhile: func(c *chaos) { c.editNote(`{"0":`, `{"0":9`) }, kept: true, onlyFailover: true},
		{name: "another topic id", meanwhile: func(c *chaos) {
			c.editNote(c.w.Active().ctrl.State().Topic("t").ID.String(), kafka.TopicID{7}.String())
		}, kept: true, onlyFailover: true, warning: "does not fit"},
		{name: "a negative epoch", meanwhile: func(c *chaos) { c.editNote(`{"0":`, `{"0":-2,"1":`) }, kept: true, onlyFailover: true, warning: "damaged"},
		{name: "another version", meanwhile: func(c *chaos) { c.editNote(`"version":1`, `"version":2`) }, kept: true, onlyFailover: true, warning: "damaged"},
		{name: "no JSON", meanwhile: func(c *chaos) { c.put(noteOfT, []byte("{")) }, kept: true, onlyFailover: true, warning: "damaged"},
	} {
		for _, failover := range []bool{false, true} {
			if tc.onlyFailover && !failover {
				continue
			}
			t.Run(fmt.Sprint(tc.name, "/", failover), func(t *testing.T) {
				c := movedWhileAway(t)
				replica := c.w.Brokers[2].Hosted[moved]
				tc.meanwhile(c)
				c.stabilize()
				if failover {
					c.depose()
					c.stabilize()
				}
				c.must(c.w.Renew(2, 0))
				c.rest()
				c.expect(c.w.Brokers[2].Hosted[moved] == replica == tc.kept, fmt.Sprint("the replica is kept: ", !tc.kept))
				c.expect(!c.w.exists(decide.DeletionNotes), "the note is left")
				c.expect(tc.warning == "" || c.warned(tc.warning), "no warning")
			})
		}
	}
}

func TestDeletionWaitsForALeader(t *testing.T) {
	c := movedWhileAway(t)
	c.w.Kill(1)
	c.w.Kill(3)
	c.stabilize()
	c.must(c.w.Renew(2, 0))
	c.depose()
	c.rest()
	c.expect(c.strayReplicas() == 1, "the only reachable copy was deleted")
	c.must(c.w.Start(1, nil))
	c.must(c.w.Start(3, nil))
	c.stabilize()
	c.expect(c.strayReplicas() == 0 && !c.w.exists(decide.DeletionNotes), "a replica or a note is left")
}

func TestFailedDeletionIsRepeatedAtTheNextRegistration(t *testing.T) {
	c := movedWhileAway(t)
	c.w.Brokers[2].Offline[moved] = true
	c.must(c.w.Renew(2, 0))
	c.rest()
	c.expect(c.w.exists(noteOfT) && c.warned("did not delete"), "the note is gone, or there is no warning")
	clear(c.w.Brokers[2].Offline)
	c.w.Kill(2)
	c.must(c.w.Renew(2, 0))
	c.stabilize()
	c.expect(c.strayReplicas() == 0 && !c.w.exists(decide.DeletionNotes), "a replica or a note is left")
}

func TestFencedControllerDeletesNothing(t *testing.T) {
	c := movedWhileAway(t)
	c.writeEpoch()
	c.must(c.w.Renew(2, 0))
	c.stabilize()
	c.expect(c.strayReplicas() == 1, "the replica was deleted")
}

func TestLateAnswerConfirmsNoLaterDeletion(t *testing.T) {
	c := movedWhileAway(t)
	c.w.Mute[2] = true
	c.must(c.w.Renew(2, 0))
	c.stabilize()
	c.ask(events.StopReplicaResponse{Broker: 2, Errors: map[kafka.TopicPartition]kafka.ErrorCode{moved: kafka.NoError},
		Request: &control.StopReplicaRequest{Partitions: []control.StopPartition{{TopicPartition: moved, Delete: true}}}})
	c.stabilize()
	c.expect(c.w.exists(noteOfT), "the note is gone")
}

func TestNotesThatCannotBeUsedHoldNothingUp(t *testing.T) {
	for _, op := range []string{"children", "create", "delete"} {
		t.Run(op, func(t *testing.T) {
			c := soleCluster(t, kafka.V3_9IV0)
			c.inject(Fault{Op: op, Path: decide.DeletionNotes + "*", Times: -1, Code: zkpaths.NoAuth})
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
