package reassign_test

import (
	"fmt"
	"log"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// An entry of /admin/reassign_partitions replaces broker 1, the leader, with broker 3. These are the decisions that the
// Manager takes on the way.
func Example() {
	c := statemachine.NewContext(statemachine.Options{Deletion: true})
	for _, id := range []kafka.BrokerID{1, 2, 3} {
		c.SetBroker(kafka.Broker{ID: id})
	}
	p := c.SetAssignment(c.AddTopic("orders"), 0, kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2}})
	p.SetLeadership(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, ISR: []kafka.BrokerID{1, 2}}})

	plan := `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,2]}]}`
	entries, err := zkpaths.DecodeReassignments([]byte(plan), true)
	if err != nil {
		log.Fatal(err)
	}

	// Phase U: the partition has both its old and its new replicas.
	move, err := reassign.FromZnode(c, kafka.V2_4IV0, entries[0].Partition, entries[0].Replicas)
	if err != nil {
		log.Fatal(err)
	}
	p.Assignment = move.Want
	fmt.Println("U: replicas", move.Want.Replicas, "adding", move.Want.Adding, "removing", move.Want.Removing)

	// Phase A lasts until the leader has added the new replica to the ISR.
	p.SetReplica(3, statemachine.NewReplica)
	state := statemachine.ZKState{Leadership: p.Leadership}
	for _, isr := range [][]kafka.BrokerID{{1, 2}, {1, 2, 3}} {
		state.ISR = isr
		fmt.Println("A: ISR", isr, "ready:", reassign.Ready(c, p, p.Assignment, state))
	}

	// Phase B leaves only the target, so it needs an election.
	fmt.Println("B: target", p.Assignment.Target(), "keeps its leader:", reassign.KeepsLeader(c, p))
	// Output:
	// U: replicas [3 2 1] adding [3] removing [1]
	// A: ISR [1 2] ready: false
	// A: ISR [1 2 3] ready: true
	// B: target [3 2] keeps its leader: false
}
