// Package assembly builds a running controller, a set of emulated brokers or a whole cluster,
// with an admin port for metrics, probes and faults.
//
// This package stays compatible, but is the program's own plumbing: to start a cluster from Go,
// use package zktest.
//
// NewController and NewBrokers open ports and ZooKeeper sessions. Run works until its context
// ends and then shuts down cleanly. The caller must call Run or Close, after which no
// goroutine, port or session is left. The event loop briefly outlives Run's context, because
// releasing /controller is an event like any other.
//
// zkstore.Options.Dialer replaces the connections to ZooKeeper, and Network those of Kafka's
// protocol. An Error has a Kind, from which commands derive their exit code.
package assembly
