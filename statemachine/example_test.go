package statemachine_test

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A new partition gets its first leader, and another one when that broker dies.
func Example() {
	c := statemachine.NewContext(statemachine.Options{Deletion: true})
	c.SetBroker(kafka.Broker{ID: 1})
	c.SetBroker(kafka.Broker{ID: 2})
	p := c.SetAssignment(c.AddTopic("orders"), 0, kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2}})
	noUnclean := func(string) (bool, error) { return false, nil }

	moveTo := func(to statemachine.PartitionState) {
		// The controller would read the state znode, and then perform plan.Writes. Here every write succeeds.
		read := map[*statemachine.Partition]statemachine.ZKState{p: {Leadership: p.Leadership}}
		plan := c.PlanPartitions([]*statemachine.Partition{p}, to, statemachine.OfflineElection, read, noUnclean)
		result := plan.Settle(make([]zkpaths.Outcome, len(plan.Writes)))
		c.CommitPartitions(result.Done)

		for _, change := range result.Done {
			fmt.Println(change.From, "->", change.To)
			if change.Leadership != nil {
				fmt.Println("  leader", p.Leader, "epoch", p.LeaderEpoch, "ISR", p.ISR)
			}
		}
		for _, failure := range result.Failures {
			fmt.Println(failure)
		}
	}
	moveTo(statemachine.NewPartition)
	moveTo(statemachine.OnlinePartition)
	c.RemoveBroker(1)
	moveTo(statemachine.OfflinePartition)
	moveTo(statemachine.OnlinePartition)
	moveTo(statemachine.NewPartition)
	// Output:
	// NonExistentPartition -> NewPartition
	// NewPartition -> OnlinePartition
	//   leader 1 epoch 0 ISR [1 2]
	// OnlinePartition -> OfflinePartition
	// OfflinePartition -> OnlinePartition
	//   leader 2 epoch 1 ISR [2]
	// orders-0: OnlinePartition -> NewPartition: state change failed: the transition is not legal
}
