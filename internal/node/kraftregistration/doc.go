// Package kraftregistration is the client side of a ZooKeeper broker that migrates to KRaft
// (spec/kraft-migration.md §1.5).
//
// A Channel sends requests to the leader of the KRaft quorum (Kafka's
// NodeToControllerChannelManager). A Lifecycle registers one broker and sends its heartbeats
// (Kafka's BrokerLifecycleManager). Neither keeps a copy of the metadata log.
//
// The KRaft controller connects to the endpoints that are registered here.
package kraftregistration
