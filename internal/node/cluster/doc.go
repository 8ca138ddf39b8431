// Package cluster wires up a standalone controller (NewController), emulated brokers (NewBrokers),
// or both on an in-process ZooKeeper server (StartCluster). Packages assembly and zktest are its
// public interfaces. The metrics server is passed in as an AdminPort, which keeps Prometheus out of
// zktest's dependencies.
//
// A standby runs the same event loop as the active controller. Shutdown is an event too, so it
// never interrupts a handler; if ZooKeeper does not answer, it is abandoned after about two
// seconds.
//
// A broker that is a controller candidate serves both roles on one port (endpoint.Mount) and
// answers Metadata from its own cache. The two roles talk to each other through the network, and
// share the broker's ZooKeeper session (sharedsession.go).
//
// A Cluster uses real ZooKeeper sessions over in-memory connections (adr/0013). Its controller is
// one of the brokers, and moves away before a fault stops that broker; ControllerID takes over only
// while no broker can. StartCluster expires sessions left by a previous run. Close stops the
// controller first, so that stopping brokers are not removed from ISRs.
package cluster
