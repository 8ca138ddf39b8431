package reassign_test

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// An entry of /admin/reassign_partitions replaces broker 1, the leader, with broker 3.
func Example() {
	c := statemachine.NewContext(false, true)
	for _, id := range []kafka.BrokerID{1, 2, 3} {
		c.SetBroker(kafka.Broker{ID: id})
	}
	p := c.SetAssignment(c.AddTopic("orders"), 0, kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2}})
	p.SetLeadership(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, ISR: []kafka.BrokerID{1, 2}}})

	// Phase U: the partition has both its old and its new replicas.
	move, refusal := reassign.FromZnode(c, kafka.V2_4IV0, p.TopicPartition, []kafka.BrokerID{3, 2})
	if refusal != nil {
		fmt.Println(refusal)
		return
	}
	p.Assignment = move.Want
	fmt.Println("replicas", move.Want.Replicas, "adding", move.Want.Adding, "removing", move.Want.Removing)

	// Phase A lasts until the leader has added broker 3 to the ISR.
	for _, isr := range [][]kafka.BrokerID{{1, 2}, {1, 2, 3}} {
		fmt.Println("ISR", isr, "complete:", reassignment.Complete(p.Assignment, isr))
	}

	// Phase B leaves only the target, so it needs an election.
	fmt.Println("target", p.Assignment.Target(), "keeps its leader:", reassign.KeepsLeader(c, p))
	// Output:
	// replicas [3 2 1] adding [3] removing [1]
	// ISR [1 2] complete: false
	// ISR [1 2 3] complete: true
	// target [3 2] keeps its leader: false
}
