// Package cluster wires up a standalone controller (NewController), emulated brokers (NewBrokers),
// or both on an in-process ZooKeeper server (StartCluster). Packages assembly and zktest are its
// public interfaces. The HTTP server (package adminport) is passed in as an AdminPort, which keeps
// Prometheus out of zktest's dependencies.
//
// The checks that make a standalone controller safe are in package dedicated.
//
// A standby runs the same event loop as the active controller. Shutdown is an event too, so it
// never interrupts a handler; if ZooKeeper does not answer, it is abandoned after about two
// seconds.
//
// A broker that is a controller candidate serves both roles on one port (endpoint.Mount) and
// answers Metadata from its own cache. The two roles talk to each other through the network, and
// share the broker's ZooKeeper session (controller_sharedsession.go).
//
// A Cluster uses real ZooKeeper sessions over in-memory connections (adr/0013). Its controller is
// one of the brokers, and moves away before a fault stops that broker; ControllerID takes over only
// while no broker can. StartCluster expires sessions left by a previous run. Close stops the
// controller first, so that stopping brokers are not removed from ISRs. UseExternal gives a Cluster
// somebody else's ZooKeeper instead.
//
// # Files
//
// controller.go, brokers.go and cluster.go have the three constructors. The other files have a prefix:
//
//   - controller_: one running controller, standalone or a candidate in a broker. Start with
//     controller_notices.go, where watches enter its queue, and controller_store.go, its way to ZooKeeper.
//   - broker_: one emulated broker with its ports, session and connections.
//   - brokers_: faults on the brokers of one process. brokers_faultops.go has a row for each operation.
//   - cluster_: what only a Cluster does, such as waiting until it is ready and moving the controller.
//     cluster_settled.go defines what a call waits for before it returns.
//   - kraft_: the migration to a KRaft controller.
//   - node_: what controllers and brokers both need: network, security, quotas, event log, admin port.
package cluster
