// Package statemachine holds the controller's view of the cluster (Context; Kafka: ControllerContext), the
// partition and replica state machines, and the leader elections.
//
// It performs no I/O. The controller reads ZooKeeper, requests a plan, performs the plan's writes, passes their
// outcomes to Settle and commits the result. Transitions that the tables do not list are refused, every update of
// a state znode is conditional on the version read, and a leader is always in the ISR.
//
// As in Kafka, RemoveTopic keeps partition and replica states, which prevents creating the topic again
// (C-038 in testdata/scenarios.md). ForgetTopic drops them too.
package statemachine
