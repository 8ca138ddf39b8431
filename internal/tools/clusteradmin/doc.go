// Package clusteradmin administers a cluster: topics, reassignments, throttles, elections, status and
// waiting for replicas.
// The command line, the dashboard and the field cases all use it.
//
// Each operation is written once against [Admin]. [ByZnode] implements it by writing to ZooKeeper, as
// Kafka's tools did with --zookeeper, and [ByRequest] by sending requests to the brokers.
//
// Operations with several steps come in two halves, so that a caller can ask in between. A Prepare
// function checks the input against the cluster and returns a [Change], whose Apply carries it out.
// With [Admin.DryRun], Apply takes the same path but changes nothing.
//
// Errors have a kind (package errkind). After an Unreachable one, a change may or may not have been made.
package clusteradmin
