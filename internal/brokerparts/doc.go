// Package brokerparts groups what an emulated broker has besides replication: its log, and the coordinators
// of groups and transactions. They know neither the broker nor ZooKeeper. Leaders and ISRs belong in brokers,
// and the handling of requests in ports.
package brokerparts
