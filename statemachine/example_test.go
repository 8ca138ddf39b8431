package statemachine_test

import (
	"context"
	"fmt"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A new partition gets its first leader, and another one when that broker dies.
func Example() {
	state := statemachine.NewContext(statemachine.Options{})
	state.SetBroker(kafka.Broker{ID: 1})
	state.SetBroker(kafka.Broker{ID: 2})
	p := state.SetAssignment(state.AddTopic("orders"), 0, kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2}})

	machine := statemachine.NewPartitionStateMachine(&statemachine.Config{
		State:     state,
		ZooKeeper: printingZooKeeper{},
		Outbox:    printingOutbox{},
		Log:       printingLog{},
		Version:   kafka.V3_9IV0,
	})
	moveTo := func(to statemachine.PartitionState) {
		_, err := machine.HandleStateChanges(context.Background(), []*statemachine.Partition{p}, to, statemachine.OfflineElection)
		if err != nil {
			fmt.Println(err)
		}
	}
	moveTo(statemachine.NewPartition)
	moveTo(statemachine.OnlinePartition)
	state.RemoveBroker(1)
	moveTo(statemachine.OfflinePartition)
	moveTo(statemachine.OnlinePartition)
	moveTo(statemachine.NewPartition)
	// Output:
	// orders-0: NonExistentPartition -> NewPartition
	// write /brokers/topics/orders/partitions
	// write /brokers/topics/orders/partitions/0
	// write /brokers/topics/orders/partitions/0/state
	// LeaderAndIsr to [1 2]: leader 1, epoch 0, ISR [1 2]
	// orders-0: NewPartition -> OnlinePartition
	// orders-0: OnlinePartition -> OfflinePartition
	// write /brokers/topics/orders/partitions/0/state
	// LeaderAndIsr to [2]: leader 2, epoch 1, ISR [2]
	// orders-0: OfflinePartition -> OnlinePartition
	// orders-0: OnlinePartition -> NewPartition: state change failed: the transition is not legal
}

// The three types below embed their interfaces, and implement only the methods that this example reaches.

// printingZooKeeper has no other writer, so it holds what the controller has cached, and every write succeeds.
type printingZooKeeper struct{ statemachine.ZooKeeper }

func (printingZooKeeper) ReadStates(_ context.Context, ps []*statemachine.Partition) (statemachine.States, error) {
	states := statemachine.States{}
	for _, p := range ps {
		states[p] = statemachine.ZKState{Leadership: p.Leadership}
	}
	return states, nil
}

func (printingZooKeeper) UncleanConfigs(context.Context, []*statemachine.Partition, statemachine.States,
	statemachine.Strategy) (func(string) (bool, error), error) {
	return nil, nil // no topic allows unclean elections
}

func (printingZooKeeper) Write(_ context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	for _, w := range writes {
		fmt.Println("write", w.Path)
	}
	return make([]zkpaths.Outcome, len(writes)), nil
}

type printingOutbox struct{ statemachine.Outbox }

func (printingOutbox) AddChanges(done []statemachine.PartitionChange) {
	for _, change := range done {
		if l := change.Leadership; l != nil {
			fmt.Printf("LeaderAndIsr to %v: leader %d, epoch %d, ISR %v\n", change.Recipients, l.Leader, l.LeaderEpoch, l.ISR)
		}
	}
}

func (printingOutbox) ExpectOldLeaders([]statemachine.PartitionChange) {}
func (printingOutbox) SendUnlessMerging()                              {}

type printingLog struct{ statemachine.Log }

func (printingLog) Partitions(_ statemachine.PartitionState, _ statemachine.Strategy, _ statemachine.States, res statemachine.PartitionResult) {
	for _, change := range res.Done {
		fmt.Printf("%v: %v -> %v\n", change.TopicPartition, change.From, change.To)
	}
	for _, failure := range res.Failures {
		fmt.Println(failure)
	}
}
