// Package rehearsal lets a real KRaft controller of Kafka 3.9 migrate a copy of a
// cluster's znodes (docs/kraft.md#3-check-and-rehearse).
//
// Prepare checks the machine, Read takes what is needed from the cluster, and
// Run carries out the steps. Run has no access to the cluster.
//
// A KRaft controller sends LeaderAndIsr to every endpoint that a broker
// registers, and applies dynamic configurations to itself. So everything that
// the JVM can see first passes through a disguise, which replaces addresses
// with loopback ones and secrets with made-up ones. It keeps only the values
// that it knows to be harmless, and what was malformed stays malformed.
package rehearsal
