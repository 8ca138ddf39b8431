// Package listeners turns ZooKeeper watch notifications into controller events. The table [Paths] corresponds to
// Kafka's watch handlers (spec/controller.md §2.4). Package internal/node/cluster calls [Event] for each notification of
// the session and queues the result; controller/handlers.go names its handler.
//
// An event only names what changed. Its handler reads ZooKeeper again and thereby renews the watch, so a late or
// repeated notification is harmless. A path can have both a child watch and a data watch, and deleting it fires
// both. A deleted broker registration is noticed through its parent's children.
package listeners
