// Package kraftprocess runs one KRaft controller of Apache Kafka 3.9 as a child
// process, configured to migrate a ZooKeeper tree.
//
// [Find] locates Java and Kafka, [Start] formats and starts a controller, and
// [Controller.Await] follows its migration driver through the child's log.
//
// A KRaft controller takes over whatever cluster it can reach, so the child
// gets loopback addresses only, none of our environment, and no DNS
// (docs/kraft.md#3-check-and-rehearse). The caller is responsible for the endpoints
// that brokers register. The child ends when this process does.
package kraftprocess
